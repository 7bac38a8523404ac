package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/store/internal/row"
)

// activity implements storage.Activity.
type activity struct{ db DB }

func (x activity) EndpointsWithKeys(ctx context.Context, keys []int64) ([]*surehook.Endpoint, error) {
	rows, err := endpoints.list(ctx, x.db, `WHERE e.key = ANY($1::bigint[]) AND e.deleted = false`, keys)
	byKey := make(map[int64]*surehook.Endpoint, len(rows))
	for _, e := range rows {
		byKey[e.Key] = e
	}
	return inOrder(keys, byKey), err
}

func (x activity) VisibleEndpoints(ctx context.Context, v surehook.Viewer, ids []string) (map[int64]string, error) {
	var q Query
	q.Add(`e.id = ANY(?::text[])`, TextArray(ids))
	q.VisibleTo(v, `e.key`)
	found := make(map[int64]string, len(ids))
	var key int64
	var id string
	err := x.db.ReadOnce(ctx, func(tx Tx) error {
		return tx.Query(`SELECT e.key, e.id FROM surehook.endpoints e`+q.Where(), q.Args, []any{&key, &id}, func() { found[key] = id })
	})
	return found, err
}

func (x activity) EndpointActivity(ctx context.Context, v surehook.Viewer, endpoints []int64) (map[int64]storage.EndpointActivity, error) {
	if len(endpoints) == 0 {
		return map[int64]storage.EndpointActivity{}, nil
	}
	return readHistory(ctx, x.db, func(tx HistoryTx) (map[int64]storage.EndpointActivity, error) {
		out, err := recentAttempts(tx, endpoints)
		if err != nil {
			return nil, err
		}
		noSuccess := slices.DeleteFunc(slices.Clone(endpoints), func(key int64) bool { return out[key].Succeeded > 0 })
		earlier, err := earlierSuccesses(tx, noSuccess)
		if err != nil {
			return nil, err
		}
		pending, err := backlogs(tx, v, endpoints)
		if err != nil {
			return nil, err
		}
		for _, key := range endpoints {
			a := out[key]
			a.Pending = pending[key]
			if a.Succeeded == 0 {
				a.LastSuccess = earlier[key]
			}
			out[key] = a
		}
		return out, nil
	})
}

// backlogs counts the pending deliveries of each endpoint that has any. It needs a HistoryTx,
// in which PostgreSQL does not scan the whole table for each endpoint.
func backlogs(tx HistoryTx, v surehook.Viewer, endpoints []int64) (map[int64]count.Count, error) {
	counts := make(map[int64]count.Count)
	if len(endpoints) == 0 {
		return counts, nil
	}
	var q Query
	q.Add(`p.endpoint_key = e.key AND ` + usePendingEndpoint)
	if v.HideScheduled {
		scheduled, err := scheduledAt(tx, EndpointSet{Keys: endpoints})
		if err != nil {
			return nil, err
		}
		if len(scheduled) > 0 {
			q.Add(`NOT (p.event_key = ANY(?::bigint[]))`, scheduled)
		}
	}
	sql := `SELECT e.key, (SELECT count(*) FROM (SELECT 1 FROM surehook.pending p` + q.Where() + ` LIMIT ` + q.Arg(storage.MaxBacklog+1) + `) counted)
		FROM surehook.endpoints e WHERE e.key = ANY(` + q.Arg(endpoints) + `::bigint[])`
	var key int64
	var n int
	err := tx.Query(sql, q.Args, []any{&key, &n}, func() {
		if n > 0 {
			counts[key] = count.UpTo(n, storage.MaxBacklog)
		}
	})
	return counts, err
}

// recentAttempts sums the recent attempts of each endpoint that has any.
func recentAttempts(tx HistoryTx, endpoints []int64) (map[int64]storage.EndpointActivity, error) {
	out := make(map[int64]storage.EndpointActivity, len(endpoints))
	if len(endpoints) == 0 {
		return out, nil
	}
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	since := now.Add(-storage.RecentPeriod)
	keys, err := tx.Keys(since, time.Time{})
	if err != nil {
		return nil, err
	}
	var key int64
	var sum storage.EndpointActivity
	err = tx.Walk(keys, false, func(part KeyRange) (bool, error) { // a day is never divided
		var q Query
		from := tx.NewestAttempts(&q, endpoints, part, storage.RecentAttempts)
		q.Add(`a.created_at >= ?`, since)
		return true, tx.Query(`SELECT a.endpoint_key, count(*), count(*) FILTER (WHERE a.`+row.IsSucceeded+`), max(a.created_at) FILTER (WHERE a.`+row.IsSucceeded+`)
			FROM `+from+q.Where()+` GROUP BY a.endpoint_key`,
			q.Args, []any{&key, &sum.Attempts, &sum.Succeeded, &sum.LastSuccess}, func() { out[key] = sum })
	})
	return out, err
}

// earlierSuccesses finds the last success of endpoints that have no recent one. An endpoint's
// own last_success_at is only the time at which it last recovered.
func earlierSuccesses(tx HistoryTx, endpoints []int64) (map[int64]time.Time, error) {
	out := make(map[int64]time.Time)
	if len(endpoints) == 0 {
		return out, nil
	}
	var key int64
	var since time.Time
	var idle []int64
	failingSince := make(map[int64]time.Time)
	err := tx.Query(`SELECT key, first_failure_at FROM surehook.endpoints WHERE key = ANY($1::bigint[]) AND last_success_at > 0`,
		[]any{endpoints}, []any{&key, &since}, func() {
			if since.IsZero() {
				idle = append(idle, key)
			} else {
				failingSince[key] = since
			}
		})
	if err != nil {
		return nil, err
	}
	// Only the latest attempt of an idle endpoint is read: a search for a success would have no bound.
	found, err := latestAttempts(tx, idle, Query{Conds: `a.` + row.NotTest})
	if err != nil {
		return nil, err
	}
	for key, since := range failingSince {
		success, err := successBefore(tx, key, since)
		if err != nil {
			return nil, err
		}
		found = append(found, success...)
	}
	for _, a := range found {
		if a.Status == surehook.AttemptSucceeded {
			out[a.EndpointKey] = a.CreatedAt
		}
	}
	return out, nil
}

// successBefore returns the success that preceded a run of failures, if it is still stored.
// It starts at the beginning of the run, which can have any length.
func successBefore(tx HistoryTx, endpoint int64, firstFailure time.Time) ([]*surehook.Attempt, error) {
	keys, err := tx.Keys(time.Time{}, firstFailure.Add(recordingDelay))
	if err != nil {
		return nil, err
	}
	var q Query
	q.Add(`a.`+row.IsSucceeded+` AND a.`+row.NotTest+` AND a.key < ?`, keys.High)
	return latestAttempts(tx, []int64{endpoint}, q)
}
