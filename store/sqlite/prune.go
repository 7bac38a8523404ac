package sqlite

import (
	"context"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
)

// pruneMost bounds a step more than its caller does. Others wait for as long as it
// takes, about a millisecond, and share its transaction. It weighs as one row: it is
// no load for which the next transaction should wait for company.
const pruneMost = 50

// Prune implements surehook.Retention: the oldest events first, those of one
// transaction. One that is being delivered right now stays until that is over.
// What tenants keep for longer is looked at once, and then passed over.
func (s *Store) Prune(_ context.Context, before time.Time, limit int) (int64, bool, error) {
	limit = min(limit, pruneMost)
	if s.postponed.expired(before) {
		s.pruneAnew()
	}
	var n, from, to int64
	var more bool
	err := s.write(1, func(c *conn) error {
		n, more, from = 0, false, s.pruned.Load()
		old, seen, err := s.oldEvents(c, from, before, limit)
		if err != nil {
			return err
		}
		to = seen
		for _, key := range old {
			gone, err := s.prune(c, key, before)
			if err != nil {
				return err
			}
			if gone {
				n++
			} else {
				to = min(to, key-1) // it is looked at again
			}
		}
		given, err := s.giveUp(c, before, limit, `(tenant = '' OR tenant NOT IN (SELECT id FROM tenants WHERE events_days > 0))`)
		if err != nil {
			return err
		}
		n, more = n+given, seen > 0 && to > from || given == int64(limit)
		return pruneOrphans(c, before, limit)
	})
	if err == nil && to > from {
		s.pruned.CompareAndSwap(from, to)
	}
	return n, more, err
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
	last := from
	err = c.each(`SELECT key, created_at, tenant <> '' AND EXISTS (SELECT 1 FROM tenants t WHERE t.id = events.tenant AND t.events_days > 0), deliver_at
		FROM events WHERE key > ? ORDER BY key LIMIT ?`, []any{from, limit}, func(st *sqlite3.Stmt) error {
		if young = young || st.ColumnInt64(1) >= bound; young {
			return nil
		}
		looked, last = looked+1, st.ColumnInt64(0)
		switch deliverAt := st.ColumnInt64(3); {
		case st.ColumnBool(2):
		case deliverAt >= bound:
			s.postponed.pass(at(deliverAt), before)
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

// PruneTenant implements surehook.Retention.
func (s *Store) PruneTenant(_ context.Context, tenant string, before time.Time, limit int) (int64, bool, error) {
	limit = min(limit, pruneMost)
	from := s.postponed.resume(tenant)
	var n, to int64
	var more bool
	err := s.write(1, func(c *conn) error {
		n, more = 0, false
		keys, scheduled, err := oldEventsOf(c, tenant, from, before, limit)
		if err != nil {
			return err
		}
		to = from
		if len(scheduled) > 0 {
			to = scheduled[len(scheduled)-1]
		}
		for _, key := range keys {
			gone, err := s.prune(c, key, before)
			if err != nil {
				return err
			}
			if gone {
				n++
			}
		}
		more = len(keys)+len(scheduled) == limit && (n > 0 || to > from)
		if !more {
			given, err := s.giveUp(c, before, limit, `tenant = ? AND tenant <> ''`, tenant)
			if err != nil {
				return err
			}
			n, more = n+given, given == int64(limit)
		}
		return pruneOrphans(c, before, limit)
	})
	if err != nil {
		return 0, false, err
	}
	if more {
		s.postponed.pause(tenant, to)
	}
	return n, more, nil
}

// oldEventsOf reads a tenant's events after a key that were accepted before a time. It
// separates those that have expired from those that were scheduled for a later time.
func oldEventsOf(c *conn, tenant string, from int64, before time.Time, limit int) (expired, scheduled []int64, err error) {
	bound := millis(before)
	young := false
	err = c.each(`SELECT key, created_at, deliver_at FROM events WHERE tenant = ? AND tenant <> '' AND key > ? ORDER BY key LIMIT ?`,
		[]any{tenant, from, limit}, func(st *sqlite3.Stmt) error {
			young = young || st.ColumnInt64(1) >= bound
			switch {
			case young:
			case st.ColumnInt64(2) >= bound:
				scheduled = append(scheduled, st.ColumnInt64(0))
			default:
				expired = append(expired, st.ColumnInt64(0))
			}
			return nil
		})
	return expired, scheduled, err
}

// prune removes one event. What is still to be delivered of it ends, with an
// attempt that says so and stays for as long again.
func (s *Store) prune(c *conn, key int64, before time.Time) (bool, error) {
	rows, held, err := pendingOf(c, key)
	if err != nil || held {
		return false, err
	}
	now := s.now()
	if err := s.end(c, rows, surehook.EventUnavailable, now, true, len(rows)); err != nil {
		return false, err
	}
	if err := deleteEvent(c, key); err != nil {
		return false, err
	}
	if _, err := c.exec(`DELETE FROM attempts WHERE event_key = ? AND created_at < ?`, key, before); err != nil {
		return false, err
	}
	_, err = c.exec(`INSERT INTO orphans (event_key, at) SELECT ?1, ?2 WHERE EXISTS (SELECT 1 FROM attempts WHERE event_key = ?1)`, key, now)
	return err == nil, err
}

// pruneOrphans removes the attempts of events that went before those were old.
func pruneOrphans(c *conn, before time.Time, limit int) error {
	var keys []int64
	if err := c.each(`SELECT event_key FROM orphans WHERE at < ? ORDER BY at LIMIT ?`, []any{before, limit}, func(st *sqlite3.Stmt) error {
		keys = append(keys, st.ColumnInt64(0))
		return nil
	}); err != nil {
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
