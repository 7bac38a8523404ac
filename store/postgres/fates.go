package postgres

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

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
		groups := make(map[int64][]admin.DeliveryGroup)
		if err := tx.countOpen(events, visible, most+1, groups); err != nil {
			return err
		}
		if err := tx.countSettled(events, visible, most+1, groups); err != nil {
			return err
		}
		for event, g := range groups {
			out[event] = admin.CountGroups(g, most)
		}
		return nil
	})
	return out, err
}

// openGroups lists the tables of deliveries that have more than attempts. A row that does not
// match replayed cannot have succeeded.
var openGroups = []struct {
	table, replayed string
	latest          surehook.DeliveryStatus
}{
	{`pending`, `x.first_attempt > 1`, surehook.Pending},
	{`dead_letters`, `x.attempts > 1`, surehook.Dead},
	{`cancellations`, `true`, surehook.DeliveryCanceled},
}

// countOpen adds the groups of pending rows, dead letters and cancellations.
func (t *historyTx) countOpen(events []int64, visible admin.Query, most int, out map[int64][]admin.DeliveryGroup) error {
	q := visible.Clone()
	q.Add(`x.event_key = k.key`)
	rest := q.Where() + ` LIMIT ` + q.Arg(most)
	var parts []string
	for i, g := range openGroups {
		parts = append(parts, `(SELECT `+strconv.Itoa(i)+`, x.endpoint_key, `+g.replayed+` FROM surehook.`+g.table+` x`+rest+`)`)
	}
	sql := `SELECT k.key, g.* FROM ` + eachKey(&q, events) + ` CROSS JOIN LATERAL (` + strings.Join(parts, ` UNION ALL `) + `) g`
	var d storage.DeliveryKey
	var group int
	var replayed bool
	candidates := make(map[storage.DeliveryKey]int) // the group of each delivery that may have succeeded
	err := t.Query(sql, q.Args, []any{&d.Event, &group, &d.Endpoint, &replayed}, func() {
		if out[d.Event] == nil {
			for _, g := range openGroups {
				out[d.Event] = append(out[d.Event], admin.DeliveryGroup{Latest: g.latest})
			}
		}
		out[d.Event][group].All++
		if replayed {
			candidates[d] = group
		}
	})
	if err != nil || len(candidates) == 0 {
		return err
	}
	successes := admin.Lookup{Table: "attempts", Columns: `x.event_key, x.endpoint_key`}
	var endpoints []int64
	for d := range candidates {
		successes.Events = append(successes.Events, d.Event)
		endpoints = append(endpoints, d.Endpoint)
	}
	successes.Events = slices.Compact(slices.Sorted(slices.Values(successes.Events)))
	successes.Where.Add(`x.endpoint_key + 0 = ANY(?::bigint[]) AND x.`+row.Delivers, slices.Compact(slices.Sorted(slices.Values(endpoints))))
	return t.QueryByEvent(successes, []any{&d.Event, &d.Endpoint}, func() {
		if group, ok := candidates[d]; ok {
			out[d.Event][group].Delivered++
			delete(candidates, d)
		}
	})
}

// countSettled adds the group of the deliveries that have only attempts.
func (t *historyTx) countSettled(events []int64, visible admin.Query, most int, out map[int64][]admin.DeliveryGroup) error {
	var event, endpoint int64
	var succeeded bool
	byEvent := make(map[int64]map[int64]bool) // whether the event has succeeded at each endpoint
	err := t.byAttemptDays(events, visible, func(from string, q admin.Query) error {
		q.Add(`x.event_key = k.key AND ` + admin.Settled)
		sql := `SELECT k.key, x.* FROM ` + from + ` CROSS JOIN LATERAL (
			SELECT DISTINCT ON (x.endpoint_key) x.endpoint_key, x.` + row.IsSucceeded + ` FROM surehook.attempts x` + q.Where() + `
			ORDER BY x.endpoint_key, 2 DESC LIMIT ` + q.Arg(most) + `) x`
		return t.Query(sql, q.Args, []any{&event, &endpoint, &succeeded}, func() {
			if byEvent[event] == nil {
				byEvent[event] = make(map[int64]bool)
			}
			byEvent[event][endpoint] = byEvent[event][endpoint] || succeeded
		})
	})
	for event, endpoints := range byEvent {
		g := admin.DeliveryGroup{Latest: surehook.Dead}
		// Beyond the first endpoints, some days were not read, and may have the success.
		for _, endpoint := range slices.Sorted(maps.Keys(endpoints))[:min(len(endpoints), most)] {
			g.All++
			if endpoints[endpoint] {
				g.Delivered++
			}
		}
		out[event] = append(out[event], g)
	}
	return err
}
