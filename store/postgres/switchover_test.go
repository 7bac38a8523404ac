package postgres_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// replicatedPair returns a primary and its synchronous standby.
func replicatedPair(t *testing.T) (primary, standby *pgserver.Server) {
	t.Helper()
	testkit.NeedsPostgres(t)
	primary, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off"}})
	check(t, err)
	t.Cleanup(func() { check(t, primary.Close()) })
	standby, err = primary.Standby(t.Context(), pgserver.Config{})
	check(t, err)
	t.Cleanup(func() { check(t, standby.Close()) })
	check(t, primary.SetSettings(t.Context(), map[string]string{"synchronous_standby_names": standby.Name()}))
	return primary, standby
}

// awaitRefusals waits until several publishes have been told that the server is read-only.
func (n *busyNode) awaitRefusals(t *testing.T) {
	t.Helper()
	testkit.WaitFor(t, time.Minute, "refused events", func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		refused := 0
		for _, err := range n.failures {
			if strings.Contains(err.Error(), "does not accept writes") {
				refused++
			}
		}
		return refused >= 8
	})
}

func TestNodeFollowsASwitchoverBehindOneAddress(t *testing.T) {
	t.Parallel() // it mostly waits
	for name, c := range map[string]struct{ restart, pooler bool }{
		"the primary restarts as a standby": {restart: true},
		"the primary becomes read-only":     {},
		"behind a pooler":                   {pooler: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, next := replicatedPair(t)
			p := newProxy(t, old.DSN("postgres"))
			dsn := "postgres://postgres@" + p.address + "/postgres?sslmode=disable"
			if c.pooler {
				dsn = pgserver.Pooler(t, dsn)
			}
			n := startBusyNode(t, dsn)
			if c.restart {
				check(t, old.Demote(t.Context()))
			} else {
				check(t, old.SetSettings(t.Context(), map[string]string{"default_transaction_read_only": "on"}))
			}
			n.awaitRefusals(t)
			check(t, next.Promote(t.Context()))
			p.leadTo(t, next.DSN("postgres"))
			n.awaitProgress(t)
			if c.pooler {
				return // its idle sessions stay, and it passes no notifications on
			}
			onOld := session(t, old.DSN("postgres"))
			onNext := session(t, next.DSN("postgres"))
			testkit.WaitFor(t, time.Minute, "all connections to move", func() bool {
				var left, heartbeats, listeners int
				check(t, onOld.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'surehook%'`).Scan(&left))
				check(t, onNext.QueryRow(t.Context(), `SELECT count(*) FILTER (WHERE application_name = 'surehook heartbeat'),
					count(*) FILTER (WHERE query LIKE 'LISTEN %') FROM pg_stat_activity`).Scan(&heartbeats, &listeners))
				return left == 0 && heartbeats == 1 && listeners == 1
			})
		})
	}
}
