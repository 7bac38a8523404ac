package outbox_test

import (
	"database/sql"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// killEnormousSize is more than Surehook marks on SQLite, and less than MariaDB's largest packet.
const killEnormousSize = 9 * mib

// killAlwaysWritable ends the application's PostgreSQL URL. Like MariaDB's administrator, the
// application can then leave rows on a server that is already read-only for Surehook.
const killAlwaysWritable = "&default_transaction_read_only=off"

// awaitStatus waits until the source's entry in a node's GET /v1/sources satisfies a condition.
func (s *killScenario) awaitStatus(n *nodetest.Node, want string, satisfied func(status gjson.Result) bool) {
	s.t.Helper()
	var status gjson.Result
	if !eventually(func() bool {
		status = n.Call(http.MethodGet, "/v1/sources", "").Get("items.0")
		return satisfied(status)
	}) {
		s.t.Fatalf("the source's status is %s, want %s", status.Raw, want)
	}
}

// awaitCause waits until the source has a state, and a field of its status contains a text.
func (s *killScenario) awaitCause(n *nodetest.Node, state, field, text string) {
	s.t.Helper()
	s.awaitStatus(n, fmt.Sprintf("the state %s, and %q in %s", state, text, field), func(status gjson.Result) bool {
		return status.Get("state").Str == state && strings.Contains(status.Get(field).Str, text)
	})
}

// insertEnormousRow leaves the row in the table, so that the later faults meet it too.
func (s *killScenario) insertEnormousRow() {
	s.db.Exec("INSERT INTO surehook_outbox (event) VALUES (" + s.db.largeEvent("x", killEnormousSize) + ")")
	s.enormousRows++
	if s.random.IntN(2) == 0 { // otherwise the node probably dies before it refuses the row
		s.awaitEnormousRowsRefused()
	}
	s.killNode()
	s.awaitDeliveries()
	s.awaitEnormousRowsRefused()
}

func (s *killScenario) awaitEnormousRowsRefused() {
	s.t.Helper()
	s.awaitStatus(s.node, fmt.Sprint(s.enormousRows, " refused rows"), func(status gjson.Result) bool {
		return status.Get("refused_rows").Int() == int64(s.enormousRows)
	})
	if s.db.Kind == sqlite {
		s.awaitCause(s.node, "running", "warning", "too large to mark")
	}
	name := s.node.Call(http.MethodGet, "/v1/sources", "").Get("items.0.name").Str
	refusals := s.node.Call(http.MethodGet, "/v1/sources/"+name+"/refusals", "").Get("items").Array()
	if len(refusals) != s.enormousRows {
		s.t.Fatalf("%d rows are listed as refused, want the %d enormous ones", len(refusals), s.enormousRows)
	}
	for _, refusal := range refusals {
		if reason := refusal.Get("reason").Str; !strings.Contains(reason, "max-event-bytes") {
			s.t.Errorf("an enormous row was refused with %q, want a reason that names max-event-bytes", reason)
		}
	}
}

// lockOwner holds an owner's row in the store, and kills the node while that owner's rows are deferred.
func (s *killScenario) lockOwner() {
	const cause = "has locked an event's owner"
	received := s.receiver.received() // only an owner with an event has a row to lock
	owner := received[s.random.IntN(len(received))].Owner
	lock := lockOwners(s.t, s.storeDSN, fmt.Sprintf("owner = 'owner-%d'", owner))
	s.awaitCause(s.node, "running", "warning", cause)
	s.awaitDeliveriesExcept(owner)

	s.node.Kill()
	logged := len(s.node.Log.String())
	s.node.Start()
	s.awaitDeliveriesExcept(owner)
	// The status can still have the dead node's warning, but the log cannot.
	testkit.WaitFor(s.t, patience, "the restarted node to name the lock", func() bool {
		return strings.Contains(s.node.Log.String()[logged:], cause)
	})
	s.awaitCause(s.node, "running", "warning", cause)

	lock.commit()
	check(s.t, lock.db.DB.Close()) // an idle session would keep the store from being copied
	s.awaitStatus(s.node, "no warning about the released lock", func(status gjson.Result) bool {
		return !strings.Contains(status.Get("warning").Str, cause)
	})
}

// awaitDeliveriesExcept is awaitDeliveries for the orders of all other owners.
func (s *killScenario) awaitDeliveriesExcept(owner int) {
	want := s.db.Int("SELECT count(*) FROM orders WHERE owner <> ?", owner) + 30 + s.random.IntN(60)
	testkit.WaitFor(s.t, patience, fmt.Sprint(want, " events of other owners to arrive"), func() bool {
		return len(slices.DeleteFunc(s.receiver.received(), func(o killOrder) bool { return o.Owner == owner })) >= want
	})
}

// startSecondReader runs a copy of the store until it yields. The node must not be killed
// meanwhile, because a copy whose original has stopped counts as a restore.
func (s *killScenario) startSecondReader() {
	staging, countEvents := s.copyInstallation()
	// The copy has the endpoint too. If it could deliver, a row that it took would not be missed.
	staging.Env = append(staging.Env, "SUREHOOK_OUTBOX="+s.url, "SUREHOOK_ALLOW_NETWORKS=")
	copied := countEvents()
	staging.Start()
	s.awaitCause(staging, "disconnected", "last_error", "a copy")
	s.awaitDeliveries()
	staging.Kill()
	if got := countEvents(); got != copied {
		s.t.Errorf("the copy has the events of %d orders, want only the %d that were copied", got, copied)
	}
}

// copyInstallation returns a stopped node with a copy of the store, and a function that counts
// the events in that copy. The original reads the table when it returns.
func (s *killScenario) copyInstallation() (staging *nodetest.Node, countEvents func() int) {
	if s.storeDSN == "" {
		staging = nodetest.New(s.t, "")
		check(s.t, os.Mkdir(staging.Data, 0o700))
		copyStore(s.t, s.node.Data, staging.Data)
		store := outboxtest.OnSQLite(s.t, filepath.Join(staging.Data, app.StoreFile))
		store.DB.SetMaxIdleConns(0)
		return staging, func() int { return store.Int("SELECT count(*) FROM events WHERE type = 'order.paid'") }
	}
	name := parseURL(s.t, s.storeDSN).Path[1:]
	s.node.Kill() // a template must have no sessions
	outboxtest.New(s.t, postgres).Exec(fmt.Sprintf("CREATE DATABASE %s_copy TEMPLATE %[1]s", name))
	s.node.Start()
	s.awaitDeliveries()
	dsn := changeURL(s.t, s.storeDSN, func(u *url.URL) { u.Path += "_copy" })
	store := outboxtest.OnPostgres(s.t, dsn)
	return nodetest.New(s.t, dsn), func() int { return store.Int("SELECT count(*) FROM surehook.events WHERE type = 'order.paid'") }
}

// moveDatabase gives the database's address to a new server with the same data. The old server
// stays up, read-only, and keeps the node's connection.
func (s *killScenario) moveDatabase() {
	// An empty table causes no error, so only the reconnection after a minute finds the new server.
	empty := testkit.Full() && s.random.IntN(2) == 0
	s.stopApplication() // MariaDB's switch to read-only can deadlock with open transactions
	if empty {
		s.receiver.awaitAll(s.t, s.node, s.db.Database)
		s.makeReadOnly()
	} else {
		// The node stores rows that it cannot delete, and finds them again on the new server.
		s.makeReadOnly()
		s.application.start(s.random.Uint64())
		s.awaitOrders()
		s.stopApplication()
		s.awaitCause(s.node, "disconnected", "last_error", "primary")
	}
	s.copyDatabase()
	s.network.move(parseURL(s.t, s.db.URL).Host)
	s.application.url = s.db.URL
	s.application.start(s.random.Uint64())
	s.awaitDeliveries()
	s.awaitStatus(s.node, "the state running", func(status gjson.Result) bool { return status.Get("state").Str == "running" })
}

func (s *killScenario) makeReadOnly() {
	if server, ok := s.server.(*pgserver.Server); ok {
		check(s.t, server.SetSettings(s.t.Context(), map[string]string{"default_transaction_read_only": "on"}))
		return
	}
	s.db.Exec("SET GLOBAL read_only = ON")
}

// copyDatabase starts a writable server with the same data, and makes it the scenario's server.
func (s *killScenario) copyDatabase() {
	if old, ok := s.server.(*pgserver.Server); ok {
		moved, err := old.Standby(s.t.Context(), pgserver.Config{Settings: map[string]string{"default_transaction_read_only": "off"}})
		check(s.t, err)
		s.t.Cleanup(func() { check(s.t, moved.Close()) })
		check(s.t, moved.Promote(s.t.Context()))
		s.usePostgres(moved)
		return
	}
	s.restoreMySQL(killStartMySQL(s.t))
}

// restoreMySQL copies the scenario's database to an empty server, as a dump and its restore do.
func (s *killScenario) restoreMySQL(server *mysqlserver.Server) {
	old := s.db
	check(s.t, server.Exec(s.t.Context(), "CREATE DATABASE "+old.Name))
	s.useMySQL(server, old.Name)
	for _, name := range old.texts("SHOW TABLES") {
		var definition string
		check(s.t, old.DB.QueryRowContext(s.t.Context(), "SHOW CREATE TABLE "+name).Scan(new(string), &definition))
		s.db.Exec(definition)
		s.copyRows(old, name)
	}
	s.db.readerURL(readerPrivileges...)
}

func (s *killScenario) copyRows(from *table, name string) {
	rows, err := from.DB.QueryContext(s.t.Context(), "SELECT * FROM "+name)
	check(s.t, err)
	defer func() { _ = rows.Close() }()
	columns, err := rows.Columns()
	check(s.t, err)
	values := make([]any, len(columns))
	for i := range values {
		values[i] = new(sql.NullString)
	}
	tx := s.db.begin(sql.LevelDefault)
	for rows.Next() {
		check(s.t, rows.Scan(values...))
		tx.exec("INSERT INTO "+name+" VALUES (?"+strings.Repeat(", ?", len(values)-1)+")", values...)
	}
	check(s.t, rows.Err())
	tx.commit()
}
