package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/store/internal/row"
)

// SearchAttempts implements attemptlog.Searcher.
func (s *Store) SearchAttempts(ctx context.Context, f attemptlog.Filter, p surehook.Page, scanLimit int) (rows []surehook.Attempt, resume int64, err error) {
	keyRange := func() (q query) {
		q.Before(`a.key`, p.Cursor)
		q.keysWithin(`a.key`, f.Since, f.Until)
		return q
	}
	if f.Event == 0 {
		q := keyRange()
		q.Add(`a.endpoint_key = ?`, f.Endpoint)
		sql := `SELECT coalesce((SELECT a.key FROM surehook.attempts a` + q.Where() + ` ORDER BY a.key DESC LIMIT 1 OFFSET ` + q.Arg(scanLimit-1) + `), 0)`
		if resume, err = find(ctx, s, "attempt", pgx.RowTo[int64], sql, q.Args...); err != nil {
			return nil, 0, err
		}
	}
	q := keyRange()
	q.Add(`a.key >= ?`, max(resume, f.Event-hourOfKeys))
	q.within(`a.created_at`, f.Since, f.Until)
	row.AttemptConditions(f, q.Add)
	sql := `SELECT ` + attemptColumns + ` FROM surehook.attempts a` + names(`a`) + q.Where() + ` ORDER BY a.key DESC` + q.Limit(p)
	rows, err = list(ctx, s, scanAttempt, sql, q.Args...)
	return rows, resume, err
}
