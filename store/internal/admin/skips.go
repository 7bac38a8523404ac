package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// maxSkippingEndpoints limits the endpoints whose deliveries SkippedWhileDisabled reads.
const maxSkippingEndpoints = 200

func (r routing) SkippedWhileDisabled(ctx context.Context, q storage.SkipQuery) (storage.Skips, error) {
	if len(q.Events) == 0 {
		return storage.Skips{}, nil
	}
	events := keysOf(q.Events, func(ev *surehook.Event) int64 { return ev.Key })
	return readHistory(ctx, r.db, func(tx HistoryTx) (skips storage.Skips, err error) {
		periods, err := disabledDuring(tx, q, slices.Min(events), slices.Max(events))
		if err != nil || len(periods) == 0 {
			return skips, err
		}
		keys := slices.Sorted(maps.Keys(periods))
		skips = storage.Skips{ByEvent: map[int64][]*surehook.Endpoint{}, More: len(keys) > maxSkippingEndpoints}
		keys = keys[:min(len(keys), maxSkippingEndpoints)]
		disabled, err := endpoints.all(tx, `WHERE e.key = ANY($1::bigint[])`, keys)
		if err != nil {
			return skips, err
		}
		history, err := subscriptionHistory(tx, keys, slices.Min(events))
		if err != nil {
			return skips, err
		}
		for _, e := range disabled {
			skipped, err := skippedAt(tx, q, e, periods[e.Key], history[e.Key])
			if err != nil {
				return skips, err
			}
			for _, event := range skipped {
				skips.ByEvent[event] = append(skips.ByEvent[event], e)
			}
		}
		return skips, nil
	})
}

// skippedAt returns the keys of the events that one endpoint skipped. Like the endpoint's own
// count, it leaves out erased and canceled events, which can never be sent.
func skippedAt(tx HistoryTx, q storage.SkipQuery, e *surehook.Endpoint, periods []storage.Period, history storage.SubscriptionHistory) ([]int64, error) {
	var keys []int64
	for _, ev := range q.Events {
		inPeriod := slices.ContainsFunc(periods, func(p storage.Period) bool { return p.Contains(ev.Key) })
		if inPeriod && !ev.Erased && ev.CanceledAt.IsZero() && q.Subscribed(history.At(e, ev.Key), ev) {
			keys = append(keys, ev.Key)
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	deliveries, err := readDeliveries(tx, keys, atEndpoints(e.Key, e.Key)) // such as by a replay
	return slices.DeleteFunc(keys, func(key int64) bool {
		_, found := deliveries[deliveryKey{key, e.Key}]
		return found
	}), err
}

// disabledDuring returns, by endpoint, the periods between the first and the last event in which an
// endpoint in the events' scopes was disabled.
func disabledDuring(tx Tx, of storage.SkipQuery, first, last int64) (map[int64][]storage.Period, error) {
	var q Query
	if of.Endpoint != 0 {
		q.Add(`endpoint_key = ?`, of.Endpoint)
	} else {
		oldest := slices.MinFunc(of.Events, func(a, b *surehook.Event) int { return a.CreatedAt.Compare(b.CreatedAt) })
		live := scopeKeys(&q, of.Events, of.For, `e.deleted = false`)
		deletedSince := scopeKeys(&q, of.Events, of.For, `e.deleted = true AND e.updated_at >= `+q.Arg(oldest.CreatedAt))
		q.Add(`endpoint_key IN (` + live + ` UNION ALL ` + deletedSince + `)`)
	}
	q.Add(`after_key < ? AND last_key >= ?`, last, first)
	q.VisibleTo(of.For, `endpoint_key`)
	var key int64
	var p storage.Period
	periods := map[int64][]storage.Period{}
	err := tx.Query(`SELECT endpoint_key, after_key, last_key FROM surehook.disabled_periods`+q.Where(), q.Args,
		[]any{&key, &p.After, &p.Last}, func() { periods[key] = append(periods[key], p) })
	return periods, err
}
