package outbox_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// The primary dies when Surehook has stored its rows but not deleted them. The standby has only
// the first of those rows, and gives the other numbers to new rows.
func TestFailoverToALaggingStandbyThatReusesRowNumbers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	primary := killStartPostgres(t)
	before := outboxtest.OnPostgres(t, primary.DSN("postgres"))
	before.CreateTable()
	node, receiver := killStartNode(t, before.URL, "")
	node.Stop()

	replicated := killInsertOrders(before, 1, 5)
	standby, err := primary.Standby(t.Context(), pgserver.Config{})
	check(t, err)
	t.Cleanup(func() { check(t, standby.Close()) })
	check(t, standby.Promote(t.Context())) // from now on it misses the primary's writes
	after := outboxtest.OnPostgres(t, standby.DSN("postgres"))
	// A promoted standby skips up to 32 numbers, so the primary needs more rows than that.
	unreplicated := killInsertOrders(before, 2, 50)
	renumbered := killInsertOrders(after, 3, 50)
	highest := before.Int("SELECT max(id) FROM surehook_outbox")
	if got := after.Int("SELECT count(*) FROM surehook_outbox WHERE id <= ?", highest); got <= len(replicated) {
		t.Fatalf("the standby has %d of the primary's numbers, want more than the %d replicated ones", got, len(replicated))
	}

	lock, events := killLockRows(t, before)
	defer func() { _ = lock.Rollback() }()
	node.Env = append(node.Env, fmt.Sprintf("SUREHOOK_OUTBOX=postgres://postgres@127.0.0.1:%d,127.0.0.1:%d/postgres?sslmode=disable", primary.Port(), standby.Port()))
	node.Start()
	testkit.WaitFor(t, patience, "the primary's events to arrive", func() bool { return len(receiver.received()) >= len(events) })
	check(t, primary.Kill())

	killCompare(t, slices.Concat(replicated, unreplicated, renumbered), receiver.awaitAll(t, node, after))
}

func killInsertOrders(db *outboxtest.Database, owner, count int) (orders []killOrder) {
	var events []string
	for i := range count {
		order := killOrder{ID: fmt.Sprint(owner, "-", i), Owner: owner, Serial: i + 1}
		orders = append(orders, order)
		events = append(events, order.event())
	}
	db.Insert(events...)
	return orders
}
