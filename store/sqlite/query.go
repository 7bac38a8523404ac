package sqlite

import (
	"encoding/json"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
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

func (q *query) where() string {
	if q.conds == "" {
		return ""
	}
	return " WHERE " + q.conds
}

func (q *query) with(more ...any) []any { return append(q.args[:len(q.args):len(q.args)], more...) }

// among asks for rows at endpoints that a viewer sees. The endpoints are found once.
func (q *query) among(v surehook.Viewer, key string) {
	if sql, args := admin.VisibleKeys(v); sql != "" {
		q.add(key+` IN (`+dialect.Replace(sql)+`)`, args...)
	}
}

// int64s runs a query for a column of numbers.
func (c *conn) int64s(sql string, args ...any) ([]int64, error) {
	var out []int64
	err := c.each(sql, args, func(st *sqlite3.Stmt) error {
		out = append(out, st.ColumnInt64(0))
		return nil
	})
	return out, err
}

// jsonKeys formats keys for json_each.
func jsonKeys(keys []int64) string {
	b, _ := json.Marshal(append([]int64{}, keys...)) // numbers always marshal
	return string(b)
}
