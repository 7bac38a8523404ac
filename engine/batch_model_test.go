package engine_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// batchWorld is a generated set of events, and a receiver that rejects some of them.
type batchWorld struct {
	events  []surehook.Event
	owners  map[string]string // by event ID
	poison  map[string]int    // the status of any request with the event
	skipped map[string]bool
	limit   int // the receiver responds with 413 to larger batches

	mu       sync.Mutex
	accepted []string
}

func newBatchWorld(random *rand.Rand) *batchWorld {
	w := &batchWorld{owners: map[string]string{}, poison: map[string]int{}, skipped: map[string]bool{}, limit: 3 + random.IntN(40)}
	owners := 1 + random.IntN(5)
	for i := range 120 {
		id := "e" + strconv.Itoa(i)
		w.skipped[id] = random.IntN(8) == 0
		if random.IntN(10) > 0 {
			w.owners[id] = "o" + strconv.Itoa(random.IntN(owners))
		}
		if !w.skipped[id] && random.IntN(50) == 0 {
			w.poison[id] = []int{400, 422, 404, 500}[random.IntN(4)]
		}
		w.events = append(w.events, surehook.Event{ID: id, Type: "order.paid", Owner: w.owners[id], Data: fmt.Appendf(nil, `{"skip":%t}`, w.skipped[id])})
	}
	return w
}

func (w *batchWorld) respond(_ int, r receivertest.Request) receivertest.Answer {
	ids := elementIDs(r)
	if len(ids) > w.limit {
		return receivertest.Answer{Status: http.StatusRequestEntityTooLarge}
	}
	status := 0
	for _, id := range ids {
		status = cmp.Or(status, w.poison[id])
	}
	if status != 0 {
		return receivertest.Answer{Status: status}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted = append(w.accepted, ids...)
	return receivertest.Answer{Status: http.StatusOK, Delay: time.Millisecond}
}

// Two nodes share the work on PostgreSQL.
func TestBatchModel(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) { runBatchWorld(t, dsn, seed) })
		})
	}
}

func runBatchWorld(t *testing.T, dsn string, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 33))
	w := newBatchWorld(random)
	x := &expressionTest{T: t, store: enginetest.Open(t, dsn), receiver: receivertest.New(t, w.respond)}
	x.engine = enginetest.Start(t, engine.Options{Store: x.store, AllowNetworks: enginetest.Loopback()})
	settings := engine.Webhook{URL: x.receiver.URL, Ordered: seed%3 > 0, Filter: "!event.data.skip", Limits: quickRetries(1 + random.IntN(5)),
		Batch: batchOf(2+random.IntN(40), time.Duration(random.IntN(30))*time.Millisecond)}
	var err error
	x.endpoint, x.secret, err = x.engine.CreateWebhook(t.Context(), enginetest.Scoped(settings), engine.Actor{})
	x.check(err)
	nodes := []*engine.Engine{x.engine}
	if x.store.Lease().Length > 0 {
		nodes = append(nodes, enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback()}))
	}
	for _, ev := range w.events {
		_, err := nodes[random.IntN(len(nodes))].Publish(t.Context(), ev)
		x.check(err)
	}
	for _, r := range x.drained() {
		if n := len(elements(r)); n > settings.Batch.MaxEvents {
			t.Errorf("a batch has %d events, with a limit of %d", n, settings.Batch.MaxEvents)
		}
	}
	w.check(x, settings.Ordered)
}

// check expects every good event exactly once, in its owner's order, and only poison to be dead.
func (w *batchWorld) check(x *expressionTest, ordered bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	want := map[string][]string{}
	var dead []string
	for _, ev := range w.events {
		switch {
		case w.poison[ev.ID] != 0:
			dead = append(dead, ev.ID)
		case !w.skipped[ev.ID]:
			want[ev.Owner] = append(want[ev.Owner], ev.ID)
		}
	}
	got := map[string][]string{}
	for _, id := range w.accepted {
		got[w.owners[id]] = append(got[w.owners[id]], id)
	}
	for owner := range want {
		if !ordered || owner == "" {
			slices.Sort(got[owner])
			slices.Sort(want[owner])
		}
		if !slices.Equal(got[owner], want[owner]) {
			x.Errorf("owner %q: accepted %v, want %v", owner, got[owner], want[owner])
		}
	}
	slices.Sort(dead)
	if got := x.deadEvents(); !slices.Equal(got, dead) {
		x.Errorf("dead letters: %v, want %v", got, dead)
	}
}
