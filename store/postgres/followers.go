package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// followingRows locks the rows of endpoint $1 that follow sequence numbers $3 in
// sequences $2: at most $4 of each, and $5 in all. It skips rows that are being
// removed or replayed, so it returns each row's position to reveal the gaps.
const followingRows = `SELECT f.position, p.event_key, p.id, p.attempt, p.first_attempt, p.due, p.lost, p.size, p.order_key, p.manual, p.last
	FROM (SELECT n.* FROM unnest($2::bigint[], $3::bigint[]) h(order_key, sequence)
		CROSS JOIN LATERAL (SELECT event_key, row_number() OVER (ORDER BY sequence) AS position FROM (
			SELECT event_key, sequence FROM surehook.pending
			WHERE endpoint_key = $1 AND order_key = h.order_key AND sequence > h.sequence ORDER BY sequence LIMIT $4) s) n
		LIMIT $5) f
	CROSS JOIN LATERAL (SELECT event_key, id, attempt, first_attempt, due, lost, size, order_key,
			manual_attempt > attempt AS manual, last_attempt > attempt AS last
		FROM surehook.pending WHERE event_key = f.event_key AND endpoint_key = $1 AND coalesce(owner, 0) = 0 FOR UPDATE SKIP LOCKED) p
	ORDER BY f.position`

// follower is a candidate with its distance from the first row of its sequence.
type follower struct {
	candidate
	position int
	due      int64
}

// addFollowers inserts after each first row of a sequence the rows that may be sent with it.
func (c *claimTx) addFollowers(ctx context.Context, sel storage.ClaimSelection, firsts []candidate) ([]candidate, error) {
	budget := &row.FollowerBudget{Rows: sel.Limit, Bytes: sel.MaxBytes, Now: c.now, Crashes: c.request.Crashes}
	for _, first := range firsts {
		budget.Spend(first.size)
	}
	var orders, sequences []int64
	for _, first := range firsts {
		if budget.Extend(&first.Delivery, first.order) {
			orders = append(orders, first.order)
			sequences = append(sequences, first.sequence)
		}
	}
	if len(orders) == 0 {
		return firsts, nil
	}
	byOrder, err := c.lockFollowers(ctx, orders, sequences, sel.Followers, budget.Rows)
	if err != nil {
		return nil, err
	}
	var rows []candidate
	for _, first := range firsts {
		rows = append(rows, first)
		for i, f := range byOrder[first.order] {
			if f.position != i+1 || !budget.Admits(f.due, f.Lost) {
				break
			}
			budget.Spend(f.size)
			rows = append(rows, f.candidate)
		}
		delete(byOrder, first.order)
	}
	return rows, nil
}

func (c *claimTx) lockFollowers(ctx context.Context, orders, sequences []int64, each, total int) (map[int64][]follower, error) {
	rows, err := c.tx.Query(ctx, c.s.q(followingRows), c.request.Endpoint, orders, sequences, each, total)
	if err != nil {
		return nil, err
	}
	var f follower
	f.Delivery = storage.Delivery{EndpointKey: c.request.Endpoint, Epoch: c.epoch, Due: at(c.now)}
	f.follows = true
	byOrder := make(map[int64][]follower)
	columns := []any{&f.position, &f.EventKey, &f.ID, &f.Attempt, &f.FirstAttempt, &f.due, &f.Lost, &f.size, &f.order, &f.Manual, &f.Last}
	_, err = pgx.ForEachRow(rows, columns, func() error {
		byOrder[f.order] = append(byOrder[f.order], f)
		return nil
	})
	return byOrder, err
}
