package sqlite

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// cutoff is the earliest start of a window that is still open for an event e of the
// tenant t: the most of any, and what is kept of tenants without days of
// their own. In milliseconds; parameters ?1 (now), ?2 and ?3.
// Text in events_days counts as surehook.MaxEventsDays, because it sorts after every number.
const cutoff = `(?1 - min(?2, iif(ifnull(t.events_days, 0) > 0, min(t.events_days, 3650) * 86400000, ?3)))`

// windowArgs are the cutoff's parameters.
func windowArgs(now time.Time, w storage.Window) []any {
	return []any{now, row.WindowMillis(w.Most), row.WindowMillis(w.Kept)}
}

// ExpireDeliveries implements storage.Queue. It looks on a reader's connection, and asks
// the writer only where there is something to end.
func (s *Store) ExpireDeliveries(ctx context.Context, r storage.ExpireRequest) (storage.Ended, storage.QueuePosition, error) {
	var next storage.QueuePosition
	var out []storage.Delivery
	now := s.now()
	sql := row.InWindow(`SELECT p.event_key, p.id, p.attempt, p.first_attempt, p.due, ifnull(`+row.WindowStart+` < `+cutoff+`, 1)
		FROM pending p LEFT JOIN events e ON e.key = p.event_key LEFT JOIN tenants t ON t.id = e.tenant
		WHERE p.endpoint_key = ?4 AND p.owner IS NULL AND p.due >= ?5 AND (p.due, p.event_key) > (?5, ?6) ORDER BY p.due, p.event_key LIMIT ?7`, r.Window)
	args := append(windowArgs(now, r.Window), r.Endpoint, r.After.Due, r.After.Event, r.Limit)
	if err := s.read(ctx, func(c *conn) (err error) {
		out, next, err = admin.ExpiredPage(s.adminTx(c), r.Endpoint, r.Limit, sql, args)
		return err
	}); err != nil {
		return storage.Ended{}, r.After, err
	}
	if len(out) == 0 {
		return storage.Ended{}, next, nil
	}
	var free []storage.Delivery
	err := s.write(len(out), func(c *conn) error {
		free = nil
		for _, d := range out { // as they are now
			n, err := c.int64(`SELECT count(*) FROM pending WHERE event_key = ? AND endpoint_key = ? AND id = ? AND owner IS NULL AND attempt = ?`,
				d.EventKey, r.Endpoint, d.ID, d.Attempt)
			if err != nil {
				return err
			}
			if n == 1 {
				free = append(free, d)
			}
		}
		if len(free) == 0 {
			return nil
		}
		if err := admin.CountExpired(s.adminTx(c), row.Expired{r.Endpoint: len(free)}); err != nil {
			return err
		}
		return s.end(c, free, surehook.EventUnavailable, now, true, len(free))
	})
	if err != nil {
		return storage.Ended{}, r.After, err
	}
	return admin.CountEnded(ctx, adminDB{s}, free, r.CountTypes), next, nil
}
