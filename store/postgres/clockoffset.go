package postgres

import (
	"context"
	"time"
)

// clockTolerance is well below the five minutes that receivers usually allow.
const clockTolerance = 30 * time.Second

// ClockOffset reports how far this node's clock is ahead of the database's, as of
// the last lease renewal. It is negative if the node is behind.
func (s *Store) ClockOffset() time.Duration { return time.Duration(s.clockOffset.Load()) }

// measureClockOffset stores the smallest offset that the round trip allows, so a
// slow query is never mistaken for a wrong clock.
func (s *Store) measureClockOffset(ctx context.Context, tx querier) error {
	before := time.Now().UnixMilli()
	database, err := s.now(ctx, tx)
	if err != nil {
		return err
	}
	node := min(max(database, before), time.Now().UnixMilli())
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
