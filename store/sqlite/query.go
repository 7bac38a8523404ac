package sqlite

import (
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// query gathers the conditions of a listing.
type query struct {
	conds string
	args  []any
}

func (q *query) add(cond string, args ...any) {
	if q.conds != "" {
		q.conds += " AND "
	}
	q.conds += cond
	q.args = append(q.args, args...)
}

// before asks for rows below a cursor; 0 is the top.
func (q *query) before(column string, cursor int64) {
	if cursor > 0 {
		q.add(column+` < ?`, cursor)
	}
}

// within asks for since ≤ column < until; a zero time is no bound.
func (q *query) within(column string, since, until time.Time) {
	if !since.IsZero() {
		q.add(column+` >= ?`, row.CeilMillis(since))
	}
	if !until.IsZero() {
		q.add(column+` < ?`, row.CeilMillis(until))
	}
}

func (q *query) where() string {
	if q.conds == "" {
		return ""
	}
	return " WHERE " + q.conds
}

func (q *query) with(more ...any) []any { return append(q.args[:len(q.args):len(q.args)], more...) }

// sees asks for rows at endpoints that a viewer sees.
func (q *query) sees(v surehook.Viewer, key string) {
	if cond, args := seenBy(v, key); cond != "" {
		q.add(strings.TrimPrefix(cond, and), args...)
	}
}

const and = ` AND `

// among is the same where many rows are looked through: the endpoints are found once.
func (q *query) among(v surehook.Viewer, key string) {
	if cond, args := seenBy(v, `k.key`); cond != "" {
		q.add(key+` IN (SELECT k.key FROM endpoints k WHERE `+strings.TrimPrefix(cond, and)+`)`, args...)
	}
}

// seenBy is admin.AndVisibleTo in SQLite's dialect.
func seenBy(v surehook.Viewer, key string) (cond string, args []any) {
	cond, args = admin.AndVisibleTo(v, key)
	return dialect.Replace(cond), args
}
