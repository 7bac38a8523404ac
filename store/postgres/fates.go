package postgres

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// CountDeliveries implements storage.History. Each count stops at its bound.
func (s *Store) CountDeliveries(ctx context.Context, events []int64, of surehook.Viewer, most int) (map[int64]storage.DeliveryCounts, error) {
	out := make(map[int64]storage.DeliveryCounts)
	if len(events) == 0 {
		return out, nil
	}
	var visible admin.Query
	visible.AmongVisible(of, `x.endpoint_key`)
	if visible.Conds != "" {
		// IS TRUE keeps the server from making a join of it, which would come last.
		visible.Conds = `(` + visible.Conds + `) IS TRUE`
	}
	err := s.readHistory(ctx, func(tx *historyTx) error {
		clear(out)
		if err := tx.countOpen(events, visible, most, out); err != nil {
			return err
		}
		return tx.countSettled(events, visible, most, out)
	})
	return out, err
}

// countOpen counts pending rows, dead letters and cancellations.
func (t *historyTx) countOpen(events []int64, visible admin.Query, most int, out map[int64]storage.DeliveryCounts) error {
	q := visible.Clone()
	q.Add(`x.event_key = k.key`)
	rest := q.Where() + ` LIMIT ` + q.Arg(most)
	sql := `SELECT k.key, (SELECT count(*) FROM (SELECT FROM surehook.pending x` + rest + `) x),
		(SELECT count(*) FROM (SELECT FROM surehook.dead_letters x` + rest + `) x),
		(SELECT count(*) FROM (SELECT FROM surehook.cancellations x` + rest + `) x) FROM ` + eachKey(&q, events)
	var key int64
	var fate storage.DeliveryCounts
	return t.Query(sql, q.Args, []any{&key, &fate.Pending, &fate.Dead, &fate.Canceled}, func() {
		if fate != (storage.DeliveryCounts{}) {
			out[key] = fate
		}
	})
}

// countSettled adds the other deliveries, by the attempt that was recorded last. Late
// attempts count only if there are no others.
func (t *historyTx) countSettled(events []int64, visible admin.Query, most int, out map[int64]storage.DeliveryCounts) error {
	type result struct {
		late, succeeded bool
		key             int64
	}
	var delivery [2]int64 // event and endpoint
	var r result
	last := make(map[[2]int64]result)
	err := t.byAttemptDays(events, visible, func(from string, q admin.Query) error {
		q.Add(`x.event_key = k.key AND ` + admin.Settled)
		sql := `SELECT k.key, x.* FROM ` + from + ` CROSS JOIN LATERAL (
			SELECT DISTINCT ON (x.endpoint_key) x.endpoint_key, x.` + row.LateFlag + ` <> 0, x.` + row.IsSucceeded + `, x.key FROM surehook.attempts x` + q.Where() + `
			ORDER BY x.endpoint_key, x.` + row.LateFlag + `, x.key DESC LIMIT ` + q.Arg(most) + `) x`
		return t.Query(sql, q.Args, []any{&delivery[0], &delivery[1], &r.late, &r.succeeded, &r.key}, func() {
			old, seen := last[delivery]
			if !seen || old.late && !r.late || old.late == r.late && old.key < r.key {
				last[delivery] = r
			}
		})
	})
	for delivery, r := range last {
		fate := out[delivery[0]]
		if r.succeeded {
			fate.Succeeded = min(fate.Succeeded+1, most)
		} else {
			fate.Dead = min(fate.Dead+1, most)
		}
		out[delivery[0]] = fate
	}
	return err
}
