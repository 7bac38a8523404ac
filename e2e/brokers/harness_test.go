// Package brokers tests the surehook binary against real brokers.
package brokers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/nodetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// patience bounds every wait. Brokers start slowly on a busy machine.
const patience = 3 * time.Minute

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// message is what a test sends to a broker.
type message struct {
	id      string // for brokers that need the producer to name a message
	key     string
	headers map[string]string
	body    string
}

// queue is a topic or a queue that has dead letters.
type queue interface {
	// source returns the settings of a source that consumes it, as the inside of a YAML flow mapping.
	source() string
	env() []string
	send(t *testing.T, messages ...message)
	// deadLetters returns the bodies of all dead letters so far.
	deadLetters(t *testing.T) []string
}

// server is a broker.
type server interface {
	newQueue(t *testing.T, name string) queue
	// restart interrupts all connections, and returns when the broker is available again.
	restart(t *testing.T)
}

// node is a server with a source.
type node struct {
	*nodetest.Node
	t *testing.T
}

// newNode starts a node with one source, named "in", or none if q is nil. An empty dsn means SQLite.
func newNode(t *testing.T, dsn string, q queue, extra string) *node {
	t.Helper()
	n := &node{Node: nodetest.New(t, dsn), t: t}
	if q != nil {
		sources := filepath.Join(t.TempDir(), "sources.yaml")
		check(t, os.WriteFile(sources, []byte("sources:\n  - {name: in, "+q.source()+extra+"}\n"), 0o600))
		n.Args = append(n.Args, "--sources", sources)
		n.Env = append(n.Env, q.env()...)
	}
	n.Start()
	return n
}

// await waits until a field of the source's status has a value.
func (n *node) await(field, value string) {
	n.t.Helper()
	var status gjson.Result
	if !testkit.Eventually(patience, func() bool {
		<-time.After(100 * time.Millisecond)
		status = n.Call(http.MethodGet, "/v1/sources", "").Get("items.0")
		return status.Get(field).String() == value
	}) {
		n.t.Fatalf("%s is not %q: %s", field, value, status.Raw)
	}
}

// event is what the receiver got.
type event struct {
	ID       string          `json:"id"`
	Type     string          `json:"type"`
	Tenant   string          `json:"tenant"`
	Sequence int             `json:"sequence"`
	Data     json.RawMessage `json:"data"`
}

// receiver keeps the first arrival of each event.
type receiver struct {
	mu     sync.Mutex
	seen   map[string]bool
	events []event
}

// subscribe creates an ordered endpoint for all events.
func (n *node) subscribe() *receiver {
	n.t.Helper()
	r := &receiver{seen: map[string]bool{}}
	s := httptest.NewServer(r)
	n.t.Cleanup(s.Close)
	n.Call(http.MethodPost, "/v1/webhooks", fmt.Sprintf(`{"platform":true,"url":%q,"ordering":"sequence","batch":{"max_wait_ms":10}}`, s.URL))
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var batch []event
	if err := json.NewDecoder(req.Body).Decode(&batch); err != nil {
		w.WriteHeader(http.StatusInternalServerError) // the node was killed while it sent
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range batch {
		if !r.seen[e.ID] {
			r.seen[e.ID] = true
			e.Data = bytes.Clone(e.Data)
			r.events = append(r.events, e)
		}
	}
}

// await returns the events after at least n have arrived.
func (r *receiver) await(t *testing.T, n int) []event {
	t.Helper()
	var events []event
	if !testkit.Eventually(patience, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		events = r.events
		return len(events) >= n
	}) {
		t.Fatalf("%d events arrived, want %d", len(events), n)
	}
	return events
}
