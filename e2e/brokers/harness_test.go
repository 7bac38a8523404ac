// Package brokers tests the surehook binary against real brokers.
package brokers

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// patience bounds every wait. Brokers start slowly on a busy machine.
const patience = 3 * time.Minute

const adminKey = "whk_test_0123456789abcdef0123456789abcdef0123456789"

var binary string

var deliveryLines = regexp.MustCompile(`.*"msg":"delivered".*\n`)

func TestMain(m *testing.M) {
	flag.Parse()
	if testkit.Minimal() {
		return
	}
	dir, err := os.MkdirTemp("", "brokers")
	if err == nil {
		binary = filepath.Join(dir, "surehook")
		err = testkit.Build(context.Background(), binary)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := pgserver.Main(m)
	_ = os.RemoveAll(dir) // a temporary directory
	os.Exit(code)
}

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

// node is a surehook process that can be killed and started again.
type node struct {
	t    *testing.T
	addr string
	args []string
	env  []string
	cmd  *exec.Cmd
	log  testkit.Buffer
}

// newNode starts a node with one source, named "in", or none if q is nil. An empty dsn means SQLite.
func newNode(t *testing.T, dsn string, q queue, extra string) *node {
	t.Helper()
	dir := t.TempDir()
	n := &node{t: t, addr: testkit.FreeAddr(t)}
	n.args = []string{"serve", "--listen", n.addr, "--data", filepath.Join(dir, "data"), "--allow-networks", "127.0.0.0/8"}
	n.env = []string{"SUREHOOK_ADMIN_KEY=" + adminKey, "SUREHOOK_MASTER_KEY=" + strings.Repeat("Ab1", 14) + "A="}
	if q != nil {
		sources := filepath.Join(dir, "sources.yaml")
		check(t, os.WriteFile(sources, []byte("sources:\n  - {name: in, "+q.source()+extra+"}\n"), 0o600))
		n.args = append(n.args, "--sources", sources)
		n.env = append(n.env, q.env()...)
	}
	if dsn != "" {
		n.env = append(n.env, "SUREHOOK_DATABASE="+dsn)
	}
	t.Cleanup(func() {
		n.kill()
		if t.Failed() {
			log := deliveryLines.ReplaceAllString(n.log.String(), "")
			t.Log(log[max(len(log)-4000, 0):])
		}
	})
	n.start()
	return n
}

func (n *node) start() {
	n.t.Helper()
	n.cmd = exec.CommandContext(context.Background(), binary, n.args...)
	n.cmd.Env = n.env
	n.cmd.Stderr = &n.log
	check(n.t, n.cmd.Start())
	testkit.WaitFor(n.t, patience, "the node to start", func() bool {
		if strings.Contains(n.log.String(), "invalid configuration") {
			n.t.Fatal("the node refused its configuration")
		}
		_, err := n.request(http.MethodGet, "/v1/webhooks", "")
		return err == nil
	})
}

func (n *node) kill() {
	_ = n.cmd.Process.Kill() // it may have exited
	_ = n.cmd.Wait()
}

func (n *node) request(method, path, body string) (gjson.Result, error) {
	req, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.addr+path, strings.NewReader(body))
	if err != nil {
		return gjson.Result{}, err
	}
	req.Header.Set("Authorization", "Bearer "+adminKey)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return gjson.Result{}, err
	}
	defer func() { _ = res.Body.Close() }()
	out, err := io.ReadAll(res.Body)
	if err != nil {
		return gjson.Result{}, err
	}
	if res.StatusCode >= http.StatusMultipleChoices {
		return gjson.Result{}, fmt.Errorf("%s %s: %s", method, path, out)
	}
	return gjson.ParseBytes(out), nil
}

func (n *node) call(method, path, body string) gjson.Result {
	n.t.Helper()
	out, err := n.request(method, path, body)
	check(n.t, err)
	return out
}

// await waits until a field of the source's status has a value.
func (n *node) await(field, value string) {
	n.t.Helper()
	var status gjson.Result
	if !testkit.Eventually(patience, func() bool {
		<-time.After(100 * time.Millisecond)
		status = n.call(http.MethodGet, "/v1/sources", "").Get("items.0")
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
	n.call(http.MethodPost, "/v1/webhooks", fmt.Sprintf(`{"url":%q,"ordering":"sequence","batch":{"max_wait_ms":10}}`, s.URL))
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
