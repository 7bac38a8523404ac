package sqlite

import (
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// CancelDeliveries implements admin.Tx.
func (t *adminTx) CancelDeliveries(deliveries []storage.DeliveryKey) ([]admin.CanceledRow, error) {
	now, err := t.Now()
	if err != nil {
		return nil, err
	}
	var rows []admin.CanceledRow
	for _, d := range deliveries {
		r := admin.CanceledRow{DeliveryKey: d}
		var owner int64
		found, err := t.c.one(`SELECT attempt, ifnull(owner, 0), ifnull(order_key, 0) FROM pending WHERE event_key = ? AND endpoint_key = ?`,
			[]any{d.Event, d.Endpoint}, func(st *sqlite3.Stmt) error {
				r.Attempts, owner, r.Order = st.ColumnInt(0), st.ColumnInt64(1), st.ColumnInt64(2)
				return nil
			})
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}
		if _, err := t.c.exec(`DELETE FROM pending WHERE event_key = ? AND endpoint_key = ?`, d.Event, d.Endpoint); err != nil {
			return nil, err
		}
		if _, err := t.c.exec(`INSERT OR REPLACE INTO cancellations (event_key, endpoint_key, canceled_at, owner, order_key)
			VALUES (?1, ?2, ?3, nullif(?4, 0), iif(?4 <> 0, nullif(?5, 0), NULL))`, d.Event, d.Endpoint, now, owner, r.Order); err != nil {
			return nil, err
		}
		r.Claimed = owner != 0
		rows = append(rows, r)
	}
	waiting, continuing := admin.Sequences(rows)
	for _, s := range waiting {
		if _, err := t.c.exec(`UPDATE pending SET due = ?1 WHERE endpoint_key = ?2 AND owner IS NULL AND due <= ?4 AND event_key = (
			SELECT c.event_key FROM pending c WHERE c.endpoint_key = ?2 AND c.order_key = ?3 ORDER BY c.sequence LIMIT 1)`,
			row.Parked, s.Endpoint, s.Order, now); err != nil {
			return nil, err
		}
	}
	return rows, unpark(t.c, continuing, now, 1)
}

// addCancellations records that deliveries which no node had claimed have ended as canceled.
func addCancellations(c *conn, rows []storage.Delivery, now time.Time) error {
	for _, d := range rows {
		if _, err := c.exec(`INSERT OR IGNORE INTO cancellations (event_key, endpoint_key, canceled_at) VALUES (?, ?, ?)`, d.EventKey, d.EndpointKey, now); err != nil {
			return err
		}
	}
	return nil
}

// AddAttempts implements admin.Tx.
func (t *adminTx) AddAttempts(attempts []*surehook.Attempt) error {
	for _, a := range attempts {
		a.Key, a.ID = t.s.keys.take(1), newAttemptID(a.CreatedAt)
	}
	_, err := attemptInsert.run(t.c, len(attempts), func(h *hot, i int) { bindAttempt(h, attempts[i]) })
	return err
}

// settleCancellation must follow an outcome that found no pending row.
func (s *Store) settleCancellation(c *conn, o *storage.Outcome) error {
	freed, err := admin.SettleCancellations(s.adminTx(c), o)
	if err != nil {
		return err
	}
	return unpark(c, freed, s.now(), 1)
}

// settleClaimedCancellations confirms the cancellations whose outcome an earlier epoch did not record.
func settleClaimedCancellations(c *conn, now time.Time) error {
	var freed row.Sequences
	err := c.each(`UPDATE cancellations SET owner = NULL WHERE owner IS NOT NULL RETURNING endpoint_key, order_key`, nil, func(st *sqlite3.Stmt) error {
		freed.Add(st.ColumnInt64(0), st.ColumnInt64(1))
		return nil
	})
	if err != nil {
		return err
	}
	return unpark(c, freed, now, 1)
}

// staysCanceled reports whether a replay must leave a delivery out. A replay that names the delivery
// deletes its cancellation instead.
func (t *adminTx) staysCanceled(event, endpoint int64, named bool) (bool, error) {
	if named {
		return false, admin.WithdrawCancellations(t, endpoint, []int64{event})
	}
	n, err := t.c.int64(`SELECT count(*) FROM cancellations WHERE event_key = ? AND endpoint_key = ?`, event, endpoint)
	return n > 0, err
}
