package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
)

// attemptFeed implements storage.History.FollowAttempts.
//
// No index has all attempts in the order of their keys, because every delivery would pay for it.
// A page is merged from the endpoints' entries in the index attempts_endpoint instead.
type attemptFeed struct{ db DB }

// manyEndpoints is the number above which a statement for each partition is cheaper than
// looking for every endpoint in partitions that the page does not reach.
const manyEndpoints = 1000

func (f attemptFeed) FollowAttempts(ctx context.Context, v surehook.Viewer, after int64, limit int) ([]surehook.Attempt, error) {
	horizon, err := f.db.AttemptHorizon(ctx) // before the snapshot, which must have all that is below it
	if err != nil {
		return nil, err
	}
	return values(readHistory(ctx, f.db, func(tx HistoryTx) (page []*surehook.Attempt, err error) {
		endpoints, err := everyEndpoint(tx, v)
		if err != nil || len(endpoints) == 0 {
			return nil, err
		}
		err = tx.Walk(KeyRange{after + 1, horizon}, true, func(part KeyRange) (bool, error) {
			parts := []KeyRange{part}
			if len(endpoints) > manyEndpoints {
				parts = tx.Partitions(part)
			}
			for _, keys := range parts {
				rows, err := lowestAttempts(tx, endpoints, keys, limit-len(page))
				if page = append(page, rows...); err != nil || len(page) == limit {
					return true, err
				}
			}
			return false, nil
		})
		if err != nil {
			return nil, err
		}
		_, err = nameEvents(tx, page, Query{})
		return page, err
	}))
}

// everyEndpoint lists the keys of OwnedEndpoints, even for a viewer that sees all.
func everyEndpoint(tx Tx, v surehook.Viewer) ([]int64, error) {
	set, err := OwnedEndpoints(tx, v, 0)
	if err != nil || !set.All {
		return set.Keys, err
	}
	return queryKeys(tx, `SELECT key FROM surehook.endpoints`)
}

// lowestAttempts reads the n attempts with the lowest keys that some endpoints have in a range.
func lowestAttempts(tx HistoryTx, endpoints []int64, keys KeyRange, n int) ([]*surehook.Attempt, error) {
	endpointOf, keys, err := lowestKeys(tx, endpoints, keys, n)
	if err != nil || len(endpointOf) == 0 {
		return nil, err
	}
	var q Query
	q.anyOf(`a.endpoint_key`, slices.Compact(slices.Sorted(maps.Values(endpointOf))))
	q.InRange(`a.key`, keys)
	return attemptSource().all(tx, q.Where()+` ORDER BY a.key`, q.Args...)
}

// mergeGrowth is the factor by which each round of lowestKeys asks an endpoint for more keys.
const mergeGrowth = 8

// lowestKeys finds the n lowest keys with their endpoints, and narrows the range to them. It asks every
// endpoint for one key, and then asks for more only those that may still have one of the lowest.
func lowestKeys(tx HistoryTx, endpoints []int64, keys KeyRange, n int) (endpointOf map[int64]int64, _ KeyRange, _ error) {
	endpointOf = map[int64]int64{}
	for each := 1; len(endpoints) > 0; each = min(each*mergeGrowth, n) {
		err := tx.LowestAttemptKeys(endpoints, keys, each, func(endpoint, key int64) { endpointOf[key] = endpoint })
		if err != nil {
			return nil, keys, err
		}
		if len(endpointOf) >= n {
			keys.High = slices.Sorted(maps.Keys(endpointOf))[n-1] + 1
			maps.DeleteFunc(endpointOf, func(key, _ int64) bool { return key >= keys.High })
		}
		counts := map[int64]int{}
		for _, endpoint := range endpointOf {
			counts[endpoint]++
		}
		maps.DeleteFunc(counts, func(_ int64, count int) bool { return count < each || each == n })
		endpoints = slices.Collect(maps.Keys(counts))
	}
	return endpointOf, keys, nil
}
