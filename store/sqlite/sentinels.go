package sqlite

import (
	"context"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// CancelWatches implements admin.Tx.
func (t *adminTx) CancelWatches(endpoints []int64) error {
	for _, endpoint := range endpoints {
		if _, err := t.c.exec(`INSERT INTO watch_cancels (key, provider, watch, tries, retry_at)
			SELECT ?, provider, watch, 0, 0 FROM sentinels WHERE endpoint_key = ? AND watch <> ''`, t.s.keys.take(1), endpoint); err != nil {
			return err
		}
	}
	_, err := t.c.exec(`UPDATE sentinels SET watch = '' WHERE endpoint_key IN (SELECT value FROM json_each(?)) AND watch <> ''`, endpoints)
	return err
}

// see decides whether an event, which is new, is a sentinel's. It tells whether
// the event was its last.
func see(c *conn, e *surehook.Event, t *storage.Target, now time.Time) (mine, ended bool, err error) {
	var n surehook.Sentinel
	found, err := c.one(`SELECT n.until_kind, n.until_at, n.until_count, n.status, n.events, n.last_event_at, n.open_clauses FROM sentinels n
		JOIN endpoints e ON e.key = n.endpoint_key WHERE n.endpoint_key = ? AND e.enabled = 1 AND e.deleted = 0`, []any{t.EndpointKey}, func(st *sqlite3.Stmt) error {
		n = surehook.Sentinel{Until: surehook.Until{Kind: surehook.UntilKind(st.ColumnText(0)), At: at(st.ColumnInt64(1)), Count: st.ColumnInt64(2)},
			Status: surehook.SentinelStatus(st.ColumnText(3)), Events: st.ColumnInt64(4), LastEventAt: at(st.ColumnInt64(5)), OpenClauses: st.ColumnInt64(6)}
		return nil
	})
	if err != nil || !found {
		return false, false, err
	}
	was := n
	if mine = t.Match.Apply(&n, now); mine {
		fresh, err := c.exec(`INSERT INTO sentinel_events (endpoint_key, event_id, tenant, event_key) VALUES (?,?,?,?) ON CONFLICT DO NOTHING`,
			t.EndpointKey, e.ID, e.Tenant, e.Key)
		if err != nil || fresh == 0 {
			return false, false, err // it had this one before
		}
	}
	if n.Status == was.Status && n.OpenClauses == was.OpenClauses && !mine {
		return false, false, nil
	}
	ended = n.Status == surehook.SentinelExpired
	if _, err := c.exec(`UPDATE sentinels SET events = ?, last_event_at = ?, status = ?, ended = ?, settled = iif(?5, 0, settled), ended_at = iif(?5, ?6, ended_at),
		open_clauses = ?8 WHERE endpoint_key = ?7`,
		n.Events, n.LastEventAt, string(n.Status), string(n.Ended), ended, now, t.EndpointKey, n.OpenClauses); err != nil {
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

// AddMatches implements storage.Sentinels.
func (s *Store) AddMatches(_ context.Context, ev *surehook.Event, targets []storage.Target) (storage.Appended, error) {
	var out storage.Appended
	err := s.write(len(targets), func(c *conn) error {
		out = storage.Appended{EventKey: ev.Key}
		state, _, err := replayState(c, ev.Key, s.now())
		if err != nil || state != eventThere {
			return err // it is gone, erased or canceled: nothing is to be delivered of it
		}
		return s.putTargets(c, ev, targets, s.now(), &out)
	})
	return out, err
}

// TrimSentinel implements storage.Sentinels.
func (s *Store) TrimSentinel(_ context.Context, endpoint int64, most, limit int) (ended int, more bool, err error) {
	err = s.write(limit, func(c *conn) (err error) {
		ended, more, err = admin.TrimSentinel(s.adminTx(c), endpoint, most, limit)
		return err
	})
	return ended, more, err
}
