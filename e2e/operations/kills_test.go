package operations

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

var nothingInFlight = regexp.MustCompile(`(?m)^surehook_in_flight 0$`)

// Each accepted event is delivered, failed or canceled. Nothing is sent during a pause or from a
// restored store before it is resumed. Nothing that was canceled, erased or revoked comes back.
func TestPausesAndCancellationsHoldThroughKillsAndRestores(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) { newKillRun(t, dsn, seed).run() })
		})
	}
}

// killRun is an installation, with one node on SQLite and two on PostgreSQL, and what the test expects of it.
type killRun struct {
	t        *testing.T
	random   *rand.Rand
	nodes    []*nodetest.Node
	manual   *carryOver // runs the manual's commands
	receiver *killReceiver

	endpoints []*killEndpoint
	events    []*killEvent
	keys      []*killKey

	lastCanceled *killEvent // the oldest event of the last cancellation that found any

	paused        bool
	sentWhenQuiet int // the number of requests when the pause took effect
}

func newKillRun(t *testing.T, dsn string, seed uint64) *killRun {
	t.Helper()
	k := &killRun{t: t, random: rand.New(rand.NewPCG(seed, 0)), receiver: newKillReceiver(t), nodes: []*nodetest.Node{nodetest.New(t, dsn)}}
	if dsn != "" {
		k.nodes = append(k.nodes, nodetest.New(t, dsn))
	}
	k.manual = &carryOver{t: t, dsn: dsn, files: newBackups(t), node: k.nodes[0]}
	check(t, os.Symlink(testkit.Binary(t), filepath.Join(k.manual.files.dir, "surehook")))
	k.startNodes()
	for _, tenant := range killTenants {
		k.addEndpoint(tenant, true)
		k.addEndpoint(tenant, false)
	}
	return k
}

// run restores a backup in each round. Every other operation happens before the backup and again
// after it, in the seed's order.
func (k *killRun) run() {
	for range testkit.Size(2, 4) {
		k.createKeys()
		k.apply(k.shuffledOperations()...)
		k.apply(k.backUp)
		k.apply(k.shuffledOperations()...)
		k.apply(k.restore, pick(k, k.shuffledOperations()), k.resume)
	}
	k.cancelDistantEvents()
	k.expectEveryDeliveryEnded()
	k.expectOwnersInOrder()
	k.expectNothingBack()
}

func (k *killRun) shuffledOperations() []func() {
	all := []func(){k.killNode, k.pause, k.resume, k.cancelSelection, k.cancelSelection, k.cancelScheduled, k.erase, k.revokeKey, k.createEndpoint}
	k.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// apply publishes before each operation, so that it meets deliveries in every state.
func (k *killRun) apply(operations ...func()) {
	for _, operation := range operations {
		for range 2 + k.random.IntN(5) {
			k.publish(k.randomEvent())
		}
		operation()
		k.expectNoForbiddenRequest()
	}
}

func pick[T any](k *killRun, from []T) T { return from[k.random.IntN(len(from))] }

func (k *killRun) node() *nodetest.Node { return pick(k, k.nodes) }

func (k *killRun) startNodes() {
	for _, node := range k.nodes {
		node.Launch()
	}
	for _, node := range k.nodes {
		node.WaitStarted()
	}
}

func (k *killRun) killNode() {
	k.t.Log("kill a node")
	node := k.node()
	node.Kill()
	node.Start()
	if paused := node.Call("GET", "/v1/status", "").Get("pause").Exists(); paused != k.paused {
		k.t.Fatalf("after a restart, paused is %t, want %t", paused, k.paused)
	}
	k.expectKeys()
}

func (k *killRun) pause() {
	k.t.Log("pause")
	k.node().Call("POST", "/v1/pause", "")
	if k.paused {
		return
	}
	for _, node := range k.nodes {
		testkit.WaitFor(k.t, patience, "a node to report the pause", func() bool { return node.Call("GET", "/v1/status", "").Get("pause").Exists() })
		// The status shows the pause just before the node's queues get it. This call waits for that reload to end.
		node.Call("POST", "/v1/pause", "")
		testkit.WaitFor(k.t, patience, "a paused node's requests to end", func() bool { return nothingInFlight.MatchString(k.metrics(node)) })
	}
	k.becomeQuiet()
}

// resume returns when a new event has arrived, so that anything which wrongly became due has had its turn.
func (k *killRun) resume() {
	k.t.Log("resume")
	k.expectNoForbiddenRequest()
	k.paused = false
	k.node().Call("POST", "/v1/resume", "")
	probe := &killEvent{tenant: pick(k, killTenants), kind: killTypes[0]}
	k.publish(probe)
	testkit.WaitFor(k.t, patience, probe.id+" to arrive after the resumption", func() bool { return k.receiver.accepted(probe.deliveries[0]) })
}

func (k *killRun) backUp() {
	k.t.Log("back up")
	k.manual.run("rm -f surehook.db\n" + k.manual.forStore(k.manual.blocks("Backup and restore")))
}

// restore follows the manual, except that a node may crash instead of stopping. It leaves the store paused.
func (k *killRun) restore() {
	k.t.Log("restore")
	for _, node := range k.nodes {
		pick(k, []func(){node.Stop, node.Kill})()
	}
	m := k.manual
	m.run(m.forStore([]string{m.blocks("Restore on SQLite")[0], m.blocks("Restore on PostgreSQL")[0]}))
	m.run(m.forStore([]string{"rm /var/lib/surehook/surehook.db.old-*", `psql "$SUREHOOK_DATABASE" --command 'DROP SCHEMA surehook_replaced CASCADE'`}))
	k.expectNoForbiddenRequest()
	k.becomeQuiet()
	k.startNodes()
	for _, node := range k.nodes {
		if status := node.Call("GET", "/v1/status", ""); !status.Get("pause.restored").Bool() {
			k.t.Fatalf("the restored store's status is %s, want the pause of a restore", status.Raw)
		}
	}
	k.expectNothingBack()
}

func (k *killRun) metrics(node *nodetest.Node) string {
	req, err := http.NewRequestWithContext(k.t.Context(), http.MethodGet, "http://"+node.Addr+"/metrics", http.NoBody)
	check(k.t, err)
	res, err := http.DefaultClient.Do(req)
	check(k.t, err)
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	check(k.t, err)
	return string(text)
}
