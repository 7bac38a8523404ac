package outbox_test

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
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

func TestEachCommittedOrderHasOneEventThroughKills(t *testing.T) {
	if os.Getenv(killURLEnv) != "" {
		killRunApplication(t)
		return
	}
	testkit.Slow(t)
	t.Parallel()
	for _, kind := range outboxtest.Kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			for i := range *killSeeds {
				seed := *killFirstSeed + i
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { newKillScenario(t, kind, seed).run() })
			}
		})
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
	db          *outboxtest.Database
	server      killServer // nil on SQLite, where the application's process is the database
	application *killApplication
	node        *nodetest.Node
	receiver    *killReceiver
}

func newKillScenario(t *testing.T, kind string, seed uint64) *killScenario {
	s := &killScenario{t: t, random: rand.New(rand.NewPCG(seed, 0))}
	switch kind {
	case outboxtest.Postgres:
		server := killStartPostgres(t)
		s.server = server
		s.db = outboxtest.OnPostgres(t, server.DSN("postgres"))
	case outboxtest.MySQL:
		// Without a binary log, InnoDB shows a commit just before it is durable, so a kill
		// could roll back an order that Surehook has read. MySQL has that log by default.
		server := mysqlserver.New(t, "--log-bin=binlog")
		s.server = server
		s.db = outboxtest.OnMySQL(t, server)
	default:
		s.db = outboxtest.New(t, kind)
	}
	killCreateTables(s.db)
	s.node, s.receiver = killStartNode(t, s.db.URL)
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

// run applies each fault in the seed's order, and compares the orders table with the deliveries.
func (s *killScenario) run() {
	faults := slices.Repeat([]func(){
		s.killNode, s.killNodeBeforeItStores, s.killNodeBeforeItDeletes, s.killApplication, s.killDatabase, s.killBothSides,
	}, testkit.Size(1, 3))
	s.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	s.application.start(s.random.Uint64())
	for _, fault := range faults {
		s.awaitDeliveries()
		fault()
	}
	s.awaitDeliveries()
	s.application.kill()
	s.db.Exec("UPDATE owners SET orders = orders + 1") // waits for a commit that is still in progress
	committed := s.committedOrders()
	killCompare(s.t, committed, s.receiver.awaitAll(s.t, s.node, s.db))
	if conflict := killConflict.FindString(s.application.errors.String()); conflict != "" {
		s.t.Errorf("a transaction of the application failed with %q, want no conflict", conflict)
	}
	s.t.Logf("%d orders were committed", len(committed))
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
		lock, events = killLockRows(s.t, s.db)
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
	query := "SELECT event FROM surehook_outbox"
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
