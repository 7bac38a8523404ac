package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// priorityRetries implements storage.PriorityRetries.
type priorityRetries struct{ db DB }

// priorityRow is the part of a pending delivery that decides whether it can go first.
type priorityRow struct {
	found           bool
	owner, due      int64
	attempt         int64
	order, sequence int64
}

// dueAfter returns the row's due time if it is later than now. A parked row has none.
func (p *priorityRow) dueAfter(now time.Time) time.Time {
	if p.owner != 0 || p.due <= now.UnixMilli() || p.due >= row.Parked {
		return time.Time{}
	}
	return time.UnixMilli(p.due).UTC()
}

func (s priorityRetries) RequestPriority(ctx context.Context, r storage.PriorityRequest) (status storage.PriorityStatus, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		status, err = requestPriority(tx, r)
		if err != nil || !status.Pending {
			return err
		}
		return Audit(tx, r.Audit)
	})
	return status, err
}

func requestPriority(tx Tx, r storage.PriorityRequest) (status storage.PriorityStatus, err error) {
	if err := tx.Lock(row.ReplayLock(r.Endpoint)); err != nil {
		return status, err
	}
	now, err := tx.Now()
	if err != nil {
		return status, err
	}
	p, err := advanceDue(tx, r)
	if err != nil || !p.found {
		return status, err
	}
	status = storage.PriorityStatus{Pending: true, ClaimedBy: p.owner, DueAt: p.dueAfter(now)}
	if p.owner == 0 && p.order != 0 {
		var first priorityRow
		err := tx.Query(`SELECT event_key, owner, due FROM surehook.pending WHERE endpoint_key = $1 AND order_key = $2 AND sequence < $3 ORDER BY sequence LIMIT 1`,
			[]any{r.Endpoint, p.order, p.sequence}, []any{&status.Predecessor, &first.owner, &first.due}, func() {})
		if err != nil {
			return status, err
		}
		status.PredecessorDue = first.dueAfter(now)
	}
	dueAt := now
	if !status.DueAt.IsZero() {
		if r.DueBy.IsZero() {
			return status, nil
		}
		dueAt = status.DueAt
	}
	if status.LimitedUntil, err = priorityLimitEnd(tx, r.Endpoint, now); err != nil || !status.LimitedUntil.IsZero() {
		return status, err
	}
	return status, insertPriority(tx, r, p.attempt, dueAt)
}

// advanceDue applies r.DueBy, and returns the delivery's row.
func advanceDue(tx Tx, r storage.PriorityRequest) (p priorityRow, err error) {
	const delivery = ` WHERE event_key = $1 AND ` + unindexed + `endpoint_key = $2`
	if !r.DueBy.IsZero() {
		_, err := tx.Exec(`UPDATE surehook.pending SET due = $3`+delivery+` AND coalesce(owner, 0) = 0 AND due > $3 AND due < $4`,
			r.Event, r.Endpoint, r.DueBy, row.Parked)
		if err != nil {
			return p, err
		}
	}
	err = tx.Query(`SELECT owner, due, attempt, order_key, sequence FROM surehook.pending`+delivery,
		[]any{r.Event, r.Endpoint}, []any{&p.owner, &p.due, &p.attempt, &p.order, &p.sequence}, func() { p.found = true })
	return p, err
}

// priorityLimitEnd returns when an endpoint may have its next priority retry, or zero if it may now.
func priorityLimitEnd(tx Tx, endpoint int64, now time.Time) (end time.Time, err error) {
	var created time.Time
	err = tx.Query(`SELECT created_at FROM surehook.priority_retries WHERE endpoint_key = $1 AND created_at > $2 AND created_at <= $3
		ORDER BY created_at DESC LIMIT 1 OFFSET $4`, []any{endpoint, now.Add(-storage.PriorityWindow), now, storage.MaxPriorityRetries - 1},
		[]any{&created}, func() { end = created.Add(storage.PriorityWindow) })
	return end, err
}

func insertPriority(tx Tx, r storage.PriorityRequest, attempt int64, dueAt time.Time) error {
	key, now, err := tx.NewKey()
	if err != nil {
		return err
	}
	if err := tx.DeleteExpired(`priority_retries`, `key`, `expires_at`, now, expireBatch); err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO surehook.priority_retries (key, endpoint_key, event_key, attempt, created_at, expires_at) VALUES ($1, $2, $3, $4, $5, $6)`,
		key, r.Endpoint, r.Event, attempt, now, dueAt.Add(storage.PriorityWindow))
	return err
}

func (s priorityRetries) PriorityDeliveries(ctx context.Context) ([]storage.PriorityDelivery, error) {
	return readValue(ctx, s.db, func(tx Tx) (open []storage.PriorityDelivery, err error) {
		now, err := tx.Now()
		if err != nil {
			return nil, err
		}
		// The subquery makes one lookup per request, where a join might scan the pending rows.
		var d storage.PriorityDelivery
		var claimable int64 // -1 if the attempt has been recorded
		err = tx.Query(`SELECT r.endpoint_key, r.event_key, coalesce((SELECT CASE WHEN p.owner IS NULL AND p.due <= $1 THEN 1 ELSE 0 END FROM surehook.pending p
				WHERE p.event_key = r.event_key AND p.endpoint_key = r.endpoint_key AND p.attempt = r.attempt), -1)
			FROM surehook.priority_retries r WHERE r.expires_at > $1 AND r.expires_at <= $2 ORDER BY r.expires_at, r.key`,
			[]any{now, now.Add(2 * storage.PriorityWindow)}, []any{&d.Endpoint, &d.Event, &claimable}, func() {
				if claimable >= 0 {
					d.Claimable = claimable == 1
					open = append(open, d)
				}
			})
		return open, err
	})
}
