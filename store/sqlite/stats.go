package sqlite

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// Keys ascend with the time of recording. An attempt began up to a timeout and a
// stay in the recorder before that, and clocks are set back, so key bounds that
// stand for times are taken this much wider.
const keySlack = time.Hour

// attemptCode reads the code of the attempt a. The index attempts_endpoint lacks that column,
// and naming it directly would make SQLite look up every attempt in the table.
const attemptCode = `(SELECT x.code FROM attempts x WHERE (x.event_key, x.endpoint_key, x.number, x.key) = (a.event_key, a.endpoint_key, a.number, a.key))`

// AttemptStats implements storage.Activity. Tests aren't counted, nor deliveries that ended
// while they waited. Every step of the window has its bucket.
func (s *Store) AttemptStats(ctx context.Context, f storage.StatsFilter, since, until time.Time, step time.Duration) ([]storage.StatsBucket, error) {
	out, err := row.Buckets(since, until, step)
	if err != nil {
		return nil, err
	}
	n := len(out)
	durations := make([][]uint32, n) // µs; a timeout is at most a minute
	err = s.read(ctx, func(c *conn) error {
		low, high, err := s.attemptRange(c, f, since, until)
		if err != nil {
			return err
		}
		q, err := statsOf(s.adminTx(c), f)
		if err != nil {
			return err
		}
		q.Add(`key >= ? AND key < ? AND created_at >= ? AND created_at < ? AND `+row.CountedSQL(attemptCode), low, high, row.CeilMillis(since), row.CeilMillis(until))
		return c.each(dialect.Replace(`SELECT status, created_at, duration_us FROM attempts a`+q.Where()), q.Args, func(st *sqlite3.Stmt) error {
			i := int(time.UnixMilli(st.ColumnInt64(1)).Sub(since) / step)
			i = min(max(i, 0), n-1)
			count(&out[i], row.Status(st.ColumnInt(0)))
			if took := st.ColumnInt64(2); took > 0 {
				durations[i] = append(durations[i], uint32(took))
			}
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	for i, d := range durations {
		slices.Sort(d)
		out[i].P50, out[i].P95, out[i].P99 = quantile(d, 50), quantile(d, 95), quantile(d, 99)
	}
	return out, nil
}

// statsOf names the endpoints whose attempts are summed: the index of attempts is
// read endpoint by endpoint.
func statsOf(tx admin.Tx, f storage.StatsFilter) (q admin.Query, err error) {
	endpoints, err := admin.OwnedEndpoints(tx, f.For, f.Endpoint)
	q.Among(`a.endpoint_key`, endpoints)
	if endpoints.All {
		q.Add(`a.endpoint_key IN (SELECT k.key FROM endpoints k)`)
	}
	return q, err
}

// attemptRange bounds attempts' keys so that they hold every attempt of a window.
func (s *Store) attemptRange(c *conn, f storage.StatsFilter, since, until time.Time) (low, high int64, err error) {
	slack := cmp.Or(f.Late, keySlack)
	if f.Endpoint == 0 {
		keys, err := s.keysOfTimes(c, since.Add(-slack), until.Add(slack))
		return keys.Low, keys.High, err
	}
	if low, err = keyAt(c, attemptTimes, f.Endpoint, since.Add(-slack)); err != nil {
		return 0, 0, err
	}
	high, err = keyAt(c, attemptTimes, f.Endpoint, until.Add(slack))
	return low, high, err
}

func count(b *storage.StatsBucket, status surehook.AttemptStatus) {
	b.Attempts++
	switch status {
	case surehook.AttemptSucceeded:
		b.Succeeded++
	case surehook.AttemptFailed:
		b.Failed++
	case surehook.AttemptDead:
		b.Dead++
	}
}

// quantile of sorted µs by the nearest rank.
func quantile(sorted []uint32, percent int) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	rank := (len(sorted)*percent + 99) / 100
	return time.Duration(sorted[rank-1]) * time.Microsecond
}
