package operations

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "the first seed of the seeded tests")
	seeds     = flag.Uint64("seeds", 1, "the number of seeds of the seeded tests")
)

// rewinder is a database that can go back to an earlier state while nodes use it.
type rewinder struct {
	nodeDSN  string // as the nodes are configured
	finalDSN string // of the database after the rewind
	mark     func() // fixes the state to return to
	rewind   func()
	pauses   bool   // the nodes recognize the rewind as a restore
	settled  string // a node logs this after its last interruption
}

// withStandby starts two servers, and returns a rewinder with their addresses.
func withStandby(t *testing.T, settings map[string]string) (primary, standby *pgserver.Server, r rewinder) {
	t.Helper()
	primary = ownServer(t)
	standby, err := primary.Standby(t.Context(), pgserver.Config{Settings: settings})
	check(t, err)
	t.Cleanup(func() { check(t, standby.Close()) })
	both, err := url.Parse(primary.DSN("postgres"))
	check(t, err)
	both.Host += fmt.Sprintf(",127.0.0.1:%d", standby.Port())
	both.RawQuery += "&target_session_attrs=read-write"
	return primary, standby, rewinder{nodeDSN: both.String(), finalDSN: standby.DSN("postgres"), settled: "reconnecting"}
}

// laggingStandby fails over to a standby that stopped replicating at the mark.
func laggingStandby(t *testing.T) rewinder {
	t.Helper()
	primary, standby, r := withStandby(t, nil)
	r.mark = func() {
		position := column(t, primary.DSN("postgres"), `SELECT pg_current_wal_flush_lsn()::text`)[0]
		testkit.WaitFor(t, patience, "the standby to catch up", func() bool {
			return len(column(t, r.finalDSN, `SELECT '' WHERE pg_last_wal_receive_lsn() >= '`+position+`'`)) > 0
		})
		check(t, standby.SetSettings(t.Context(), map[string]string{"primary_conninfo": ""}))
		testkit.WaitFor(t, patience, "replication to stop", func() bool {
			return len(column(t, r.finalDSN, `SELECT status FROM pg_stat_wal_receiver`)) == 0
		})
	}
	r.rewind = func() {
		check(t, primary.Kill())
		check(t, standby.Promote(t.Context()))
	}
	return r
}

// recoveredToAPoint replaces the primary with a server that has replayed its log only up to the mark.
func recoveredToAPoint(t *testing.T) rewinder {
	t.Helper()
	testkit.Require(t, testkit.Proof, "it differs from the failover only in how the second server stops")
	primary, standby, r := withStandby(t, map[string]string{"recovery_target_name": "mark", "recovery_target_action": "pause"})
	r.mark = func() { column(t, primary.DSN("postgres"), `SELECT pg_create_restore_point('mark')::text`) }
	r.rewind = func() {
		testkit.WaitFor(t, patience, "the recovery to reach its target", func() bool {
			return column(t, r.finalDSN, `SELECT pg_get_wal_replay_pause_state()`)[0] == "paused"
		})
		check(t, primary.Kill())
		check(t, standby.Promote(t.Context()))
	}
	return r
}

// restoredDump restores a dump into the same database. The nodes use a pooler,
// so none of their connections breaks.
func restoredDump(t *testing.T) rewinder {
	t.Helper()
	dsn := enginetest.Database(t)
	bin, err := pgserver.Find()
	check(t, err)
	dump := filepath.Join(t.TempDir(), "surehook.dump")
	run := func(program string, args ...string) {
		out, err := exec.CommandContext(t.Context(), filepath.Join(bin, program), append(args, "--dbname="+dsn)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", program, err, out)
		}
	}
	r := rewinder{nodeDSN: pgserver.Pooler(t, dsn), finalDSN: dsn, pauses: true}
	r.mark = func() { run("pg_dump", "--schema=surehook", "--format=custom", "--file="+dump) }
	r.rewind = func() {
		testkit.WaitFor(t, patience, "the schema to be dropped", func() bool { // it can lose a deadlock with a node
			return exec.CommandContext(t.Context(), filepath.Join(bin, "psql"), "--dbname="+dsn, "--command=DROP SCHEMA surehook CASCADE").Run() == nil
		})
		run("pg_restore", dump)
	}
	return r
}

func TestNodesFollowAStoreThatGoesBack(t *testing.T) {
	for name, newRewinder := range map[string]func(*testing.T) rewinder{"failover": laggingStandby, "restore": restoredDump, "point in time": recoveredToAPoint} {
		for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
			t.Run(fmt.Sprintf("%s/%d", name, seed), func(t *testing.T) {
				t.Parallel()
				runRewind(t, newRewinder(t), seed)
			})
		}
	}
}

func runRewind(t *testing.T, db rewinder, seed uint64) {
	t.Helper()
	w := newWorkload(t, db.nodeDSN, seed)
	w.run(40)
	db.mark()
	kept := maps.Clone(w.endpoints)

	// The receiver holds these requests, so their outcomes arrive after the rewind.
	gate := make(chan struct{})
	w.receiver.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: gate} })
	w.create()
	w.run(5 + w.random.IntN(30))
	lostKey := w.node().Call("POST", "/v1/keys", `{"platform":true,"name":"lost","permissions":["events:write"]}`).Get("key").String()
	w.node().Call("PUT", "/v1/event-types/c.created", `{"validate":true,"schema":{"required":["lost"]}}`)
	w.probe(lostKey, http.StatusBadRequest)
	db.rewind()
	close(gate)
	if db.pauses {
		resume(t, w.nodes[0])
	}

	w.endpoints = kept
	w.want = make(map[string][]string)
	for _, node := range w.nodes {
		w.publishOn(node)
	}
	w.probe(lostKey, http.StatusUnauthorized)
	for _, node := range w.nodes {
		testkit.WaitFor(t, patience, "a node to settle", func() bool { return strings.Contains(node.Log.String(), db.settled) })
		publish(t, node, `{"type":"d.created","data":{}}`)
	}
	w.probe(nodetest.AdminKey, http.StatusAccepted)
	w.run(40) // enough changes to pass the lost configuration version
	w.verify(db.finalDSN)
}

// workload applies seeded operations to two nodes, and keeps a model of the endpoints.
type workload struct {
	t        *testing.T
	random   *rand.Rand
	nodes    []*nodetest.Node
	receiver *receivertest.Receiver
	names    int

	endpoints map[string]endpoint // by ID
	want      map[string][]string // the paths that each event must reach, by its ID
}

type endpoint struct{ path, tenant, eventType string }

func newWorkload(t *testing.T, dsn string, seed uint64) *workload {
	t.Helper()
	w := &workload{t: t, random: rand.New(rand.NewPCG(seed, 0)), receiver: receivertest.New(t, nil),
		endpoints: make(map[string]endpoint), want: make(map[string][]string)}
	for range 2 {
		node := nodetest.New(t, dsn)
		node.Start()
		w.nodes = append(w.nodes, node)
	}
	return w
}

func (w *workload) node() *nodetest.Node { return w.nodes[w.random.IntN(len(w.nodes))] }

func (w *workload) pick(values ...string) string { return values[w.random.IntN(len(values))] }

func (w *workload) name(prefix string) string {
	w.names++
	return fmt.Sprintf("%s%d", prefix, w.names)
}

func (w *workload) run(operations int) {
	for range operations {
		n := w.random.IntN(10)
		switch {
		case len(w.endpoints) < 3 || n < 2:
			w.create()
		case n < 5:
			w.change()
		default:
			w.publishOn(w.node())
		}
	}
}

func (w *workload) create() {
	ep := endpoint{path: w.name("/endpoint"), tenant: w.pick("acme", "globex"), eventType: w.pick("a.created", "b.created")}
	body := fmt.Sprintf(`{"url":%q,"tenant_id":%q,"event_types":[%q]}`, w.receiver.URL+ep.path, ep.tenant, ep.eventType)
	w.endpoints[w.node().Call("POST", "/v1/webhooks", testkit.Scoped(body)).Get("id").String()] = ep
}

func (w *workload) change() {
	ids := slices.SortedFunc(maps.Keys(w.endpoints), func(a, b string) int { return strings.Compare(w.endpoints[a].path, w.endpoints[b].path) })
	id := w.pick(ids...)
	switch w.random.IntN(3) {
	case 0:
		w.node().Call("DELETE", "/v1/webhooks/"+id, "")
		delete(w.endpoints, id)
	case 1:
		w.node().Call("PATCH", "/v1/webhooks/"+id, `{"paused":`+w.pick("true", "true", "false")+`}`)
	default:
		ep := w.endpoints[id]
		ep.eventType = w.pick("a.created", "b.created")
		w.node().Call("PATCH", "/v1/webhooks/"+id, fmt.Sprintf(`{"event_types":[%q]}`, ep.eventType))
		w.endpoints[id] = ep
	}
}

func (w *workload) publishOn(node *nodetest.Node) {
	id := w.name("event")
	tenant := w.pick("acme", "globex")
	eventType := w.pick("a.created", "b.created")
	publish(w.t, node, fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":%q,"data":{}}`, id, eventType, tenant))
	w.want[id] = []string{}
	for _, ep := range w.endpoints {
		if ep.tenant == tenant && ep.eventType == eventType {
			w.want[id] = append(w.want[id], ep.path)
		}
	}
}

// probe publishes an event that the lost schema rejects, on every node.
func (w *workload) probe(key string, want int) {
	for _, node := range w.nodes {
		var status int
		var err error
		// A node learns of another's schema within seconds, but must forget it at once.
		testkit.WaitFor(w.t, patience, "the schema to apply", func() bool {
			status, _, err = node.Request(key, "POST", "/v1/events", `{"type":"c.created","data":{}}`)
			stale := status == http.StatusAccepted && want == http.StatusBadRequest
			return !stale && status != http.StatusServiceUnavailable
		})
		check(w.t, err)
		if status != want {
			w.t.Errorf("publishing returned %d, want %d", status, want)
		}
	}
}

// verify waits until nothing is pending, and compares the receiver's requests with the
// model and with the store.
func (w *workload) verify(dsn string) {
	present := make(map[string]bool)
	for id, ep := range w.endpoints {
		w.node().Call("PATCH", "/v1/webhooks/"+id, `{"paused":false}`)
		present[ep.path] = true
	}
	testkit.WaitFor(w.t, patience, "all deliveries to end", func() bool {
		return len(column(w.t, dsn, `SELECT '' FROM surehook.pending LIMIT 1`)) == 0
	})
	arrived := make(map[string]bool)
	for _, r := range w.receiver.Requests() {
		path := strings.Fields(r.Line)[1]
		arrived[r.ID()+path] = true
		if paths, late := w.want[r.ID()]; late && !slices.Contains(paths, path) {
			w.t.Errorf("%s reached %s, but matches %v", r.ID(), path, paths)
		}
	}
	for id, paths := range w.want {
		for _, path := range paths {
			if present[path] && !arrived[id+path] {
				w.t.Errorf("%s did not reach %s", id, path)
			}
		}
	}
	for _, problem := range column(w.t, dsn, `SELECT 'a dead letter with ' || code FROM surehook.dead_letters
		UNION ALL SELECT 'an attempt of a lost event or endpoint' FROM surehook.attempts a
		WHERE NOT EXISTS (SELECT FROM surehook.events WHERE key = a.event_key) OR NOT EXISTS (SELECT FROM surehook.endpoints WHERE key = a.endpoint_key)`) {
		w.t.Error(problem)
	}
	for _, node := range w.nodes {
		testkit.WaitFor(w.t, patience, "a node to log the rewind", func() bool { return strings.Contains(node.Log.String(), "may have lost recent changes") })
	}
}
