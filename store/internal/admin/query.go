package admin

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// Query collects the conditions of a listing and the values of its parameters.
type Query struct {
	Args  []any
	Conds string // joined with AND
}

// Arg adds a value and returns its placeholder.
func (q *Query) Arg(v any) string {
	q.Args = append(q.Args, v)
	return "$" + strconv.Itoa(len(q.Args))
}

// Add adds a condition in which each ? stands for the next value.
func (q *Query) Add(cond string, args ...any) {
	for _, a := range args {
		cond = strings.Replace(cond, "?", q.Arg(a), 1)
	}
	if q.Conds != "" {
		q.Conds += " AND "
	}
	q.Conds += cond
}

// filter adds a condition on value, unless value is empty.
func (q *Query) filter(cond, value string) {
	if value != "" {
		q.Add(strings.ReplaceAll(cond, "?", q.Arg(value)))
	}
}

// Before selects rows below a cursor, or all rows if it is 0.
func (q *Query) Before(column string, cursor int64) {
	if cursor > 0 {
		q.Add(column+` < ?`, cursor)
	}
}

// InRange selects rows whose column is in a range of keys.
func (q *Query) InRange(column string, keys KeyRange) {
	q.Add(column+` >= ? AND `+column+` < ?`, keys.Low, keys.High)
}

// Within selects rows with since ≤ column < until. A zero time is no bound.
func (q *Query) Within(column string, since, until time.Time) {
	if !since.IsZero() {
		q.Add(column+` >= ?`, row.CeilMillis(since))
	}
	if !until.IsZero() {
		q.Add(column+` < ?`, row.CeilMillis(until))
	}
}

// anyOf selects rows whose column is one of some keys.
func (q *Query) anyOf(column string, keys []int64) { q.Add(column+` = ANY(?::bigint[])`, keys) }

// unindexed precedes a column that SQLite must not use to choose an index. PostgreSQL
// takes it for a comment.
const unindexed = `/*unindexed*/`

// Clone returns a copy to which conditions can be added.
func (q *Query) Clone() Query { return Query{Args: slices.Clone(q.Args), Conds: q.Conds} }

// Where returns the WHERE clause, if there are conditions.
func (q *Query) Where() string {
	if q.Conds == "" {
		return ""
	}
	return " WHERE " + q.Conds
}

// Limit returns the LIMIT clause of a page.
func (q *Query) Limit(p surehook.Page) string { return " LIMIT " + q.Arg(row.PageSize(p)) }

// VisibleTo selects rows whose key column refers to an endpoint that v may see, or could before it was deleted.
func (q *Query) VisibleTo(v surehook.Viewer, key string) {
	own := `EXISTS (SELECT 1 FROM surehook.endpoints w WHERE w.key = ` + key + ` AND `
	switch {
	case v.Tenant != "":
		q.Add(own+`w.tenant = ?)`, v.Tenant)
	case v.Partner != "":
		q.Add(own+`(w.partner = ? OR w.tenant <> '' AND EXISTS (SELECT 1 FROM surehook.tenants t WHERE t.id = w.tenant AND t.partner = ?)))`, v.Partner, v.Partner)
	}
}
