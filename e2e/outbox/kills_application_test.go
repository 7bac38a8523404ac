package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// These variables make a copy of the test binary run the application.
const (
	killURLEnv  = "SUREHOOK_TEST_SHOP_URL"
	killSeedEnv = "SUREHOOK_TEST_SHOP_SEED"
)

const (
	killWorkers = 6
	killOwners  = 12
)

// killConflict matches each database's errors for a conflict with another transaction.
var killConflict = regexp.MustCompile(`(?i).*(deadlock|lock wait|is locked|could not serialize).*`)

// killOrder is a row of the orders table, and the data of its event.
type killOrder struct {
	ID     string `json:"id"`
	Owner  int    `json:"owner"`
	Serial int    `json:"serial"` // among its owner's committed orders, from 1
}

func (o killOrder) event() string {
	return fmt.Sprintf(`{"type":"order.paid","owner":"owner-%d","data":{"id":%q,"owner":%d,"serial":%d}}`, o.Owner, o.ID, o.Owner, o.Serial)
}

func killCreateTables(db *outboxtest.Database) {
	db.CreateTable()
	db.Exec("CREATE TABLE owners (id int PRIMARY KEY, orders int NOT NULL)")
	db.Exec("CREATE TABLE orders (id varchar(64) PRIMARY KEY, owner int NOT NULL, serial_number int NOT NULL)")
	for owner := range killOwners {
		db.Exec("INSERT INTO owners VALUES (?, 0)", owner)
	}
}

// killApplication is a process that places orders until it is killed.
type killApplication struct {
	t      *testing.T
	url    string
	cmd    *exec.Cmd
	errors testkit.Buffer
}

// start needs a new seed each time, because the orders' IDs contain it.
func (a *killApplication) start(seed uint64) {
	test, _, _ := strings.Cut(a.t.Name(), "/")
	binary, err := os.Executable()
	check(a.t, err)
	cmd := exec.CommandContext(a.t.Context(), binary, "-test.run=^"+test+"$")
	cmd.Env = append(os.Environ(), killURLEnv+"="+a.url, fmt.Sprint(killSeedEnv, "=", seed))
	cmd.Stdout = &a.errors
	cmd.Stderr = &a.errors
	_, err = cmd.StdinPipe() // its end stops the application if this process dies
	check(a.t, err)
	check(a.t, cmd.Start())
	a.cmd = cmd
}

func (a *killApplication) kill() {
	if a.cmd == nil {
		return
	}
	_ = a.cmd.Process.Kill() // the end of the test may have killed it
	_ = a.cmd.Wait()
	a.cmd = nil
}

// killRunApplication is the application's main function.
func killRunApplication(t *testing.T) {
	seed, err := strconv.ParseUint(os.Getenv(killSeedEnv), 10, 64)
	check(t, err)
	db := outboxtest.Connect(t, os.Getenv(killURLEnv))
	db.DB.SetMaxIdleConns(killWorkers)
	for worker := range uint64(killWorkers) {
		go killPlaceOrders(t.Context(), db, fmt.Sprint(seed, "-", worker), rand.New(rand.NewPCG(seed, worker)))
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func killPlaceOrders(ctx context.Context, db *outboxtest.Database, prefix string, random *rand.Rand) {
	for n := 0; ctx.Err() == nil; n++ {
		plan := killTransaction{
			order:    killOrder{ID: fmt.Sprint(prefix, "-", n), Owner: random.IntN(killOwners)},
			rollBack: random.IntN(4) == 0,
		}
		if random.IntN(25) == 0 {
			plan.delay = time.Duration(random.IntN(200)) * time.Millisecond
		}
		if err := plan.run(ctx, db); err != nil {
			fmt.Println(err) // expected while the database is down
		}
		time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
	}
}

// killTransaction writes one order and its event.
type killTransaction struct {
	order    killOrder
	delay    time.Duration // before it ends, so that rows with higher numbers commit first
	rollBack bool
}

func (p killTransaction) run(ctx context.Context, db *outboxtest.Database) error {
	tx, err := db.DB.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	order := p.order
	// Locking the owner before the insert is the condition for the owner's order.
	if _, err := tx.ExecContext(ctx, db.Bind("UPDATE owners SET orders = orders + 1 WHERE id = ?"), order.Owner); err != nil {
		return err
	}
	if err := tx.QueryRowContext(ctx, db.Bind("SELECT orders FROM owners WHERE id = ?"), order.Owner).Scan(&order.Serial); err != nil {
		return err
	}
	_, orderErr := tx.ExecContext(ctx, db.Bind("INSERT INTO orders VALUES (?, ?, ?)"), order.ID, order.Owner, order.Serial)
	_, eventErr := tx.ExecContext(ctx, db.Bind("INSERT INTO surehook_outbox (event) VALUES (?)"), order.event())
	if err := errors.Join(orderErr, eventErr); err != nil {
		return err
	}
	time.Sleep(p.delay)
	if p.rollBack {
		return tx.Rollback()
	}
	return tx.Commit()
}
