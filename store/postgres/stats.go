package postgres

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// statsSQL sums attempts by step: key bounds, time bounds, the window's start in
// ms and the ns beyond them, the step in ns. The quantiles are by the nearest
// rank, of the attempts that made a request. A test isn't counted, nor a delivery that
// ended while it waited. What selects endpoints follows.
const statsSQL = `SELECT ((created_at - $5) * 1000000 - $6) / $7 AS step, count(*), count(*) FILTER (WHERE status = 1), count(*) FILTER (WHERE status = 2),
	count(*) FILTER (WHERE status = 3), coalesce(percentile_disc(ARRAY[0.5, 0.95, 0.99]) WITHIN GROUP (ORDER BY duration_us) FILTER (WHERE duration_us > 0), '{0,0,0}')
	FROM surehook.attempts WHERE key >= $1 AND key < $2 AND created_at >= $3 AND created_at < $4 AND flags & 2 = 0 AND (status <> 3 OR duration_us > 0)`

// Stats implements surehook.Endpoints. Every step of the window has its bucket.
func (s *Store) Stats(ctx context.Context, f surehook.StatsFilter, since, until time.Time, step time.Duration) ([]surehook.StatsBucket, error) {
	out, err := row.Buckets(since, until, step)
	if err != nil {
		return nil, err
	}
	start := since.UnixMilli()
	err = s.read(ctx, func(tx pgx.Tx) error {
		late := cmp.Or(f.Late, keySlack)
		q := query{admin.Query{Args: []any{timeKey(since.Add(-late)), timeKey(until.Add(late)), row.CeilMillis(since), row.CeilMillis(until),
			start, since.Sub(time.UnixMilli(start)).Nanoseconds(), step.Nanoseconds()}}}
		if f.Endpoint != 0 {
			q.Add(`endpoint_key = ?`, f.Endpoint)
		}
		q.among(f.For, `endpoint_key`)
		if q.Conds != "" {
			q.Conds = and + q.Conds
		}
		rows, err := tx.Query(ctx, s.q(statsSQL+q.Conds+` GROUP BY step`), q.Args...)
		if err != nil {
			return err
		}
		var i int64
		var b surehook.StatsBucket
		var micros []int64
		_, err = pgx.ForEachRow(rows, []any{&i, &b.Attempts, &b.Succeeded, &b.Failed, &b.Dead, &micros}, func() error {
			to := &out[min(max(i, 0), int64(len(out)-1))]
			b.Start = to.Start
			b.P50, b.P95, b.P99 = time.Duration(micros[0])*time.Microsecond, time.Duration(micros[1])*time.Microsecond, time.Duration(micros[2])*time.Microsecond
			*to = b
			return nil
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// Standing implements surehook.Endpoints.
func (s *Store) Standing(ctx context.Context, of surehook.Viewer) (surehook.Standing, error) {
	var out surehook.Standing
	var q query
	part := func(column string) string {
		q.Conds = "true"
		q.VisibleTo(of, column)
		return q.Conds
	}
	sql := `SELECT count(*) FILTER (WHERE state = 'healthy'), count(*) FILTER (WHERE state = 'failing'), count(*) FILTER (WHERE state = 'paused'), count(*) FILTER (WHERE state = 'disabled'),
		(SELECT count(*) FROM surehook.pending x WHERE ` + part(`x.endpoint_key`) + `), (SELECT count(*) FROM surehook.dead_letters x WHERE ` + part(`x.endpoint_key`) + `)
		FROM (SELECT ` + row.StateSQL + ` AS state FROM surehook.endpoints e WHERE NOT e.deleted AND NOT EXISTS (SELECT 1 FROM surehook.sentinels n WHERE n.endpoint_key = e.key) AND ` + part(`e.key`) + `) e`
	err := s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(sql), q.Args...).Scan(&out.Healthy, &out.Failing, &out.Paused, &out.Disabled, &out.Pending, &out.DeadLetters)
	})
	return out, err
}
