package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

// Fates implements surehook.History. Each part stops at its bound, and is sought by the
// event's key: OFFSET 0 keeps the server from reading a whole table for all events at once.
func (s *Store) Fates(ctx context.Context, events []int64, of surehook.Viewer, most int) (map[int64]surehook.Fate, error) {
	var q query
	keys := q.Arg(events)
	part := func(table, cond string) string {
		sub := query{admin.Query{Args: q.Args}}
		sub.Add(`x.event_key = k.key` + cond)
		sub.among(of, `x.endpoint_key`)
		sql := `SELECT DISTINCT x.endpoint_key FROM surehook.` + table + ` x` + sub.Where() + ` LIMIT ` + sub.Arg(most)
		q.Args = sub.Args
		return sql
	}
	sql := `SELECT k.key, p.n, least(d.n + a.dead, ` + q.Arg(most) + `), a.n - a.dead FROM unnest(` + keys + `::bigint[]) k(key)
		CROSS JOIN LATERAL (SELECT count(*) AS n FROM (` + part(`pending`, ``) + `) x) p
		CROSS JOIN LATERAL (SELECT count(*) AS n FROM (` + part(`dead_letters`, ``) + `) x) d
		CROSS JOIN LATERAL (SELECT count(*) AS n, count(*) FILTER (WHERE ` + ended + ` <> 1) AS dead FROM (` + part(`attempts`, ` AND x.key >= k.key - `+keyHour+` AND x.flags & 2 = 0
			AND NOT EXISTS (SELECT 1 FROM surehook.pending y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key OFFSET 0)
			AND NOT EXISTS (SELECT 1 FROM surehook.dead_letters y WHERE y.event_key = x.event_key AND y.endpoint_key = x.endpoint_key OFFSET 0)`) + `) x) a`
	out := make(map[int64]surehook.Fate)
	err := s.read(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, s.q(sql), q.Args...)
		if err != nil {
			return err
		}
		var key int64
		var f surehook.Fate
		_, err = pgx.ForEachRow(rows, []any{&key, &f.Pending, &f.Dead, &f.Succeeded}, func() error {
			if f != (surehook.Fate{}) {
				out[key] = f
			}
			return nil
		})
		return err
	})
	return out, err
}

// ended is what the attempts at an endpoint came to: as in lastAttempts, late ones count
// where there are no others.
const ended = `(SELECT y.status FROM surehook.attempts y WHERE y.event_key = k.key AND y.endpoint_key = x.endpoint_key AND y.key >= k.key - ` + keyHour + ` AND y.flags & 2 = 0
	ORDER BY y.flags & 1, y.key DESC LIMIT 1)`
