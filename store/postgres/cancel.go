package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	// cancelRows replaces the locked pending rows of the events $1 at the endpoints $2 with cancellations at time $3.
	cancelRows = `WITH removed AS (
		DELETE FROM surehook.pending p USING unnest($1::bigint[], $2::bigint[]) x(event_key, endpoint_key) WHERE ` + pendingKey + `
		RETURNING p.event_key, p.endpoint_key, p.attempt, p.owner, p.order_key
	), canceled AS (
		INSERT INTO surehook.cancellations (event_key, endpoint_key, canceled_at, owner, order_key)
		SELECT event_key, endpoint_key, $3, owner, CASE WHEN owner IS NOT NULL THEN order_key END FROM removed
		ON CONFLICT (event_key, endpoint_key) DO UPDATE SET canceled_at = excluded.canceled_at, owner = excluded.owner, order_key = excluded.order_key
	) SELECT event_key, endpoint_key, attempt, owner IS NOT NULL, order_key FROM removed`

	// parkFirst parks the first row of sequence $2 at endpoint $1, if it is due by $3.
	parkFirst = `UPDATE surehook.pending p SET due = $4 FROM (SELECT event_key, endpoint_key FROM surehook.pending
		WHERE endpoint_key = $1 AND order_key = $2 ORDER BY sequence LIMIT 1) x WHERE ` + pendingKey + ` AND coalesce(p.owner, 0) = 0 AND p.due <= $3`

	// deleteCancellations deletes those of the events $1.
	deleteCancellations = `DELETE FROM surehook.cancellations x USING unnest($1::bigint[]) k(key) WHERE x.event_key = ANY(ARRAY[k.key])`
)

func (s *Store) writeCancellations(ctx context.Context, f func(admin.Tx) error) error {
	return s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error { return f(s.adminTx(ctx, tx)) })
}

// CancelDeliveries implements admin.Tx.
func (t *adminTx) CancelDeliveries(deliveries []storage.DeliveryKey) ([]admin.CanceledRow, error) {
	events, endpoints := make([]int64, len(deliveries)), make([]int64, len(deliveries))
	for i, d := range deliveries {
		events[i], endpoints[i] = d.Event, d.Endpoint
	}
	if _, err := t.Exec(excludeAll, endpoints, t.s.opt.Schema+claimsOf); err != nil {
		return nil, err
	}
	if _, err := t.Exec(lockRows, events, endpoints); err != nil {
		return nil, err
	}
	now, err := t.Now()
	if err != nil {
		return nil, err
	}
	var rows []admin.CanceledRow
	var r admin.CanceledRow
	err = t.Query(cancelRows, []any{events, endpoints, now}, []any{&r.Event, &r.Endpoint, &r.Attempts, &r.Claimed, &r.Order}, func() { rows = append(rows, r) })
	if err != nil {
		return nil, err
	}
	waiting, continuing := admin.Sequences(rows)
	for _, s := range waiting {
		if _, err := t.Exec(parkFirst, s.Endpoint, s.Order, now, row.Parked); err != nil {
			return nil, err
		}
	}
	if err := t.s.unpark(t.ctx, t.tx, continuing, t.now, 1); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(rows, func(r admin.CanceledRow) bool { return r.Claimed }) {
		return rows, t.requestRecall()
	}
	return rows, nil
}

// addCancellations records that deliveries which no node had claimed have ended as canceled.
func (s *Store) addCancellations(ctx context.Context, tx pgx.Tx, endpoint int64, rows []storage.Delivery, now int64) error {
	events := make([]int64, len(rows))
	for i, d := range rows {
		events[i] = d.EventKey
	}
	_, err := tx.Exec(ctx, s.q(`INSERT INTO surehook.cancellations (event_key, endpoint_key, canceled_at)
		SELECT unnest($1::bigint[]), $2, $3 ON CONFLICT DO NOTHING`), events, endpoint, now)
	return err
}

// AddAttempts implements admin.Tx.
func (t *adminTx) AddAttempts(attempts []*surehook.Attempt) error {
	if len(attempts) == 0 {
		return nil
	}
	ids, err := t.s.ids.take(t.ctx, t.tx, len(attempts))
	if err != nil {
		return err
	}
	for i, a := range attempts {
		a.Key, a.ID = keyOf(millis(a.CreatedAt), ids[i]), newAttemptID(millis(a.CreatedAt))
	}
	_, err = t.s.insertAttempts(t.ctx, t.tx, attempts)
	return err
}

// withoutCanceled removes from events those whose delivery to an endpoint a replay must leave out.
// A replay that names the deliveries deletes their cancellations instead.
func (t *adminTx) withoutCanceled(endpoint int64, events []int64, named bool) (kept, canceled []int64, err error) {
	if len(events) == 0 {
		return nil, nil, nil
	}
	if named {
		return events, nil, admin.WithdrawCancellations(t, endpoint, events)
	}
	canceled, err = collect(t.ctx, t.tx, pgx.RowTo[int64],
		t.s.q(`SELECT event_key FROM surehook.cancellations WHERE endpoint_key = $1 AND event_key = ANY($2)`), endpoint, events)
	return slices.DeleteFunc(events, func(event int64) bool { return slices.Contains(canceled, event) }), canceled, err
}
