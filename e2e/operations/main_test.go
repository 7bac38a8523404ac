// Package operations tests the binary while its database and other dependencies fail.
package operations

import (
	"context"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const patience = 2 * time.Minute

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ownServer starts a PostgreSQL server that a test may stop.
func ownServer(t *testing.T) *pgserver.Server {
	t.Helper()
	testkit.NeedsPostgres(t)
	server, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off"}})
	check(t, err)
	t.Cleanup(func() { check(t, server.Close()) })
	return server
}

// column runs a query on a connection of its own, and returns its only column.
func column(t *testing.T, dsn, sql string) []string {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	check(t, err)
	defer func() { _ = conn.Close(context.Background()) }()
	rows, err := conn.Query(t.Context(), sql, pgx.QueryExecModeSimpleProtocol)
	check(t, err)
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	check(t, err)
	return values
}

// publish repeats an event while the store is unavailable, as a publisher should.
func publish(t *testing.T, node *nodetest.Node, event string) {
	t.Helper()
	testkit.WaitFor(t, patience, "an event to be accepted", func() bool {
		status, body, err := node.Request(nodetest.AdminKey, http.MethodPost, "/v1/events", event)
		check(t, err)
		if status >= http.StatusMultipleChoices && status != http.StatusServiceUnavailable {
			t.Fatalf("publishing %s: %d %s", event, status, body.Raw)
		}
		return status != http.StatusServiceUnavailable
	})
}

// resume waits until a node has recognized its store as restored, and ends that pause.
func resume(t *testing.T, node *nodetest.Node) {
	t.Helper()
	testkit.WaitFor(t, patience, "the restored store to be paused", func() bool {
		_, status, err := node.Request(nodetest.AdminKey, http.MethodGet, "/v1/status", "")
		check(t, err)
		return status.Get("pause.restored").Bool()
	})
	node.Call("POST", "/v1/resume", "")
}
