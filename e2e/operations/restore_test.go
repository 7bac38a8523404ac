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

// backups runs the manual's commands in a directory.
type backups struct {
	t   *testing.T
	dir string
	// dump is the backup on PostgreSQL, and the others are the steps of its restore.
	dump, setAside, load, carryOver string
}

func newBackups(t *testing.T) *backups {
	t.Helper()
	steps := strings.Split(strings.TrimSpace(manualBlocks(t, "backup.md", "Restore on PostgreSQL", "sh")[0]), "\n")
	return &backups{t: t, dir: t.TempDir(), dump: manualBlocks(t, "backup.md", "Backup and restore", "sh")[1],
		setAside: steps[0], load: steps[1], carryOver: steps[2]}
}

// replace restores the dump in place of a store, which it deletes.
func (b *backups) replace(dsn string) {
	b.t.Helper()
	b.run(dsn, b.setAside+"\n"+b.load)
	testkit.WaitFor(b.t, patience, "the replaced schema to be dropped", func() bool { // it can lose a deadlock with a node
		return b.try(dsn, `psql "$SUREHOOK_DATABASE" --command='DROP SCHEMA surehook_replaced CASCADE'`) == nil
	})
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

// recommendedDatabase creates a database in which Surehook's role may create schemas, and nothing else.
func recommendedDatabase(t *testing.T, c cluster, name string) cluster {
	t.Helper()
	column(t, c.admin, `CREATE DATABASE `+name)
	in := strings.NewReplacer("/postgres?", "/"+name+"?")
	created := cluster{admin: in.Replace(c.admin), dsn: in.Replace(c.dsn)}
	column(t, created.admin, `GRANT CREATE ON DATABASE `+name+` TO surehook`)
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

	b.run(db.dsn, b.setAside)
	if b.try(db.dsn, `head -c $(($(wc -c <surehook.dump) - 200)) surehook.dump >short.dump; `+strings.Replace(b.load, "surehook.dump", "short.dump", 1)) == nil {
		t.Fatal("a truncated dump was restored")
	}
	column(t, db.dsn, `ALTER SCHEMA surehook_replaced RENAME TO surehook`)
	if n := countEndpoints(t, node); n != 2 {
		t.Fatalf("after a failed restore, the store has %d endpoints, want it unchanged", n)
	}
	expectDelivery(t, node, receiver, "unchanged")
	for run := range 2 {
		b.replace(db.dsn)
		resume(t, node)
		if n := countEndpoints(t, node); n != 1 {
			t.Fatalf("the restored store has %d endpoints, want 1", n)
		}
		expectDelivery(t, node, receiver, fmt.Sprint("restored-", run))
	}

	expectNoNewStore(t, db, b, receiver)
	expectOtherStoreRefused(t, db, recommendedDatabase(t, server, "other"), node, key)
	b.replace(db.dsn)
	resume(t, node)
	expectDelivery(t, node, receiver, "back")
	expectRehearsalSendsNothing(t, recommendedDatabase(t, server, "spare"), b, receiver)
}

// expectNoNewStore drops the schema, against the manual, and starts another node before the restore.
func expectNoNewStore(t *testing.T, db cluster, b *backups, receiver *receivertest.Receiver) {
	t.Helper()
	testkit.WaitFor(t, patience, "the schema to be dropped", func() bool { // it can lose a deadlock with the node
		return b.try(db.admin, `psql "$SUREHOOK_DATABASE" --command='DROP SCHEMA surehook CASCADE'`) == nil
	})
	testkit.WaitFor(t, patience, "the running node's heartbeat", func() bool {
		return len(column(t, db.admin, `SELECT '' FROM pg_stat_activity WHERE query LIKE 'SHOW transaction_read_only /*%'`)) > 0
	})
	late := nodetest.New(t, db.dsn)
	late.Args = append(late.Args, "--database-wait", "10m")
	late.Launch()
	testkit.WaitFor(t, patience, "the node to wait for the restore", func() bool { return strings.Contains(late.Log.String(), "the store is missing") })
	b.run(db.dsn, b.load)
	late.WaitStarted()
	resume(t, late)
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
	b.replace(db.dsn)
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
	own := strings.NewReplacer(`"$SPARE_DATABASE"`, dsn, "rehearsal", node.Data, "127.0.0.1:8081", node.Addr)
	node.Args = append([]string{"serve"}, strings.Fields(own.Replace(flags))...)
	return node
}

func expectRehearsalSendsNothing(t *testing.T, spare cluster, b *backups, receiver *receivertest.Receiver) {
	t.Helper()
	b.run(spare.dsn, b.load)
	expectPausedRehearsal(t, rehearsalNode(t, 1, spare.dsn), receiver)
}

// expectPausedRehearsal starts a node on a backup that has one endpoint.
func expectPausedRehearsal(t *testing.T, node *nodetest.Node, receiver *receivertest.Receiver) {
	t.Helper()
	before := len(receiver.Requests())
	node.Start()
	endpoint := node.Call("GET", "/v1/webhooks", "").Get("items.0.id").Str
	publish(t, node, anyEvent)
	status, _, err := node.Request(nodetest.AdminKey, "POST", "/v1/webhooks/"+endpoint+"/test", "{}")
	check(t, err)
	if status != http.StatusConflict {
		t.Errorf("a test returned %d, want 409", status)
	}
	expectProblem(t, node, "restored from a backup", "SurehookPaused")
	node.Stop()
	if n := len(receiver.Requests()) - before; n > 0 {
		t.Errorf("the rehearsal sent %d requests", n)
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

	node := rehearsalNode(t, 0, "")
	node.Run("restore", "--data", node.Data, backup)
	expectPausedRehearsal(t, node, receiver)
}
