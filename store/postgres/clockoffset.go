package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// clockTolerance is well below the five minutes that receivers usually allow.
const clockTolerance = 30 * time.Second

// clockOrigin is the point from which databaseClock measures monotonic time.
var clockOrigin = time.Now()

// databaseClock estimates the database's time from the latest query that read it. It advances
// with the monotonic clock, so a step of the node's wall clock does not affect it.
type databaseClock struct {
	atOrigin atomic.Int64 // the database's time at clockOrigin, in Unix nanoseconds

	mu       sync.Mutex
	lastSent time.Time // when the newest observed query was sent
}

func (c *databaseClock) now() time.Time {
	return time.Unix(0, c.atOrigin.Load()).Add(time.Since(clockOrigin))
}

// observe takes the time that a query has just returned. The database read it at some
// point after sent, so a slow query changes the estimate no more than it must.
// A late response is ignored, because it could undo a step that a newer query has seen.
func (c *databaseClock) observe(ms int64, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sent.Before(c.lastSent) {
		return
	}
	c.lastSent = sent
	now := time.Now()
	elapsed := int64(now.Sub(clockOrigin))
	earliest := time.UnixMilli(ms - 1).UnixNano()
	latest := time.UnixMilli(ms + 1).Add(now.Sub(sent)).UnixNano()
	estimate := now.UnixNano() // if the clocks agree, the node's is more precise
	if estimate < earliest || estimate > latest {
		estimate = min(max(c.atOrigin.Load()+elapsed, earliest), latest)
	}
	c.atOrigin.Store(estimate - elapsed)
}

// lastMeasurement orders the concurrent measurements of the clock's offset.
type lastMeasurement struct {
	sync.Mutex
	sent time.Time
}

// ClockOffset reports how far this node's clock is ahead of the database's, as of
// the last lease renewal. It is negative if the node is behind.
func (s *Store) ClockOffset() time.Duration { return time.Duration(s.clockOffset.Load()) }

// measureClockOffset stores the smallest offset that the round trip allows, so a
// slow query is never mistaken for a wrong clock.
func (s *Store) measureClockOffset(ctx context.Context, tx querier) error {
	sent := time.Now()
	database, err := s.now(ctx, tx)
	if err != nil {
		return err
	}
	s.measured.Lock()
	defer s.measured.Unlock()
	if sent.Before(s.measured.sent) {
		return nil // a late response must not hide a step that a newer query has seen
	}
	s.measured.sent = sent
	s.clock.observe(database, sent)
	node := min(max(database, sent.UnixMilli()), time.Now().UnixMilli())
	offset := time.Duration(node-database) * time.Millisecond
	wasOff := time.Duration(s.clockOffset.Swap(int64(offset))).Abs() > clockTolerance
	switch isOff := offset.Abs() > clockTolerance; {
	case isOff && !wasOff:
		s.log.Warn("this node's clock differs from the database's, so receivers may reject its timestamps; check time synchronization on both",
			"offset", offset.String())
	case wasOff && !isOff:
		s.log.Info("this node's clock agrees with the database's again", "offset", offset.String())
	}
	return nil
}
