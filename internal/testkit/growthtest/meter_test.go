package growthtest

import (
	"database/sql"
	"sync/atomic"
	"testing"

	"github.com/ncruces/go-sqlite3"
)

// cost is what a database has done. work is buffers on PostgreSQL, and steps of the
// virtual machine on SQLite.
type cost struct{ statements, work int64 }

var sqliteStatements, sqliteSteps atomic.Int64

func init() {
	sqlite3.AutoExtension(func(c *sqlite3.Conn) error {
		return c.Trace(sqlite3.TRACE_PROFILE, func(_ sqlite3.TraceEvent, statement, _ any) error {
			sqliteStatements.Add(1)
			if s, ok := statement.(*sqlite3.Stmt); ok {
				sqliteSteps.Add(int64(s.Status(sqlite3.STMTSTATUS_VM_STEP, true)))
			}
			return nil
		})
	})
}

func sqliteCost() cost { return cost{sqliteStatements.Load(), sqliteSteps.Load()} }

func postgresCost(t *testing.T, db *sql.DB) (c cost) {
	err := db.QueryRowContext(t.Context(), `SELECT coalesce(sum(calls), 0)::bigint, coalesce(sum(shared_blks_hit + shared_blks_read), 0)::bigint
		FROM public.pg_stat_statements(false)`).Scan(&c.statements, &c.work)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
