package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// RecentDelays implements storage.Activity.
func (s Store) RecentDelays(ctx context.Context, v surehook.Viewer, n int) ([]storage.Delay, error) {
	return readHistory(ctx, s.db, func(tx HistoryTx) ([]storage.Delay, error) {
		t, err := recentAttemptTimeline(tx, v, n)
		if err != nil {
			return nil, err
		}
		successes, err := recentSuccesses(tx, t, n)
		if err != nil {
			return nil, err
		}
		if successes, err = withoutRepeats(tx, successes); err != nil {
			return nil, err
		}
		found, err := eventsByKey(tx, keysOf(successes, func(a surehook.Attempt) int64 { return a.EventKey }), Query{})
		var delays []storage.Delay
		for _, a := range successes {
			if event := found[a.EventKey]; event != nil {
				arrived := a.CreatedAt.Add(a.Duration)
				delays = append(delays, storage.Delay{At: arrived, Delay: max(arrived.Sub(event.Start()), 0)})
			}
		}
		return delays, err
	})
}

// recentAttemptTimeline returns the attempts that a viewer sees. For a tenant or partner, it has
// only those of the newest n events, because no index leads from a scope to its attempts.
func recentAttemptTimeline(tx HistoryTx, v surehook.Viewer, n int) (timeline, error) {
	attempts := timeline{table: `attempts a`, key: unindexed + `a.key`, keys: AllKeys}
	if v.Tenant == "" && v.Partner == "" {
		return attempts, nil
	}
	t, err := eventTimeline(tx, surehook.EventFilter{Tenant: v.Tenant, Partner: v.Partner}, 0)
	if err != nil {
		return timeline{}, err
	}
	var events []int64
	err = t.walk(tx, func(q Query, order string) (bool, error) {
		sql := `SELECT e.key FROM surehook.events e` + q.Where() + order + ` LIMIT ` + q.Arg(n-len(events))
		keys, err := queryKeys(tx, sql, q.Args...)
		events = append(events, keys...)
		return len(events) == n, err
	})
	if len(events) == 0 {
		return timeline{}, err
	}
	attempts.keys.Low = tx.EarliestAttempt(events[len(events)-1])
	attempts.scope.anyOf(`a.event_key`, events)
	attempts.scope.VisibleTo(v, `a.endpoint_key`)
	return attempts, err
}

// recentSuccesses examines n attempts of the newest events, in the order of the primary key.
// It filters them after the limit, so that failing receivers cannot lengthen the scan.
func recentSuccesses(tx HistoryTx, t timeline, n int) ([]surehook.Attempt, error) {
	var successes []surehook.Attempt
	var a surehook.Attempt
	var status, flags int
	err := t.walk(tx, func(q Query, _ string) (bool, error) {
		sql := `SELECT a.event_key, a.endpoint_key, a.number, a.status, a.flags, a.created_at, CAST(a.duration_us AS bigint) * 1000
			FROM surehook.attempts a` + q.Where() + ` ORDER BY a.event_key DESC LIMIT ` + q.Arg(n)
		err := tx.Query(sql, q.Args, []any{&a.EventKey, &a.EndpointKey, &a.Number, &status, &flags, &a.CreatedAt, (*int64)(&a.Duration)}, func() {
			n--
			if row.Status(status) == surehook.AttemptSucceeded && flags&row.Test == 0 {
				successes = append(successes, a)
			}
		})
		return n == 0, err
	})
	return successes, err
}

// withoutRepeats leaves out the successes of deliveries that had succeeded before.
func withoutRepeats(tx HistoryTx, successes []surehook.Attempt) ([]surehook.Attempt, error) {
	l := Lookup{Table: "attempts", Columns: `x.event_key, x.endpoint_key, x.number`}
	var endpoints []int64
	for _, a := range successes {
		if a.Number > 1 {
			l.Events, endpoints = append(l.Events, a.EventKey), append(endpoints, a.EndpointKey)
		}
	}
	if l.Events == nil {
		return successes, nil
	}
	l.Where.anyOf(unindexed+`x.endpoint_key`, endpoints)
	l.Where.Add(`x.` + row.IsSucceeded)
	var found surehook.Attempt
	err := tx.QueryByEvent(l, []any{&found.EventKey, &found.EndpointKey, &found.Number}, func() {
		successes = slices.DeleteFunc(successes, func(a surehook.Attempt) bool {
			return a.EventKey == found.EventKey && a.EndpointKey == found.EndpointKey && a.Number > found.Number
		})
	})
	return successes, err
}
