package sqlite

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// pruneMost bounds a step more than its caller does. Others wait for as long as it
// takes, about a millisecond, and share its transaction. It weighs as one row: it is
// no load for which the next transaction should wait for company.
const pruneMost = 50

// prunePace lets a step exceed pruneMost by the events that were stored since the previous
// one. The caller rests for several transactions between steps, so steps of a fixed size
// would fall behind for good once each transaction stores ten events.
type prunePace struct {
	newest atomic.Int64 // the highest key at the previous step; 0 between passes
}

// next returns the size of a step, at most limit, and the key to pass to done.
func (p *prunePace) next(c *conn, limit int) (size int, newest int64, err error) {
	if newest, err = c.int64(`SELECT coalesce(max(key), 0) FROM events`); err != nil {
		return 0, 0, err
	}
	var stored int64
	if previous := p.newest.Load(); previous > 0 {
		stored, err = c.int64(`SELECT count(*) FROM (SELECT 1 FROM events WHERE key > ? LIMIT ?)`, previous, limit)
	}
	return min(limit, pruneMost+int(stored)), newest, err
}

func (p *prunePace) done(newest int64, more bool) {
	if !more {
		newest = 0
	}
	p.newest.Store(newest)
}

// Prune implements storage.Retention: the oldest events first, those of one
// transaction. One that is being delivered right now stays until that is over.
// What tenants keep for longer is looked at once, and then passed over.
func (s *Store) Prune(_ context.Context, r storage.PruneRequest) (storage.Pruned, error) {
	expired := row.Expired{}
	if s.postponed.expired(r.Before) {
		s.pruneAnew()
	}
	var n, from, to, newest int64
	var more bool
	err := s.write(1, func(c *conn) error {
		n, more, from = 0, false, s.pruned.Load()
		clear(expired)
		if r.Outdated() {
			to = from
			return nil
		}
		limit, key, err := s.pace.next(c, r.Limit)
		if err != nil {
			return err
		}
		newest = key
		old, seen, err := s.oldEvents(c, from, r.Before, limit)
		if err != nil {
			return err
		}
		to = seen
		for _, key := range old {
			result, err := s.prune(c, key, r.Before, expired)
			if err != nil {
				return err
			}
			switch result {
			case eventRemoved:
				n++
			case eventInFlight:
				to = min(to, key-1) // it is looked at again
			}
		}
		if err := admin.CountExpired(s.adminTx(c), expired); err != nil {
			return err
		}
		given, err := admin.DropRefused(s.adminTx(c), r.Before, limit, `(tenant = '' OR tenant NOT IN (SELECT id FROM tenants WHERE events_days > 0))`)
		if err != nil {
			return err
		}
		n, more = n+given, seen > 0 && to > from || given == int64(limit)
		return pruneOrphans(c, r.Before, limit)
	})
	if err != nil {
		return storage.Pruned{}, err
	}
	s.pace.done(newest, more)
	if to > from {
		s.pruned.CompareAndSwap(from, to)
	}
	return storage.Pruned{Events: n, More: more, Expired: expired}, nil
}

// pruneAnew has retention look at all events again. It marks that by another number
// below every key each time, so that a step that is under way can't take it for where
// it began itself.
func (s *Store) pruneAnew() { s.pruned.Store(-s.unpruned.Add(1)) }

// oldEvents lists keys above one, up to the first event that stays: those of tenants
// without days of their own. It also gives the last one that it looked at, if there
// may be more.
func (s *Store) oldEvents(c *conn, from int64, before time.Time, limit int) (old []int64, seen int64, err error) {
	bound, looked, young := millis(before), 0, false
	last, future := from, s.futureFrom()
	err = c.each(`SELECT key, created_at, tenant <> '' AND EXISTS (SELECT 1 FROM tenants t WHERE t.id = events.tenant AND t.events_days > 0), deliver_at
		FROM events WHERE key > ? ORDER BY key LIMIT ?`, []any{from, limit}, func(st *sqlite3.Stmt) error {
		accepted := st.ColumnInt64(1)
		if young = young || accepted >= bound && accepted < future; young {
			return nil
		}
		looked, last = looked+1, st.ColumnInt64(0)
		switch start := max(accepted, st.ColumnInt64(3)); {
		case st.ColumnBool(2):
		case start >= bound:
			s.postponed.pass(at(start), before)
		default:
			old = append(old, last)
		}
		return nil
	})
	if looked < limit {
		return old, 0, err
	}
	return old, last, err
}

// futureFrom returns the earliest acceptance time that only a wrong clock can have stored.
// Such an event does not show that the events after it are young.
func (s *Store) futureFrom() int64 { return millis(s.now().Add(clock.Tolerance)) }

// PruneTenant implements storage.Retention.
func (s *Store) PruneTenant(_ context.Context, tenant string, r storage.PruneRequest) (storage.Pruned, error) {
	expired := row.Expired{}
	from := s.postponed.resume(tenant)
	var n, to, newest int64
	var more bool
	err := s.write(1, func(c *conn) error {
		n, more = 0, false
		clear(expired)
		if r.Outdated() {
			return nil
		}
		limit, key, err := s.tenantPace.next(c, r.Limit)
		if err != nil {
			return err
		}
		newest = key
		keys, scheduled, err := s.oldEventsOf(c, tenant, from, r.Before, limit)
		if err != nil {
			return err
		}
		to = from
		if len(scheduled) > 0 {
			to = scheduled[len(scheduled)-1]
		}
		for _, key := range keys {
			result, err := s.prune(c, key, r.Before, expired)
			if err != nil {
				return err
			}
			switch result {
			case eventRemoved:
				n++
			case eventInFlight:
				to = max(to, key) // the next pass returns to it
			}
		}
		if err := admin.CountExpired(s.adminTx(c), expired); err != nil {
			return err
		}
		more = len(keys)+len(scheduled) == limit && (n > 0 || to > from)
		if !more {
			given, err := admin.DropRefused(s.adminTx(c), r.Before, limit, `tenant = $3 AND tenant <> ''`, tenant)
			if err != nil {
				return err
			}
			n, more = n+given, given == int64(limit)
		}
		return pruneOrphans(c, r.Before, limit)
	})
	if err != nil {
		return storage.Pruned{}, err
	}
	s.tenantPace.done(newest, more)
	if more {
		s.postponed.pause(tenant, to)
	}
	return storage.Pruned{Events: n, More: more, Expired: expired}, nil
}

// oldEventsOf reads a tenant's events after a key that were accepted before a time. It
// separates those that have expired from those that were scheduled for a later time.
func (s *Store) oldEventsOf(c *conn, tenant string, from int64, before time.Time, limit int) (expired, scheduled []int64, err error) {
	bound := millis(before)
	future := s.futureFrom()
	young := false
	err = c.each(`SELECT key, created_at, deliver_at FROM events WHERE tenant = ? AND tenant <> '' AND key > ? ORDER BY key LIMIT ?`,
		[]any{tenant, from, limit}, func(st *sqlite3.Stmt) error {
			accepted := st.ColumnInt64(1)
			young = young || accepted >= bound && accepted < future
			switch {
			case young:
			case max(accepted, st.ColumnInt64(2)) >= bound:
				scheduled = append(scheduled, st.ColumnInt64(0))
			default:
				expired = append(expired, st.ColumnInt64(0))
			}
			return nil
		})
	return expired, scheduled, err
}

// pruneResult is what became of an expired event.
type pruneResult int

const (
	eventRemoved  pruneResult = iota
	eventInFlight             // a node holds one of its deliveries
)

// prune removes one event. What is still to be delivered of it ends, with an
// attempt that says so and stays for as long again.
func (s *Store) prune(c *conn, key int64, before time.Time, expired row.Expired) (pruneResult, error) {
	rows, held, err := pendingOf(c, key)
	if err != nil || held {
		return eventInFlight, err
	}
	expired.Add(rows)
	return eventRemoved, s.removeEvent(c, key, rows, before)
}

func (s *Store) removeEvent(c *conn, key int64, rows []storage.Delivery, before time.Time) error {
	now := s.now()
	if err := s.end(c, rows, surehook.EventUnavailable, now, true, len(rows)); err != nil {
		return err
	}
	if err := deleteEvent(c, key); err != nil {
		return err
	}
	if _, err := c.exec(`DELETE FROM attempts WHERE event_key = ? AND created_at < ?`, key, before); err != nil {
		return err
	}
	_, err := c.exec(`INSERT INTO orphans (event_key, at) SELECT ?1, ?2 WHERE EXISTS (SELECT 1 FROM attempts WHERE event_key = ?1)`, key, now)
	return err
}

// pruneOrphans removes the attempts of events that went before those were old.
func pruneOrphans(c *conn, before time.Time, limit int) error {
	keys, err := c.int64s(`SELECT event_key FROM orphans WHERE at < ? ORDER BY at LIMIT ?`, before, limit)
	if err != nil {
		return err
	}
	for _, key := range keys {
		for _, sql := range []string{`DELETE FROM attempts WHERE event_key = ?`, `DELETE FROM orphans WHERE event_key = ?`} {
			if _, err := c.exec(sql, key); err != nil {
				return err
			}
		}
	}
	return nil
}
