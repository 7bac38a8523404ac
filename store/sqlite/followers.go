package sqlite

import (
	"errors"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// followingRows reads the rows after sequence number ?3 in sequence ?2 of endpoint ?1.
// They are all free, because the first row of the sequence could be claimed.
const followingRows = `SELECT ` + claimedColumns + ` FROM pending p INDEXED BY pending_order JOIN events e ON e.key = p.event_key
	WHERE p.endpoint_key = ?1 AND p.order_key = ?2 AND p.sequence > ?3 ORDER BY p.sequence LIMIT ?4`

// takeParked claims a row that may be parked.
const takeParked = `UPDATE pending SET owner = ?, due = ? WHERE event_key = ? AND endpoint_key = ?`

// claimOrdered claims the first rows of sequences, and then their followers.
func (s *Store) claimOrdered(c *conn, q *claimScope, sel storage.ClaimSelection, out *storage.Claim) error {
	parked, err := park(c, q, sel)
	if err != nil {
		return err
	}
	unparked := sel
	unparked.Limit -= parked
	if err := s.claim(c, q, unparked, out); err != nil {
		return err
	}
	if sel.Followers == 0 {
		return nil
	}
	budget := &row.FollowerBudget{Rows: sel.Limit, Bytes: sel.MaxBytes, Now: millis(q.now), Crashes: q.crashes}
	for _, first := range out.Rows {
		budget.Spend(first.Event.Size())
	}
	var rows []storage.Claimed
	for _, first := range out.Rows {
		followers, err := claimFollowers(c, &first.Delivery, sel.Followers, budget)
		if err != nil {
			return err
		}
		rows = append(append(rows, first), followers...)
	}
	out.Rows = rows
	return nil
}

func claimFollowers(c *conn, first *storage.Delivery, limit int, budget *row.FollowerBudget) ([]storage.Claimed, error) {
	var order, sequence int64
	_, err := c.one(`SELECT ifnull(order_key, 0), sequence FROM pending WHERE event_key = ? AND endpoint_key = ?`,
		[]any{first.EventKey, first.EndpointKey}, func(st *sqlite3.Stmt) error {
			order = st.ColumnInt64(0)
			sequence = st.ColumnInt64(1)
			return nil
		})
	if err != nil {
		return nil, err
	}
	if !budget.Extend(first, order) {
		return nil, nil
	}
	followers, err := readFollowers(c, first, []any{first.EndpointKey, order, sequence, limit}, budget)
	if err != nil {
		return nil, err
	}
	for _, f := range followers {
		_, err := c.exec(takeParked, first.Epoch, f.Delivery.Due, f.Delivery.EventKey, first.EndpointKey)
		if err != nil {
			return nil, err
		}
	}
	return followers, nil
}

func readFollowers(c *conn, first *storage.Delivery, args []any, budget *row.FollowerBudget) ([]storage.Claimed, error) {
	var followers []storage.Claimed
	err := c.each(followingRows, args, func(st *sqlite3.Stmt) error {
		d := scanClaimedDelivery(st, first.EndpointKey, first.Epoch)
		if !budget.Admits(st.ColumnInt64(4), d.Lost) {
			return errEnough
		}
		e := scanClaimedEvent(st)
		budget.Spend(e.Size())
		d.Due = at(budget.Now)
		followers = append(followers, storage.Claimed{Delivery: d, Event: e, Follows: true})
		return nil
	})
	if errors.Is(err, errEnough) {
		return followers, nil
	}
	return followers, err
}
