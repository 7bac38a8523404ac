package postgres

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// statsSQL sums attempts by step: key bounds, time bounds, the window's start in
// ms and the ns beyond them, the step in ns. The quantiles are by the nearest
// rank, of the attempts that made a request. A test isn't counted, nor a delivery that
// ended while it waited. What selects endpoints follows.
var statsSQL = `SELECT ((created_at - $5) * 1000000 - $6) / $7 AS step, count(*), count(*) FILTER (WHERE ` + row.IsSucceeded + `), count(*) FILTER (WHERE ` + row.IsFailed + `),
	count(*) FILTER (WHERE ` + row.IsDead + `), coalesce(percentile_disc(ARRAY[0.5, 0.95, 0.99]) WITHIN GROUP (ORDER BY duration_us) FILTER (WHERE duration_us > 0), '{0,0,0}')
	FROM surehook.attempts WHERE key >= $1 AND key < $2 AND created_at >= $3 AND created_at < $4 AND ` + row.CountedSQL(`code`)

// AttemptStats implements storage.Activity. Every step of the window has its bucket. A long
// window is read in parts, so that no transaction locks many partitions.
func (s *Store) AttemptStats(ctx context.Context, f storage.StatsFilter, since, until time.Time, step time.Duration) ([]storage.StatsBucket, error) {
	out, err := row.Buckets(since, until, step)
	if err != nil {
		return nil, err
	}
	for part := range slices.Chunk(out, max(int(partDays*24*time.Hour/step), 1)) {
		end := part[len(part)-1].Start.Add(step)
		if end.After(until) {
			end = until
		}
		if err := s.read(ctx, func(tx pgx.Tx) error { return s.sumAttempts(ctx, tx, f, end, step, part) }); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// sumAttempts fills consecutive buckets, the last of which ends at until.
func (s *Store) sumAttempts(ctx context.Context, tx pgx.Tx, f storage.StatsFilter, until time.Time, step time.Duration, out []storage.StatsBucket) error {
	endpoints, err := admin.OwnedEndpoints(s.adminTx(ctx, tx), f.For, f.Endpoint)
	if err != nil {
		return err
	}
	since := out[0].Start
	start := since.UnixMilli()
	late := cmp.Or(f.Late, keySlack)
	q := admin.Query{Conds: statsSQL, Args: []any{timeKey(since.Add(-late)), timeKey(until.Add(late)), row.CeilMillis(since), row.CeilMillis(until),
		start, since.Sub(time.UnixMilli(start)).Nanoseconds(), step.Nanoseconds()}}
	q.Among(`endpoint_key`, endpoints)
	var i int64
	var b storage.StatsBucket
	var micros []int64
	return s.adminTx(ctx, tx).Query(q.Conds+` GROUP BY step`, q.Args, []any{&i, &b.Attempts, &b.Succeeded, &b.Failed, &b.Dead, &micros}, func() {
		to := &out[min(max(i, 0), int64(len(out)-1))]
		b.Start = to.Start
		b.P50 = time.Duration(micros[0]) * time.Microsecond
		b.P95 = time.Duration(micros[1]) * time.Microsecond
		b.P99 = time.Duration(micros[2]) * time.Microsecond
		*to = b
	})
}
