package outbox_test

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

var (
	killFirstSeed = flag.Uint64("first-seed", 0, "the first seed of the test that kills both sides")
	killSeeds     = flag.Uint64("seeds", testkit.Size[uint64](1, 5), "the number of seeds for that test")
)

// killAimTime bounds the wait for the best moment for a kill. Any moment is a valid one.
const killAimTime = 2 * time.Second

// killWaitingOrder selects the waiting rows, without an enormous row that SQLite leaves unmarked.
const killWaitingOrder = "error IS NULL AND octet_length(event) < 1000"

func TestEachCommittedOrderHasOneEventThroughKills(t *testing.T) {
	if os.Getenv(killURLEnv) != "" {
		killRunApplication(t)
		return
	}
	testkit.Slow(t)
	// The scenarios keep all cores busy, so they do not run in parallel with the other tests,
	// whose servers would miss their own time limits.
	for _, kind := range outboxtest.Kinds {
		for _, store := range []string{sqlite, postgres} {
			t.Run(fmt.Sprint(kind, " with a ", store, " store"), func(t *testing.T) {
				t.Parallel()
				for i := range *killSeeds {
					seed := *killFirstSeed + i
					t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { newKillScenario(t, kind, store, seed).run() })
				}
			})
		}
	}
}

// killServer is a database server that can crash.
type killServer interface {
	Kill() error
	Restart(context.Context) error
}

// killScenario is an application that places orders, its database, and Surehook.
type killScenario struct {
	t           *testing.T
	random      *rand.Rand
	db          *table
	server      killServer // nil on SQLite, where the application's process is the database
	network     *proxy     // between Surehook and the server
	url         string     // of the database, for Surehook
	storeDSN    string     // empty if Surehook's store is on SQLite
	application *killApplication
	node        *nodetest.Node
	receiver    *killReceiver

	enormousRows int // they stay in the table
}

func newKillScenario(t *testing.T, kind, store string, seed uint64) *killScenario {
	s := &killScenario{t: t, random: rand.New(rand.NewPCG(seed, 0))}
	switch kind {
	case postgres:
		s.usePostgres(killStartPostgres(t))
	case mysql:
		server := killStartMySQL(t)
		s.useMySQL(server, server.Database(t))
	default:
		s.db = &table{Database: outboxtest.New(t, kind), t: t}
	}
	killCreateTables(s.db.Database)
	s.url = s.db.URL
	if s.server != nil {
		// An administrator could still write to a server that has become read-only.
		reader := strings.TrimSuffix(s.db.readerURL(readerPrivileges...), killAlwaysWritable)
		s.network = newProxy(t, reader)
		s.url = s.network.url
	}
	if store == postgres {
		s.storeDSN = enginetest.Database(t)
	}
	s.node, s.receiver = killStartNode(t, s.url, s.storeDSN)
	s.application = &killApplication{t: t, url: s.db.URL}
	t.Cleanup(func() {
		s.application.kill()
		if t.Failed() {
			t.Logf("the application's errors:\n%.2000s", s.application.errors.String())
		}
	})
	return s
}

func killStartPostgres(t *testing.T) *pgserver.Server {
	t.Helper()
	testkit.NeedsPostgres(t)
	server, err := pgserver.Start(t.Context(), pgserver.Config{})
	check(t, err)
	t.Cleanup(func() { check(t, server.Close()) })
	return server
}

func killStartMySQL(t *testing.T) *mysqlserver.Server {
	t.Helper()
	// Without a binary log, InnoDB shows a commit just before it is durable, so a kill
	// could roll back an order that Surehook has read. MySQL has that log by default.
	return mysqlserver.New(t, "--log-bin=binlog")
}

func (s *killScenario) usePostgres(server *pgserver.Server) {
	s.server = server
	s.db = &table{Database: outboxtest.OnPostgres(s.t, server.DSN("postgres")+killAlwaysWritable), t: s.t}
}

func (s *killScenario) useMySQL(server *mysqlserver.Server, database string) {
	s.server = server
	s.db = &table{Database: outboxtest.Connect(s.t, server.URL(database)), t: s.t}
}

// faults returns the faults that apply to the scenario's database and store.
func (s *killScenario) faults() []func() {
	kills := []func(){s.killNode, s.killNodeBeforeItDeletes, s.killApplication, s.killDatabase, s.killBothSides}
	faults := []func(){s.insertEnormousRow}
	if s.storeDSN == "" {
		kills = slices.Repeat(append(kills, s.killNodeBeforeItStores), testkit.Size(1, 3))
	} else {
		faults = append(faults, s.lockOwner)
		if !testkit.Full() {
			return faults // on this store, each kill of the node costs the ten seconds of its lease
		}
	}
	if s.server != nil || runtime.GOOS == "linux" { // a SQLite file has markers only on Linux
		faults = append(faults, s.startSecondReader)
	}
	if s.server != nil {
		faults = append(faults, s.moveDatabase)
	}
	return append(faults, kills...)
}

// run applies each fault in the seed's order, and compares the orders table with the deliveries.
func (s *killScenario) run() {
	faults := s.faults()
	s.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	s.application.start(s.random.Uint64())
	for _, fault := range faults {
		s.awaitDeliveries()
		fault()
	}
	s.awaitDeliveries()
	s.stopApplication()
	committed := s.committedOrders()
	killCompare(s.t, committed, s.receiver.awaitAll(s.t, s.node, s.db.Database))
	s.awaitEnormousRowsRefused()
	if strings.Contains(s.node.Log.String(), "second_reader") {
		s.t.Error("the node reported a second reader, want none, because no other installation took a row")
	}
	if conflict := killConflict.FindString(s.application.errors.String()); conflict != "" {
		s.t.Errorf("a transaction of the application failed with %q, want no conflict", conflict)
	}
	s.t.Logf("%d orders were committed", len(committed))
}

// stopApplication returns when no further order can commit.
func (s *killScenario) stopApplication() {
	s.application.kill()
	s.db.Exec("UPDATE owners SET orders = orders + 0") // waits for a commit that is still in progress
}

// awaitDeliveries waits until orders flow from the application to the receiver.
func (s *killScenario) awaitDeliveries() {
	want := s.countOrders() + 30 + s.random.IntN(60)
	testkit.WaitFor(s.t, patience, fmt.Sprint(want, " events to arrive"), func() bool { return len(s.receiver.received()) >= want })
}

// awaitOrders waits until the application has committed further orders.
func (s *killScenario) awaitOrders() {
	want := s.countOrders() + 20 + s.random.IntN(40)
	testkit.WaitFor(s.t, patience, fmt.Sprint(want, " orders to commit"), func() bool { return s.countOrders() >= want })
}

func (s *killScenario) countOrders() int { return s.db.Int("SELECT count(*) FROM orders") }

func (s *killScenario) committedOrders() (orders []killOrder) {
	rows, err := s.db.DB.QueryContext(s.t.Context(), "SELECT id, owner, serial_number FROM orders")
	check(s.t, err)
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var order killOrder
		check(s.t, rows.Scan(&order.ID, &order.Owner, &order.Serial))
		orders = append(orders, order)
	}
	check(s.t, rows.Err())
	return orders
}

// killNode leaves a backlog for the restarted node.
func (s *killScenario) killNode() {
	s.node.Kill()
	s.awaitOrders()
	s.node.Start()
}

// killNodeBeforeItStores holds the store's write lock, so that the node dies with rows that
// it has read but not stored.
func (s *killScenario) killNodeBeforeItStores() {
	store := outboxtest.OnSQLite(s.t, filepath.Join(s.node.Data, app.StoreFile))
	lock, err := store.DB.BeginTx(s.t.Context(), nil)
	check(s.t, err)
	s.awaitOrders()
	s.node.Kill()
	check(s.t, lock.Rollback())
	check(s.t, store.DB.Close())
	s.node.Start()
}

// killNodeBeforeItDeletes locks the waiting rows, so that the node dies with rows that it has
// stored but not deleted.
func (s *killScenario) killNodeBeforeItDeletes() {
	var lock *sql.Tx
	var events []string
	testkit.WaitFor(s.t, patience, "a row to wait in the outbox", func() bool {
		lock, events = killLockRows(s.t, s.db.Database)
		if len(events) == 0 {
			check(s.t, lock.Rollback())
		}
		return len(events) > 0
	})
	testkit.Eventually(killAimTime, func() bool {
		return slices.ContainsFunc(s.receiver.received(), func(o killOrder) bool { return slices.Contains(events, o.event()) })
	})
	s.node.Kill()
	s.node.Launch()
	if s.server != nil {
		// The server would still finish the dead node's DELETE, so let the new node read first.
		s.node.WaitStarted()
		s.awaitOrders()
	}
	check(s.t, lock.Rollback())
	s.node.WaitStarted()
}

// killLockRows returns the events of waiting rows, which nobody can delete until the transaction ends.
func killLockRows(t *testing.T, db *outboxtest.Database) (lock *sql.Tx, events []string) {
	t.Helper()
	query := "SELECT event FROM surehook_outbox WHERE " + killWaitingOrder
	var options sql.TxOptions // SQLite's BEGIN IMMEDIATE locks the whole file
	if db.Kind != outboxtest.SQLite {
		query += " FOR UPDATE SKIP LOCKED"
		options.Isolation = sql.LevelReadCommitted
	}
	lock, err := db.DB.BeginTx(t.Context(), &options)
	check(t, err)
	rows, err := lock.QueryContext(t.Context(), query)
	check(t, err)
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var event string
		check(t, rows.Scan(&event))
		events = append(events, event)
	}
	check(t, rows.Err())
	return lock, events
}

func (s *killScenario) killApplication() {
	s.application.kill()
	s.application.start(s.random.Uint64())
}

func (s *killScenario) killDatabase() {
	if s.server == nil {
		s.killApplication()
		return
	}
	s.db.DB.SetMaxIdleConns(0) // the test's own connections would break too
	check(s.t, s.server.Kill())
	check(s.t, s.server.Restart(s.t.Context()))
	s.db.DB.SetMaxIdleConns(1)
}

// killBothSides restarts the node while the database is killed and recovers.
func (s *killScenario) killBothSides() {
	s.node.Kill()
	s.node.Launch()
	s.killDatabase()
	s.node.WaitStarted()
}
