package sqlite

import (
	"testing"

	"github.com/ncruces/go-sqlite3"
)

func TestAPanicInAReadLeavesItsConnectionUsable(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	read := func() (err error) {
		defer func() { _ = recover() }()
		return s.read(t.Context(), func(c *conn) error {
			return c.each(`SELECT name FROM counters WHERE name <> ?`, []any{""}, func(*sqlite3.Stmt) error { panic("a damaged row") })
		})
	}
	for range 2 * cap(s.reads) {
		if err := read(); err != nil {
			t.Fatalf("got %v, want each read to reach its first row", err)
		}
	}
}
