package sqlite

import (
	"math/bits"
	"strings"

	"github.com/surehook/surehook/internal/core/storage"
)

// bulkInsert holds one INSERT statement for each of 1, 2, 4, ... 32 rows. Within
// a statement, SQLite opens the table and its indexes once and appends ascending
// keys without searching from the root.
//
// Events gain nothing from it: the function call in the events_odd index makes
// SQLite copy every page that a multi-row statement changes.
type bulkInsert [6]string

// newBulkInsert uses OR FAIL, which saves the statement journal. After an error,
// the caller must roll back the transaction or savepoint.
func newBulkInsert(table, values string) *bulkInsert {
	var b bulkInsert
	for i := range b {
		b[i] = "INSERT OR FAIL INTO " + table + " VALUES " + values + strings.Repeat(","+values, 1<<i-1) + " ON CONFLICT DO NOTHING"
	}
	return &b
}

// run inserts count rows, skips those that exist and returns the number
// inserted. bindRow binds the i-th row, numbering its parameters from 1.
func (b *bulkInsert) run(c *conn, count int, bindRow func(h *hot, i int)) (inserted int64, err error) {
	for done := 0; done < count; {
		size := min(bits.Len(uint(count-done)), len(b)) - 1
		h, err := c.hot(b[size])
		if err != nil {
			return 0, err
		}
		rows := 1 << size
		for i := range rows {
			h.offset = i * (len(h.bound) - 1) / rows
			bindRow(h, done+i)
		}
		n, err := h.run()
		if err != nil {
			return 0, err
		}
		inserted, done = inserted+n, done+rows
	}
	return inserted, nil
}

// pendingRow is a delivery that the open transaction has yet to insert. Staging
// these rows lets concurrent Append calls share INSERT statements.
type pendingRow struct {
	storage.Delivery
	order, sequence int64 // 0 unless the endpoint is ordered
	parked          bool
}

// insertStaged inserts the staged rows. It must run before any other statement
// that uses the pending table, and before a savepoint begins or ends.
func (s *Store) insertStaged(c *conn) error {
	defer c.discardStaged()
	_, err := pendingInsert.run(c, len(c.staged), func(h *hot, i int) { s.bindPending(h, &c.staged[i]) })
	return err
}

func (c *conn) discardStaged() { c.staged = c.staged[:0] }

// isStaged reports whether a sequence has a staged row.
func (c *conn) isStaged(endpoint, order int64) bool {
	for i := range c.staged {
		if r := &c.staged[i]; r.EndpointKey == endpoint && r.order == order {
			return true
		}
	}
	return false
}
