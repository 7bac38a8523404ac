package sqlite

import (
	"context"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// dropEndpoint removes an endpoint with what is its own. What goes with a sentinel is
// bounded, to about twice row.KnownEvents.
func (s *Store) dropEndpoint(c *conn, endpoint int64) error {
	if _, err := c.exec(`UPDATE endpoints SET deleted = 1, enabled = 0, version = version + 1, updated_at = ? WHERE key = ?`, s.now(), endpoint); err != nil {
		return err
	}
	if err := s.cancelWatch(c, endpoint); err != nil {
		return err
	}
	for _, table := range []string{`endpoint_secrets`, `sentinels`, `sentinel_events`} {
		if _, err := c.exec(`DELETE FROM `+table+` WHERE endpoint_key = ?`, endpoint); err != nil {
			return err
		}
	}
	return nil
}

// cancelWatch has a sentinel's watch cancelled.
func (s *Store) cancelWatch(c *conn, endpoint int64) error {
	n, err := c.exec(`INSERT INTO watch_cancels (key, provider, watch, tries, retry_at)
		SELECT ?, provider, watch, 0, 0 FROM sentinels WHERE endpoint_key = ? AND watch <> ''`, s.keys.take(1), endpoint)
	if err != nil || n == 0 {
		return err
	}
	_, err = c.exec(`UPDATE sentinels SET watch = '' WHERE endpoint_key = ?`, endpoint)
	return err
}

// see decides whether an event, which is new, is a sentinel's. It tells whether
// the event was its last.
func see(c *conn, e *surehook.Event, t *surehook.Target, now time.Time) (mine, ended bool, err error) {
	var n surehook.Sentinel
	found, err := c.one(`SELECT n.until_kind, n.until_at, n.until_count, n.status, n.events, n.last_event_at FROM sentinels n
		JOIN endpoints e ON e.key = n.endpoint_key WHERE n.endpoint_key = ? AND e.enabled = 1 AND e.deleted = 0`, []any{t.EndpointKey}, func(st *sqlite3.Stmt) error {
		n = surehook.Sentinel{Until: surehook.Until{Kind: surehook.UntilKind(st.ColumnText(0)), At: at(st.ColumnInt64(1)), Count: st.ColumnInt64(2)},
			Status: surehook.SentinelStatus(st.ColumnText(3)), Events: st.ColumnInt64(4), LastEventAt: at(st.ColumnInt64(5))}
		return nil
	})
	if err != nil || !found {
		return false, false, err
	}
	was := n
	if mine = n.See(t.Sighting, now); mine {
		fresh, err := c.exec(`INSERT INTO sentinel_events (endpoint_key, event_id, tenant, event_key) VALUES (?,?,?,?) ON CONFLICT DO NOTHING`,
			t.EndpointKey, e.ID, e.Tenant, e.Key)
		if err != nil || fresh == 0 {
			return false, false, err // it had this one before
		}
	}
	if n.Status == was.Status && !mine {
		return false, false, nil
	}
	ended = n.Status == surehook.SentinelExpired
	if _, err := c.exec(`UPDATE sentinels SET events = ?, last_event_at = ?, status = ?, ended = ?, settled = iif(?5, 0, settled), ended_at = iif(?5, ?6, ended_at) WHERE endpoint_key = ?7`,
		n.Events, n.LastEventAt, string(n.Status), string(n.Ended), ended, now, t.EndpointKey); err != nil {
		return false, false, err
	}
	if mine && n.Events%row.KnownEvents == 0 {
		err = forgetEvents(c, t.EndpointKey)
	}
	return mine, ended, err
}

// forgetEvents leaves a sentinel its last events, and those that it is still to get.
func forgetEvents(c *conn, endpoint int64) error {
	_, err := c.exec(`DELETE FROM sentinel_events WHERE endpoint_key = ?1 AND event_key <= ifnull((SELECT event_key FROM sentinel_events WHERE endpoint_key = ?1
		ORDER BY event_key DESC LIMIT 1 OFFSET ?2), 0) AND NOT EXISTS (SELECT 1 FROM pending p WHERE p.event_key = sentinel_events.event_key AND p.endpoint_key = ?1)`,
		endpoint, row.KnownEvents)
	return err
}

// Sight implements surehook.Sentinels.
func (s *Store) Sight(_ context.Context, ev *surehook.Event, targets []surehook.Target) (surehook.Appended, error) {
	var out surehook.Appended
	err := s.write(len(targets), func(c *conn) error {
		out = surehook.Appended{EventKey: ev.Key}
		state, _, err := replayState(c, ev.Key, s.now())
		if err != nil || state != eventThere {
			return err // it is gone, erased or canceled: nothing is to be delivered of it
		}
		return s.putTargets(c, ev, targets, s.now(), &out)
	})
	return out, err
}

// EndSentinels implements surehook.Sentinels.
func (s *Store) EndSentinels(_ context.Context, limit int) (int, bool, error) {
	var ended []int64
	more := false
	err := s.change(func(c *conn) error {
		ended, more = ended[:0], false
		now := s.now()
		over, err := c.int64s(`SELECT endpoint_key FROM sentinels WHERE until_kind = 'at' AND status <> 'expired' AND until_at <= ? ORDER BY until_at LIMIT ?`, now, limit)
		if err != nil {
			return err
		}
		for _, key := range over {
			if _, err := c.exec(`UPDATE sentinels SET status = 'expired', ended = 'at', settled = 0, ended_at = ? WHERE endpoint_key = ?`, now, key); err != nil {
				return err
			}
			if _, err := c.exec(`UPDATE endpoints SET enabled = 0, disabled_reason = ?, version = version + 1, updated_at = ? WHERE key = ? AND deleted = 0`,
				surehook.ReasonExpired, now, key); err != nil {
				return err
			}
		}
		if ended, err = c.int64s(`SELECT endpoint_key FROM sentinels WHERE settled = 0 ORDER BY endpoint_key LIMIT ?`, limit); err != nil {
			return err
		}
		for _, key := range ended {
			if err := s.cancelWatch(c, key); err != nil {
				return err
			}
			if _, err := c.exec(`UPDATE sentinels SET settled = 1 WHERE endpoint_key = ?`, key); err != nil {
				return err
			}
		}
		more = len(over) == limit || len(ended) == limit
		return s.bumpAll(c, ended)
	})
	return len(ended), more, err
}

// ReapSentinels implements surehook.Sentinels.
func (s *Store) ReapSentinels(_ context.Context, ended time.Duration, limit int, a *surehook.AuditEntry) (int, bool, error) {
	var reaped []int64
	err := s.change(func(c *conn) error {
		var err error
		reaped, err = c.int64s(`SELECT n.endpoint_key FROM sentinels n JOIN endpoints e ON e.key = n.endpoint_key AND e.deleted = 0
			WHERE n.ended_at > 0 AND n.ended_at <= ? AND n.settled = 1 AND NOT EXISTS (
				SELECT 1 FROM sentinel_events x JOIN pending p ON p.event_key = x.event_key AND p.endpoint_key = x.endpoint_key WHERE x.endpoint_key = n.endpoint_key)
			ORDER BY n.ended_at LIMIT ?`, s.now().Add(-ended), limit)
		if err != nil {
			return err
		}
		for _, key := range reaped {
			entry := *a
			if _, err := c.one(`SELECT id, tenant FROM endpoints WHERE key = ?`, []any{key}, func(st *sqlite3.Stmt) error {
				entry.Target, entry.Tenant = st.ColumnText(0), st.ColumnText(1)
				return nil
			}); err != nil {
				return err
			}
			if err := admin.Audit(s.adminTx(c), &entry); err != nil {
				return err
			}
			if err := s.dropEndpoint(c, key); err != nil {
				return err
			}
		}
		return s.bumpAll(c, reaped)
	})
	return len(reaped), err == nil && len(reaped) == limit, err
}

// TrimSentinel implements surehook.Sentinels. Mostly a count says that there is nothing
// to do.
func (s *Store) TrimSentinel(_ context.Context, endpoint int64, most, limit int) (int, bool, error) {
	ended, more := 0, false
	err := s.write(limit, func(c *conn) error {
		ended, more = 0, false
		now := s.now()
		waiting := ` FROM pending WHERE endpoint_key = ?1 AND owner IS NULL AND NOT ` + row.ScheduledAfter(`?2`)
		wait, err := c.int64(`SELECT count(*)`+waiting, endpoint, now)
		if err != nil || wait <= int64(most) {
			return err
		}
		var rows []surehook.Delivery
		if err := c.each(`SELECT event_key, id, attempt, first_attempt`+waiting+` ORDER BY event_key LIMIT ?3`,
			[]any{endpoint, now, min(int(wait)-most, limit)}, func(st *sqlite3.Stmt) error {
				rows = append(rows, surehook.Delivery{EventKey: st.ColumnInt64(0), EndpointKey: endpoint, ID: st.ColumnInt64(1), Attempt: st.ColumnInt(2), FirstAttempt: st.ColumnInt(3)})
				return nil
			}); err != nil {
			return err
		}
		ended, more = len(rows), int(wait)-most > limit
		return s.end(c, rows, surehook.SentinelFull, now, true, len(rows))
	})
	return ended, more, err
}

// bumpAll marks endpoints as changed, under one new version.
func (s *Store) bumpAll(c *conn, endpoints []int64) error {
	if len(endpoints) == 0 {
		return nil
	}
	if err := s.bumpConfig(c, endpoints[0]); err != nil {
		return err
	}
	for _, key := range endpoints[1:] {
		if _, err := c.exec(`UPDATE endpoints SET changed = ? WHERE key = ?`, s.config.Load(), key); err != nil {
			return err
		}
	}
	return nil
}
