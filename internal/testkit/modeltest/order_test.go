package modeltest

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const (
	previousRelease = "7e21bdc" // 1.3.0

	// orderStall is the longest time without any request. It must be well below the minute
	// after which a node's scan finds the deliveries that it has forgotten.
	orderStall = 30 * time.Second
	// strandedWarning is logged by the job that repairs forgotten sequences on PostgreSQL.
	strandedWarning = "released ordered deliveries"
)

// TestRandomOrderedDelivery runs real processes. Each round starts a backlog and live traffic
// at an ordered endpoint, and applies one operation. orderReceiver has the rules.
func TestRandomOrderedDelivery(t *testing.T) {
	testkit.Slow(t)
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				w := newOrderWorld(t, dsn, seed)
				w.run(w.operations())
			})
		})
	}
}

// TestRandomOrderedDeliveryDuringAnUpgrade adds a node of the previous release. That node cannot
// start on a newer schema, so it starts first, and is killed only to be upgraded.
func TestRandomOrderedDeliveryDuringAnUpgrade(t *testing.T) {
	testkit.NeedsPostgres(t)
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			dsn := pgserver.Database(t)
			old := nodetest.New(t, dsn)
			old.UseRelease(previousRelease)
			old.Start()
			w := newOrderWorld(t, dsn, seed)
			w.nodes = append(w.nodes, old)
			w.run(append(w.operations(), w.leaveToOldNode))
			w.run([]func(*round){func(r *round) { w.upgrade(r, old) }})
		})
	}
}

// orderWorld has one node on SQLite, or several on PostgreSQL. Only the test's goroutine uses random.
type orderWorld struct {
	*orderReceiver
	random    *rand.Rand
	url       string
	nodes     []*nodetest.Node
	current   []*nodetest.Node // the nodes of this version
	endpoints []orderedEndpoint
}

type orderedEndpoint struct {
	path      string // in the API
	allOwners []*owner
}

// round is the traffic around one operation. The operation begins while the receiver holds a
// request in the middle of the first owner's backlog.
type round struct {
	orderedEndpoint
	owners     []*owner // with traffic in this round
	first      *owner
	held       *hold
	publishers sync.WaitGroup
	mayStrand  bool
}

func newOrderWorld(t *testing.T, dsn string, seed uint64) *orderWorld {
	w := &orderWorld{orderReceiver: &orderReceiver{t: t, events: map[string]*ownedEvent{}}, random: rand.New(rand.NewPCG(seed, 2))}
	w.nodes = []*nodetest.Node{nodetest.New(t, dsn)}
	var err error
	if dsn == "" {
		w.db, err = sql.Open("sqlite3", "file:"+filepath.Join(w.nodes[0].Data, app.StoreFile)+"?mode=ro")
	} else {
		w.nodes = append(w.nodes, nodetest.New(t, dsn))
		w.schema = "surehook."
		w.db, err = sql.Open("pgx", dsn)
	}
	w.check(err)
	w.db.SetMaxOpenConns(4)
	w.db.SetMaxIdleConns(4)
	t.Cleanup(func() { w.check(w.db.Close()) })
	server := httptest.NewServer(w.orderReceiver)
	t.Cleanup(server.Close)
	w.url = server.URL
	w.current = slices.Clone(w.nodes)
	for _, n := range w.nodes {
		n.Start()
	}
	for _, concurrency := range []int{0, 1, 6} { // adaptive, served by one node, and divided between the nodes
		w.addEndpoint(concurrency)
	}
	return w
}

func (w *orderWorld) addEndpoint(concurrency int) {
	tenant := fmt.Sprint("cap", concurrency)
	body := fmt.Sprintf(`{"url":%q,"tenant_id":%q,"ordering":"sequence","limits":{"concurrency":%d,"attempts":%d,"waits_ms":[10],"timeout_ms":60000}}`,
		w.url, tenant, concurrency, orderAttempts)
	ep := orderedEndpoint{path: "/v1/webhooks/" + w.anyNode().Call("POST", "/v1/webhooks", body).Get("id").Str}
	for i := range 40 {
		ep.allOwners = append(ep.allOwners, &owner{name: fmt.Sprint(tenant, "-owner", i), tenant: tenant, bySequence: map[int]*ownedEvent{}})
	}
	w.endpoints = append(w.endpoints, ep)
}

func (w *orderWorld) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *orderWorld) anyNode() *nodetest.Node { return w.nodes[w.random.IntN(len(w.nodes))] }

func (w *orderWorld) anyCurrentNode() *nodetest.Node { return w.current[w.random.IntN(len(w.current))] }

func (w *orderWorld) run(operations []func(*round)) {
	for _, i := range w.random.Perm(len(operations)) {
		repairs := w.repairs()
		r := w.startRound()
		operations[i](r)
		r.held.release()
		r.publishers.Wait()
		w.settle(r.owners...)
		w.locked(func() { w.killed = false })
		if !r.mayStrand && w.repairs() > repairs {
			w.t.Fatal("a node repaired a stranded sequence, want every sequence to continue by itself")
		}
	}
}

func (w *orderWorld) repairs() (count int) {
	for _, n := range w.nodes {
		count += strings.Count(n.Log.String(), strandedWarning)
	}
	return count
}

func (w *orderWorld) startRound() *round {
	r := &round{orderedEndpoint: w.endpoints[w.random.IntN(len(w.endpoints))]}
	w.t.Cleanup(r.publishers.Wait)
	r.owners = r.allOwners[:[]int{1, 3, len(r.allOwners)}[w.random.IntN(3)]]
	r.first = r.owners[0]
	r.held = w.holdAt(r.first, len(r.first.events)+3+w.random.IntN(4))
	startPaused := w.random.IntN(2) == 0
	w.t.Logf("%s gets a backlog from %d owners; paused meanwhile: %t", r.first.tenant, len(r.owners), startPaused)
	if startPaused {
		w.anyNode().Call("PATCH", r.path, `{"paused":true}`)
	}
	var bodies []string
	for _, ev := range slices.Concat(w.newEvents(r.owners[:1], 20), w.newEvents(r.owners, 2*len(r.owners))) {
		bodies = append(bodies, ev.body())
	}
	w.anyNode().Call("POST", "/v1/events/batch", `{"events":[`+strings.Join(bodies, ",")+`]}`)
	if startPaused {
		w.anyNode().Call("PATCH", r.path, `{"paused":false}`)
	}
	w.awaitHold(r.held)
	w.publishLive(r, r.owners)
	return r
}

// newEvents draws events that one publisher sends in order.
func (w *orderWorld) newEvents(owners []*owner, count int) (events []*ownedEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	latest := map[*owner]*ownedEvent{}
	for range count {
		o := owners[w.random.IntN(len(owners))]
		ev := &ownedEvent{id: fmt.Sprint("e", len(w.events)), owner: o, after: latest[o]}
		if w.random.IntN(16) == 0 {
			ev.failures = []int{1, 2, math.MaxInt}[w.random.IntN(3)]
		}
		latest[o] = ev
		w.events[ev.id] = ev
		o.events = append(o.events, ev)
		events = append(events, ev)
	}
	return events
}

func (ev *ownedEvent) body() string {
	return fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":%q,"owner":%q,"data":{}}`, ev.id, openType, ev.owner.tenant, ev.owner.name)
}

// publishLive starts publishers that compete for the owners' numbers. They repeat some
// events after the 202, which must not use up a number.
func (w *orderWorld) publishLive(r *round, owners []*owner) {
	for range 3 {
		events := w.newEvents(owners, 6)
		events = slices.Insert(events, 3, events[w.random.IntN(3)])
		node := w.random.IntN(len(w.nodes))
		r.publishers.Go(func() {
			for i, ev := range events {
				w.publish(ev, node+i)
			}
		})
	}
}

// publish tries the nodes in turn, because some may be down.
func (w *orderWorld) publish(ev *ownedEvent, node int) {
	var status int
	var err error
	ended := testkit.Eventually(3*time.Minute, func() bool {
		status, _, err = w.nodes[node%len(w.nodes)].Request(nodetest.AdminKey, "POST", "/v1/events", ev.body())
		node++
		if err != nil {
			return w.t.Failed()
		}
		return status != http.StatusServiceUnavailable
	})
	if !ended || status >= http.StatusMultipleChoices {
		w.t.Errorf("publishing %s: status %d, %v; want it accepted", ev.id, status, err)
	}
}

func (w *orderWorld) holdAt(o *owner, sequence int) *hold {
	ctx, release := context.WithCancel(w.t.Context())
	h := &hold{sequence: sequence, released: ctx.Done(), release: release}
	w.locked(func() { o.hold = h })
	return h
}

func (w *orderWorld) awaitHold(h *hold) {
	w.t.Helper()
	w.await(fmt.Sprint("event ", h.sequence, " to arrive"), func() (reached bool) {
		w.locked(func() { reached = h.reached })
		return reached
	})
}

// await waits for as long as requests keep arriving, and ends the test after a violation.
func (w *orderWorld) await(what string, condition func() bool) {
	w.t.Helper()
	requests := func() (count int) {
		w.locked(func() { count = w.requests })
		return count
	}
	for done := false; !done; {
		before := requests()
		testkit.WaitFor(w.t, orderStall, what, func() bool {
			done = condition()
			return done || requests() > before
		})
		if w.t.Failed() {
			w.t.FailNow()
		}
	}
}

// settle waits until the owners have no pending delivery. Their publishers must have ended.
func (w *orderWorld) settle(owners ...*owner) {
	w.t.Helper()
	for _, o := range owners {
		w.await("all deliveries of "+o.name, func() bool { return len(w.pendingBefore(o, math.MaxInt32)) == 0 })
		w.checkNumbers(o)
	}
}
