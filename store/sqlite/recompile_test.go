package sqlite

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
)

// SQLite compiles a statement for each run if its plan may depend on a bound value,
// which costs more than storing an event.
func TestAppendsCompileEachStatementOnce(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open(t.Context(), filepath.Join(t.TempDir(), "surehook.db"), Options{})
	check(err)
	defer func() { check(s.Close()) }()
	check(s.write(1, func(c *conn) error {
		return s.putOutbox(c, &surehook.Event{ID: "first", Type: "a", Owner: "queued", Data: []byte(`1`)})
	}))
	const rounds = 5
	for round := range rounds {
		for _, e := range []surehook.Event{
			{ID: "plain"}, {ID: "plain"}, {ID: "plain", Tenant: "acme"},
			{ID: "owner", Owner: "ann"}, {ID: "identity", Identity: "bob"}, {ID: "queued", Owner: "queued"},
			{ID: "message", Tenant: "acme", Message: &surehook.Message{UID: fmt.Sprint("uid", round)}},
		} {
			e.ID = fmt.Sprint(e.ID, round)
			e.Type = "a"
			e.Data = []byte(`1`)
			out, err := s.Append(t.Context(), 0, []surehook.Append{{Event: &e, Targets: []surehook.Target{{EndpointKey: 1, Ordered: true}}}})
			check(err)
			check(out[0].Err)
		}
	}
	check(s.write(1, func(c *conn) error {
		for sql, statement := range c.stmts {
			if n := statement.Status(sqlite3.STMTSTATUS_REPREPARE, false); n >= rounds-1 {
				t.Errorf("compiled %d more times, want only once: %s", n, sql)
			}
		}
		return nil
	}))
}
