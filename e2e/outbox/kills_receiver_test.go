package outbox_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// killReceiver records the first arrival of each event. A killed node may send it again.
type killReceiver struct {
	mu     sync.Mutex
	seen   map[string]bool // event IDs
	orders []killOrder     // one for each event
}

// killStartNode starts the binary with an ordered endpoint. The outbox must still be empty,
// because an event that is accepted before the endpoint exists has no delivery.
func killStartNode(t *testing.T, url, storeDSN string) (*nodetest.Node, *killReceiver) {
	t.Helper()
	r := &killReceiver{seen: map[string]bool{}}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	n := nodetest.New(t, storeDSN)
	n.Env = append(n.Env, "SUREHOOK_OUTBOX="+url)
	n.Start()
	n.Call(http.MethodPost, "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"ordering":"sequence","batch":{"max_wait_ms":10}}`, server.URL))
	return n, r
}

func (r *killReceiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var batch []struct {
		ID   string    `json:"id"`
		Data killOrder `json:"data"`
	}
	if err := json.NewDecoder(req.Body).Decode(&batch); err != nil {
		w.WriteHeader(http.StatusInternalServerError) // the node was killed while it sent
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, event := range batch {
		if !r.seen[event.ID] {
			r.seen[event.ID] = true
			r.orders = append(r.orders, event.Data)
		}
	}
}

func (r *killReceiver) received() []killOrder {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.orders)
}

// awaitAll returns the received orders once none waits in the table and every stored event has
// arrived. It does not wait for the expected orders, so a lost one fails the test at once.
func (r *killReceiver) awaitAll(t *testing.T, n *nodetest.Node, db *outboxtest.Database) []killOrder {
	t.Helper()
	testkit.WaitFor(t, patience, "every order to leave the outbox", func() bool {
		return db.Int("SELECT count(*) FROM surehook_outbox WHERE "+killWaitingOrder) == 0
	})
	stored := killCountEvents(n)
	testkit.WaitFor(t, patience, fmt.Sprint("all ", stored, " stored events to arrive"), func() bool { return len(r.received()) >= stored })
	return r.received()
}

func killCountEvents(n *nodetest.Node) (count int) {
	for cursor := ""; ; {
		page := n.Call(http.MethodGet, "/v1/events?limit=200&cursor="+cursor, "")
		count += len(page.Get("items").Array())
		cursor = page.Get("next").Str
		if cursor == "" {
			return count
		}
	}
}

// killCompare expects one event for each committed order and no other, in each owner's order.
func killCompare(t *testing.T, committed, received []killOrder) {
	t.Helper()
	wanted := map[killOrder]bool{}
	for _, order := range committed {
		wanted[order] = true
	}
	faults := map[string][]killOrder{}
	report := func(fault string, order killOrder) { faults[fault] = append(faults[fault], order) }
	arrived := map[killOrder]bool{}
	latest := map[int]int{} // the highest serial number of each owner
	for _, order := range received {
		switch {
		case !wanted[order]:
			report("have an event but were not committed", order)
		case arrived[order]:
			report("have more than one event", order)
		case order.Serial < latest[order.Owner]:
			report("arrived after a later order of their owner", order)
		}
		arrived[order] = true
		latest[order.Owner] = max(latest[order.Owner], order.Serial)
	}
	for _, order := range committed {
		if !arrived[order] {
			report("were committed but have no event", order)
		}
	}
	for fault, orders := range faults {
		t.Errorf("%d orders %s, want none among %d; the first is %+v", len(orders), fault, len(committed), orders[0])
	}
}
