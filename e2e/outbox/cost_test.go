package outbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// TestPostgresCosts runs its subtests in order, because the first measures the whole server.
// TestMySQLServerSettings has the same checks for MySQL.
func TestPostgresCosts(t *testing.T) {
	t.Parallel()
	server, admin := startPostgres(t)
	for i, step := range []struct {
		name string
		test func(t *testing.T, db *table)
	}{
		{"idle", testIdleReaderDoesNotWrite},
		{"refused rows", testPollsSkipRefusedRows},
		{"analyzed while empty", testBacklogAfterEmptyAnalysis},
	} {
		name := fmt.Sprintf("costs%d", i)
		admin.Exec("CREATE DATABASE " + name)
		t.Run(step.name, func(t *testing.T) { step.test(t, newTable(t, outboxtest.OnPostgres(t, server.DSN(name)))) })
	}
}

// rowsRead returns a counter of the rows that the database has visited. Surehook must be stopped.
func (db *table) rowsRead() int {
	db.t.Helper()
	if db.Kind == mysql {
		total := 0
		for _, counter := range []string{"Handler_read_key", "Handler_read_next", "Handler_read_prev", "Handler_read_rnd_next"} {
			total += db.mysqlStatus(counter)
		}
		return total
	}
	// A PostgreSQL process publishes its counts when it exits.
	db.DB.SetMaxIdleConns(0)
	testkit.WaitFor(db.t, patience, "all other connections should close", func() bool {
		return db.Int("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()") == 1
	})
	return db.Int("SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'surehook_outbox'") +
		db.Int("SELECT sum(idx_tup_read - idx_tup_fetch) FROM pg_stat_user_indexes WHERE relname = 'surehook_outbox'")
}

func (db *table) mysqlStatus(name string) int {
	db.t.Helper()
	var value int
	check(db.t, db.DB.QueryRow("SHOW GLOBAL STATUS LIKE '"+name+"'").Scan(&name, &value))
	return value
}

// measurementsSince bounds how often a source has counted its table's rows. A slow machine
// only raises the allowance.
func measurementsSince(start time.Time) int {
	const interval = 4 * time.Second // a little less than the real one
	return 1 + int(time.Since(start)/interval)
}

func testPollsSkipRefusedRows(t *testing.T, db *table) {
	const refused, polls = 5000, 40
	db.insertMany(refused, "event, error", "'', 'refused earlier'")
	before := db.rowsRead()
	start := time.Now()
	s := newServer(t, db.URL).start()
	for i := 1; i <= polls; i++ {
		db.Insert(event("single"))
		s.store.awaitCount(t, "single", i)
	}
	s.stop()
	limit := refused * (1 + 2*measurementsSince(start))
	if got := db.rowsRead() - before; got > limit {
		t.Errorf("%d polls behind %d refused rows visited %d rows, want at most %d", polls, refused, got, limit)
	}
}

// Without current statistics, PostgreSQL would sort the whole backlog for each batch, and
// visit each row 20 times on average.
func testBacklogAfterEmptyAnalysis(t *testing.T, db *table) {
	const backlog = 40_000
	db.Exec("VACUUM ANALYZE surehook_outbox")
	s := newServer(t, db.URL)
	s.fields = `transform: 'body == 0 ? null : {"type": "marker", "data": body}'` // skipping is cheaper than storing
	start := time.Now()
	s.start()
	const warmUp = 8 // PostgreSQL may keep a statement's plan after five executions
	for i := 1; i <= warmUp; i++ {
		db.Insert("1")
		s.store.awaitCount(t, "marker", i)
	}
	db.insertMany(backlog, "event", "'0'")
	db.Insert("1")
	s.store.awaitCount(t, "marker", warmUp+1)
	s.stop()
	limit := backlog * (8 + 2*measurementsSince(start))
	if got := db.rowsRead(); got > limit {
		t.Errorf("draining %d rows visited %d rows, want at most %d", backlog, got, limit)
	}
}

// writeCounter changes with every write on the server.
func (db *table) writeCounter() string {
	db.t.Helper()
	if db.Kind == postgres {
		return "transaction " + db.texts("SELECT pg_snapshot_xmax(pg_current_snapshot())::text")[0]
	}
	return fmt.Sprintf("%d deletes and %d updates", db.mysqlStatus("Com_delete")+db.mysqlStatus("Com_delete_multi"),
		db.mysqlStatus("Com_update")+db.mysqlStatus("Com_update_multi"))
}

func testIdleReaderDoesNotWrite(t *testing.T, db *table) {
	db.Exec("INSERT INTO surehook_outbox (event, error) VALUES ('', 'refused earlier')")
	network := newProxy(t, db.URL)
	s := newServer(t, network.url).start()
	s.await("refused_rows", 1)
	before := db.writeCounter()
	requests := network.requests.Load()
	if !eventually(func() bool { return network.requests.Load() >= requests+10 }) {
		t.Fatal("the source should keep polling")
	}
	if after := db.writeCounter(); after != before {
		t.Errorf("the server is at %s after idle polls, want it to remain at %s", after, before)
	}
}
