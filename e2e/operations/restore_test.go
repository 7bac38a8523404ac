package operations

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const createSchema = `CREATE SCHEMA surehook AUTHORIZATION surehook`

// backups runs the manual's commands in a directory.
type backups struct {
	t             *testing.T
	dir           string
	dump, restore string
}

func newBackups(t *testing.T) *backups {
	t.Helper()
	b := &backups{t: t, dir: t.TempDir(), dump: manualBlocks(t, "backup.md", "Backup and restore", "sh")[1],
		restore: manualBlocks(t, "backup.md", "Restore on PostgreSQL", "sh")[0]}
	check(t, os.WriteFile(filepath.Join(b.dir, "empty.sql"), []byte(manualBlocks(t, "backup.md", "Restore on PostgreSQL", "sql")[0]), 0o600))
	return b
}

func (b *backups) try(dsn, script string) error {
	b.t.Helper()
	return runScript(b.t, b.dir, script, "SUREHOOK_DATABASE="+dsn)
}

// runScript runs commands of the manual, with PostgreSQL's programs on the path.
func runScript(t *testing.T, dir, script string, env ...string) error {
	t.Helper()
	bin, err := pgserver.Find()
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.WaitDelay = time.Second
	cmd.Dir = dir
	cmd.Env = append([]string{"PATH=" + bin + ":" + os.Getenv("PATH")}, env...)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", script, err, output)
	}
	return nil
}

func (b *backups) run(dsn, script string) {
	b.t.Helper()
	check(b.t, b.try(dsn, script))
}

// recommendedDatabase creates a database in which Surehook's role owns its schema, and nothing else.
func recommendedDatabase(t *testing.T, c cluster, name string) cluster {
	t.Helper()
	column(t, c.admin, `CREATE DATABASE `+name)
	in := strings.NewReplacer("/postgres?", "/"+name+"?")
	created := cluster{admin: in.Replace(c.admin), dsn: in.Replace(c.dsn)}
	column(t, created.admin, createSchema)
	return created
}

func countEndpoints(t *testing.T, node *nodetest.Node) (n int64) {
	t.Helper()
	testkit.WaitFor(t, patience, "the endpoints to be listed", func() bool {
		status, body, err := node.Request(nodetest.AdminKey, http.MethodGet, "/v1/webhooks", "")
		check(t, err)
		n = body.Get("items.#").Int()
		return status == http.StatusOK
	})
	return n
}

func expectDelivery(t *testing.T, node *nodetest.Node, receiver *receivertest.Receiver, id string) {
	t.Helper()
	publish(t, node, fmt.Sprintf(`{"id":%q,"type":"a.created","data":{}}`, id))
	testkit.WaitFor(t, patience, "the event "+id, func() bool {
		return slices.ContainsFunc(receiver.Requests(), func(r receivertest.Request) bool { return r.ID() == id })
	})
}

func TestTheManualsRestoreBeneathARunningNode(t *testing.T) {
	t.Parallel()
	server := newCluster(t)
	db := recommendedDatabase(t, server, "app")
	b := newBackups(t)
	receiver := receivertest.New(t, nil)
	node := nodetest.New(t, db.dsn)
	node.Start()
	endpoint := fmt.Sprintf(`{"platform":true,"url":%q}`, receiver.URL)
	node.Call("POST", "/v1/webhooks", endpoint)
	key := node.Call("POST", "/v1/keys", `{"platform":true,"name":"publisher","permissions":["events:write"]}`).Get("key").String()
	b.run(db.dsn, b.dump)
	node.Call("POST", "/v1/webhooks", endpoint)

	for mistake, script := range map[string]string{
		"a truncated dump": `head -c $(($(wc -c <surehook.dump) - 200)) surehook.dump >short.dump; ` + strings.NewReplacer("surehook.dump &&", "short.dump || true;").Replace(b.restore),
		"no empty.sql":     strings.Replace(b.restore, "--file=empty.sql", "", 1),
		"no restore.sql":   strings.Replace(b.restore, `--file=restore.sql "`, `"`, 1),
		"another schema":   strings.Replace(b.restore, "--schema=surehook", "--schema=other", 1),
	} {
		_ = b.try(db.dsn, "rm -f restore.sql; "+script) // some of these end without a COMMIT, and without an error
		if n := countEndpoints(t, node); n != 2 {
			t.Fatalf("after a restore with %s, the store has %d endpoints, want it unchanged", mistake, n)
		}
	}
	for run := range 2 {
		b.run(db.dsn, b.restore)
		if n := countEndpoints(t, node); n != 1 {
			t.Fatalf("the restored store has %d endpoints, want 1", n)
		}
		expectDelivery(t, node, receiver, fmt.Sprint("restored-", run))
	}

	expectNoNewStore(t, db, b, receiver)
	expectOtherStoreRefused(t, db, recommendedDatabase(t, server, "other"), node, key)
	b.run(db.dsn, b.restore)
	expectDelivery(t, node, receiver, "back")
	expectRehearsalSendsNothing(t, recommendedDatabase(t, server, "spare"), b, receiver)
}

// expectNoNewStore drops the schema, against the manual, and starts another node before the restore.
func expectNoNewStore(t *testing.T, db cluster, b *backups, receiver *receivertest.Receiver) {
	t.Helper()
	testkit.WaitFor(t, patience, "the schema to be dropped", func() bool { // it can lose a deadlock with the node
		return b.try(db.admin, `psql "$SUREHOOK_DATABASE" --command='DROP SCHEMA surehook CASCADE; `+createSchema+`'`) == nil
	})
	testkit.WaitFor(t, patience, "the running node's heartbeat", func() bool {
		return len(column(t, db.admin, `SELECT '' FROM pg_stat_activity WHERE query LIKE 'SHOW transaction_read_only /*%'`)) > 0
	})
	late := nodetest.New(t, db.dsn)
	late.Args = append(late.Args, "--database-wait", "10m")
	late.Launch()
	testkit.WaitFor(t, patience, "the node to wait for the restore", func() bool { return strings.Contains(late.Log.String(), "the store is missing") })
	b.run(db.dsn, b.restore)
	late.WaitStarted()
	expectDelivery(t, late, receiver, "late")
	late.Stop()
}

// expectOtherStoreRefused replaces a node's store with a new one.
func expectOtherStoreRefused(t *testing.T, db, other cluster, node *nodetest.Node, key string) {
	t.Helper()
	creator := nodetest.New(t, other.dsn)
	creator.Start()
	creator.Stop()
	b := newBackups(t)
	b.run(other.dsn, b.dump)
	b.run(db.dsn, b.restore)
	for _, request := range [][3]string{{key, "POST", "/v1/events"}, {nodetest.AdminKey, "POST", "/v1/events"},
		{nodetest.AdminKey, "GET", "/v1/webhooks"}, {"", "GET", "/readyz"}} {
		testkit.WaitFor(t, patience, request[2]+" to name the cause", func() bool {
			status, body, err := node.Request(request[0], request[1], request[2], anyEvent)
			check(t, err)
			cachedHealth := request[2] == "/readyz" && status == http.StatusOK
			if status != http.StatusServiceUnavailable && !cachedHealth {
				t.Fatalf("in another store, %s returned %d %s, want 503", request[2], status, body.Raw)
			}
			return strings.Contains(body.Raw, "no longer holds the store")
		})
	}
}

// rehearsalNode returns a node with the flags of one of the manual's commands.
func rehearsalNode(t *testing.T, block int, dsn string) *nodetest.Node {
	t.Helper()
	_, flags, _ := strings.Cut(manualBlocks(t, "backup.md", "Rehearse a restore", "sh")[block], "surehook serve")
	node := nodetest.New(t, "")
	own := strings.NewReplacer(`"$SPARE_DATABASE"`, dsn, "rehearsal", node.Data, "127.0.0.1:8081", node.Addr, "127.0.0.1:9", testkit.FreeAddr(t))
	node.Args = append([]string{"serve"}, strings.Fields(own.Replace(flags))...)
	return node
}

func expectRehearsalSendsNothing(t *testing.T, spare cluster, b *backups, receiver *receivertest.Receiver) {
	t.Helper()
	b.run(spare.dsn, b.restore)
	column(t, spare.dsn, `UPDATE surehook.nodes SET expires_at = 0`) // as in a backup that is a few minutes old
	node := rehearsalNode(t, 0, spare.dsn)
	node.Start()
	if n := countEndpoints(t, node); n != 1 {
		t.Errorf("the rehearsal has %d endpoints, want 1", n)
	}
	publish(t, node, `{"id":"rehearsed","type":"a.created","data":{}}`)
	testkit.WaitFor(t, patience, "the rehearsal to say that nothing is delivered", func() bool {
		return strings.Contains(node.Call("GET", "/v1/problems", "").Raw, "no_delivering_node")
	})
	node.Stop()
	if slices.ContainsFunc(receiver.Requests(), func(r receivertest.Request) bool { return r.ID() == "rehearsed" }) {
		t.Error("the rehearsal sent an event")
	}
}

func TestTheManualsRehearsalOnSQLiteSendsNothing(t *testing.T) {
	t.Parallel()
	receiver := receivertest.New(t, nil)
	production := nodetest.New(t, "")
	production.Start()
	production.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q}`, receiver.URL))
	backup := filepath.Join(t.TempDir(), "surehook.db")
	production.Run("backup", "--data", production.Data, backup)
	production.Stop()

	node := rehearsalNode(t, 1, "")
	node.Run("restore", "--data", node.Data, backup)
	node.Start()
	publish(t, node, anyEvent)
	expectListed(t, node, "proxy_unreachable")
	if n := len(receiver.Requests()); n > 0 {
		t.Errorf("the rehearsal sent %d requests", n)
	}
}
