package sqlite

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/store/internal/row"
)

// SearchAttempts implements attemptlog.Searcher.
func (s *Store) SearchAttempts(ctx context.Context, f attemptlog.Filter, p surehook.Page, scanLimit int) (rows []surehook.Attempt, resume int64, err error) {
	var q query
	row.AttemptConditions(f, q.add)
	q.within(`a.created_at`, f.Since, f.Until)
	if f.Event != 0 {
		rows, err = s.attempts(ctx, &q, `+a.key`, p)
		return rows, 0, err
	}
	var low, high int64
	err = s.read(ctx, func(c *conn) (err error) {
		if low, high, err = attemptRange(c, f.Endpoint, f.Since, cmp.Or(f.Until, time.UnixMilli(1<<50))); err != nil {
			return err
		}
		high = min(high, cmp.Or(p.Cursor, high))
		resume, err = c.int64(`SELECT key FROM attempts INDEXED BY attempts_endpoint WHERE endpoint_key = ? AND key >= ? AND key < ?
			ORDER BY key DESC LIMIT 1 OFFSET ?`, f.Endpoint, low, high, scanLimit-1)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	q.add(`a.key >= ? AND a.key < ?`, max(low, resume), high)
	rows, err = s.attempts(ctx, &q, `a.key`, surehook.Page{Limit: p.Limit})
	return rows, resume, err
}
