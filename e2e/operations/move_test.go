package operations

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// manualBlocks returns the code blocks of a section of the manual.
func manualBlocks(t *testing.T, page, heading, language string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	check(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// cluster is a server with a role for Surehook that is no superuser.
type cluster struct{ admin, dsn string }

func newCluster(t *testing.T) cluster {
	t.Helper()
	testkit.NeedsPostgres(t)
	server, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"fsync": "off", "wal_level": "logical",
		"wal_retrieve_retry_interval": "10ms", "max_sync_workers_per_subscription": "3"}})
	check(t, err)
	t.Cleanup(func() {
		if log := server.Log(); t.Failed() {
			t.Log(log[max(len(log)-2000, 0):])
		}
		check(t, server.Close())
	})
	admin := server.DSN("postgres")
	column(t, admin, `CREATE ROLE surehook LOGIN; GRANT CREATE ON DATABASE postgres TO surehook`)
	return cluster{admin: admin, dsn: strings.Replace(admin, "//postgres@", "//surehook@", 1)}
}

// clusterMove is an installation that moves between two clusters.
type clusterMove struct {
	t        *testing.T
	from, to cluster
	node     *nodetest.Node
	receiver *receivertest.Receiver
	dir      string
	events   []string
}

func (m *clusterMove) run(script string) {
	m.t.Helper()
	check(m.t, runScript(m.t, m.dir, script, "SUREHOOK_DATABASE="+m.from.dsn, "NEW_DATABASE="+m.to.dsn, "OLD_ADMIN="+m.from.admin, "NEW_ADMIN="+m.to.admin))
}

// enqueue adds two events of one owner.
func (m *clusterMove) enqueue(c cluster) {
	m.t.Helper()
	for range 2 {
		id := fmt.Sprint("event", len(m.events)+1)
		column(m.t, c.dsn, `SELECT surehook.enqueue('a', '{}', id => '`+id+`', owner => 'order')`)
		m.events = append(m.events, id)
	}
}

func (m *clusterMove) createEndpoint(path string) {
	m.t.Helper()
	m.node.Call("POST", "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"ordering":"sequence"}`, m.receiver.URL+path))
}

// expect waits for the last of the events, and compares all that an endpoint has received.
func (m *clusterMove) expect(path string, want []string) {
	m.t.Helper()
	var got []string
	testkit.WaitFor(m.t, patience, "the events at "+path, func() bool {
		got = nil
		for _, r := range m.receiver.Requests() {
			if strings.Fields(r.Line)[1] == path {
				got = append(got, r.ID())
			}
		}
		return slices.Contains(got, want[len(want)-1])
	})
	if !slices.Equal(got, want) {
		m.t.Errorf("%s received %v, want %v", path, got, want)
	}
}

func TestMovingToAnotherCluster(t *testing.T) {
	t.Parallel()
	t.Run("dump", func(t *testing.T) {
		t.Parallel()
		m := startClusterMove(t)
		m.deliverAndStop()
		b := newBackups(t)
		b.run(m.from.dsn, b.dump)
		b.run(m.to.dsn, b.load)
		m.finish()
	})
	t.Run("logical replication", func(t *testing.T) {
		t.Parallel()
		steps := manualBlocks(t, "postgresql.md", "Move to another cluster", "sh")
		m := startClusterMove(t)
		m.node.Stop()
		// As after some days, the node writes to partitions that are newer than the subscription.
		column(t, m.from.admin, `DO $$ DECLARE name text; BEGIN
			FOR name IN SELECT inhrelid::regclass FROM pg_inherits WHERE inhparent IN ('surehook.events'::regclass, 'surehook.attempts'::regclass) LOOP
				EXECUTE 'DROP TABLE ' || name;
			END LOOP; END $$`)
		m.run(steps[0])
		m.node.Start()
		m.deliverAndStop()
		if !strings.Contains(m.node.Log.String(), "a publication includes") {
			t.Error("the node did not warn of the publication")
		}
		m.run(steps[1])
		m.run(steps[2])
		m.finish()
	})
}

func startClusterMove(t *testing.T) *clusterMove {
	t.Helper()
	m := &clusterMove{t: t, from: newCluster(t), to: newCluster(t), receiver: receivertest.New(t, nil), dir: t.TempDir()}
	// The old cluster has used more transaction IDs than the new one will in this test.
	column(t, m.from.admin, `DO $$ BEGIN FOR i IN 1..20000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`)
	m.node = nodetest.New(t, m.from.dsn)
	m.node.Start()
	m.createEndpoint("/old")
	return m
}

// deliverAndStop leaves two events delivered, and two in the outbox.
func (m *clusterMove) deliverAndStop() {
	m.enqueue(m.from)
	m.expect("/old", m.events)
	m.node.Stop()
	m.enqueue(m.from)
}

// finish enqueues before any node has seen the new cluster, and adds an endpoint while the outbox waits.
func (m *clusterMove) finish() {
	m.enqueue(m.to)
	m.node.Env = append(m.node.Env, "SUREHOOK_DATABASE="+m.to.dsn, "SUREHOOK_DELIVER=false")
	m.node.Start()
	resume(m.t, m.node)
	m.createEndpoint("/new")
	m.node.Stop()
	before := len(m.events)
	m.enqueue(m.to)
	m.node.Env = append(m.node.Env, "SUREHOOK_DELIVER=true")
	m.node.Start()
	m.expect("/old", m.events)
	m.expect("/new", m.events[before:])
	if stored := column(m.t, m.to.dsn, `SELECT id FROM surehook.events ORDER BY sequence`); !slices.Equal(stored, m.events) {
		m.t.Errorf("the new cluster has %v, want %v", stored, m.events)
	}
}
