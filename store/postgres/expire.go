package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// cutoff is the earliest start of a window that is still open for an event e of the
// tenant t: the most of any, and what is kept of tenants without days of
// their own. In milliseconds; parameters $1 and $2.
const (
	cutoff       = `(surehook.clock() - ` + windowLength + `)`
	windowLength = `least($1::bigint, CASE WHEN t.events_days > 0 THEN t.events_days * 86400000::bigint ELSE $2::bigint END)`
)

// windowArgs are the cutoff's parameters.
func windowArgs(w storage.Window) []any {
	return []any{row.WindowMillis(w.Most), row.WindowMillis(w.Kept)}
}

// expired finds rows after a place, and tells which are out of their window.
const expired = `SELECT p.event_key, p.id, p.attempt, p.first_attempt, p.due, coalesce(` + row.WindowStart + ` < ` + cutoff + `, true)
	FROM (SELECT * FROM surehook.pending WHERE endpoint_key = $3 AND owner IS NULL AND (due, event_key) > ($4, $5) ORDER BY due, event_key LIMIT $6) p
	LEFT JOIN LATERAL (SELECT * FROM surehook.events WHERE key = p.event_key OFFSET 0) e ON true
	LEFT JOIN LATERAL (SELECT events_days FROM surehook.tenants WHERE id = e.tenant OFFSET 0) t ON true ORDER BY p.due, p.event_key`

// ExpireDeliveries implements storage.Queue. It looks without a lock, and takes locks only
// where there is something to end.
func (s *Store) ExpireDeliveries(ctx context.Context, r storage.ExpireRequest) (storage.Ended, storage.QueuePosition, error) {
	var next storage.QueuePosition
	var rows []storage.Delivery
	args := append(windowArgs(r.Window), r.Endpoint, r.After.Due, r.After.Event, r.Limit)
	err := s.readByIndex(ctx, func(tx pgx.Tx) (err error) {
		rows, next, err = admin.ExpiredPage(s.adminTx(ctx, tx), r.Endpoint, r.Limit, row.InWindow(expired, r.Window), args)
		return err
	})
	if err != nil {
		return storage.Ended{}, r.After, err
	}
	if len(rows) == 0 {
		return storage.Ended{}, next, nil
	}
	var events []int64
	for _, d := range rows {
		events = append(events, d.EventKey)
	}
	ended, err := s.endEvents(ctx, r.Endpoint, events, true)
	if err != nil {
		return storage.Ended{}, r.After, err
	}
	return admin.CountEnded(ctx, adminDB{s}, ended, r.CountTypes), next, nil
}

// endEvents buries the free rows of some events at an endpoint, as event_unavailable.
// With expired, they count as expired deliveries.
func (s *Store) endEvents(ctx context.Context, endpoint int64, events []int64, expired bool) ([]storage.Delivery, error) {
	var ended []storage.Delivery
	err := s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
		ended = nil
		if _, err := tx.Exec(ctx, s.q(excludeAll), []int64{endpoint}, s.opt.Schema+claimsOf); err != nil {
			return err
		}
		t := s.adminTx(ctx, tx)
		rows, err := admin.PendingDeliveries(t, `WHERE endpoint_key = $1 AND event_key = ANY($2) AND owner IS NULL ORDER BY event_key FOR UPDATE SKIP LOCKED`, endpoint, events)
		if err != nil {
			return err
		}
		ended = rows
		n := len(rows)
		if err := t.EndDeliveries(rows, surehook.EventUnavailable, true); err != nil {
			return err
		}
		if n == 0 || !expired {
			return nil
		}
		return admin.CountExpired(t, row.Expired{endpoint: n})
	})
	if err != nil {
		return nil, err
	}
	return ended, nil
}

// pruning is one call of Prune or PruneTenant.
type pruning struct {
	storage.PruneRequest
	expired row.Expired // by its committed transactions
}

// expiryStep is one transaction of retention.
type expiryStep struct {
	expired row.Expired
	parked  map[int64][]int64 // the events of the parked rows that it has locked, by endpoint
}

// expiring runs a transaction of retention, and counts the deliveries that it ends.
func (s *Store) expiring(ctx context.Context, p *pruning, f func(context.Context, pgx.Tx, *expiryStep) error) error {
	step := &expiryStep{parked: make(map[int64][]int64)}
	err := s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
		step.expired = row.Expired{}
		if err := f(ctx, tx, step); err != nil {
			return err
		}
		return admin.CountExpired(s.adminTx(ctx, tx), step.expired)
	})
	if err != nil {
		return err
	}
	for endpoint, deliveries := range step.expired {
		p.expired[endpoint] += deliveries
	}
	for endpoint, events := range step.parked {
		s.resumeSequences(ctx, endpoint, events)
	}
	return nil
}

// collect reads deliveries and their due times, and notes the parked ones.
func (step *expiryStep) collect(ctx context.Context, tx pgx.Tx, sql string, args ...any) ([]storage.Delivery, error) {
	return collect(ctx, tx, func(r pgx.CollectableRow) (d storage.Delivery, err error) {
		var due int64
		if err := r.Scan(&d.EventKey, &d.EndpointKey, &d.ID, &d.Attempt, &d.FirstAttempt, &due); err != nil {
			return d, err
		}
		if due == row.Parked {
			step.parked[d.EndpointKey] = append(step.parked[d.EndpointKey], d.EventKey)
		}
		return d, nil
	}, sql, args...)
}

func (s *Store) endExpired(ctx context.Context, tx pgx.Tx, step *expiryStep, rows []storage.Delivery) error {
	step.expired.Add(rows)
	return s.adminTx(ctx, tx).EndDeliveries(rows, surehook.EventUnavailable, true)
}

// cutoffOutdated reports whether the database's clock has stepped back past the cutoff that
// the engine computed, which the engine notices only later. A new event may then be dated
// before the cutoff, so call it after selecting the events or days to delete.
func (s *Store) cutoffOutdated(ctx context.Context, q querier, r storage.PruneRequest) (bool, error) {
	if r.ClockStepped == nil {
		return false, nil // any other caller may choose a cutoff in the future
	}
	now, err := s.now(ctx, q)
	return now < millis(r.Before), err
}
