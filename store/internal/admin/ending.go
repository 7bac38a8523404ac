package admin

import (
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// PendingDeliveries reads pending rows for Tx.EndDeliveries. rest is the SQL that follows the FROM clause.
func PendingDeliveries(tx Tx, rest string, args ...any) ([]storage.Delivery, error) {
	var rows []storage.Delivery
	var d storage.Delivery
	err := tx.Query(`SELECT event_key, endpoint_key, id, attempt, first_attempt FROM surehook.pending `+rest,
		args, []any{&d.EventKey, &d.EndpointKey, &d.ID, &d.Attempt, &d.FirstAttempt}, func() { rows = append(rows, d) })
	return rows, err
}

// EndDue locks up to limit free rows of an endpoint that are due by a Unix millisecond, and returns
// them. end must remove each batch, and make about more of the rows due that were parked behind it.
func EndDue(tx Tx, endpoint, dueBy int64, limit int, end func(rows []storage.Delivery, more int) error) ([]storage.Delivery, error) {
	var ended []storage.Delivery
	for len(ended) < limit {
		rows, err := PendingDeliveries(tx, `WHERE endpoint_key = $1 AND owner IS NULL AND due <= $2 ORDER BY due, event_key LIMIT $3 FOR UPDATE SKIP LOCKED`,
			endpoint, dueBy, limit-len(ended))
		if err != nil || len(rows) == 0 {
			return ended, err
		}
		ended = append(ended, rows...)
		if err := end(rows, limit-len(ended)); err != nil {
			return nil, err
		}
	}
	return ended, nil
}

// ExpiredPage runs a store's query for one step of storage.Queue.ExpireDeliveries. Its columns are the event's
// key, the row's id, attempt, first_attempt and due, and whether the row has expired. ExpiredPage
// returns the expired rows, and where the next step starts, which is zero after fewer than limit rows.
func ExpiredPage(tx Tx, endpoint int64, limit int, sql string, args []any) (rows []storage.Delivery, next storage.QueuePosition, err error) {
	d := storage.Delivery{EndpointKey: endpoint}
	var due time.Time
	var expired bool
	seen := 0
	err = tx.Query(sql, args, []any{&d.EventKey, &d.ID, &d.Attempt, &d.FirstAttempt, &due, &expired}, func() {
		seen++
		if expired {
			rows = append(rows, d)
		}
	})
	if seen >= limit {
		next = storage.QueuePosition{Due: due, Event: d.EventKey}
	}
	return rows, next, err
}

// CountExpired adds expired deliveries to their endpoints' totals. It locks the endpoints
// in the order of their keys, as Record does.
func CountExpired(tx Tx, expired row.Expired) error {
	for _, endpoint := range slices.Sorted(maps.Keys(expired)) {
		if err := countExpired(tx, endpoint, expired[endpoint]); err != nil {
			return err
		}
	}
	return nil
}
