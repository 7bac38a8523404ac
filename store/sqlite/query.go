package sqlite

import (
	"encoding/json"

	"github.com/ncruces/go-sqlite3"
)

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
