package brokers

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// crashTest sets the size of testCrashes.
type crashTest struct {
	messages int
	chunk    int  // messages that are sent at once
	ordered  bool // the broker keeps the order of a key's messages
}

// runTogether runs subtests that mostly wait, and returns when all have ended. With
// t.Parallel they would get only one slot per core, and would outlast the caller.
func runTogether(t *testing.T, tests map[string]func(*testing.T)) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() { t.Run(name, test) })
	}
	running.Wait()
}

// testBroker runs the tests that every broker must pass. The last one restarts the broker.
func testBroker(t *testing.T, s server, crashes crashTest) {
	// This runs alone, because SQS gives a slow node only three chances to store a message.
	t.Run("formats", func(t *testing.T) { testFormats(t, s.newQueue(t, "formats")) })
	runTogether(t, map[string]func(*testing.T){
		"transform":    func(t *testing.T) { testTransform(t, s.newQueue(t, "transform")) },
		"two nodes":    func(t *testing.T) { testTwoNodes(t, s.newQueue(t, "shared")) },
		"store outage": func(t *testing.T) { testStoreOutage(t, s.newQueue(t, "outage")) },
	})
	t.Run("crashes", func(t *testing.T) { testCrashes(t, s, crashes) })
}

func testFormats(t *testing.T, q queue) {
	n := newNode(t, "", q, ", tenant: acme")
	r := n.subscribe()
	bad := []string{
		`not JSON`,
		`{"data":{}}`,
		`{"type":"order.paid","data":{},"tenant_id":"globex"}`,
		`{"id":"own","type":"order.paid","data":"other content"}`,
	}
	q.send(t, message{key: "k", body: `{"id":"own","type":"order.paid","data":1}`})
	r.await(t, 1)
	for _, body := range bad {
		q.send(t, message{key: "k", body: body})
	}
	q.send(t,
		message{key: "k", body: `{"id":"own","type":"order.paid","data":1}`},
		message{key: "k", body: `{"type":"order.paid","data":2}`},
		message{key: "k", body: `{"specversion":"1.0","id":"ce1","source":"shop","type":"order.paid","data":3}`},
		message{key: "k", body: `4`, headers: map[string]string{"ce_specversion": "1.0", "ce_id": "ce2", "ce_source": "shop", "ce_type": "order.paid"}},
	)
	var got []string
	for _, e := range r.await(t, 4) {
		got = append(got, e.Tenant+" "+string(e.Data))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"acme 1", "acme 2", "acme 3", "acme 4"}) {
		t.Errorf("events: %q", got)
	}
	var dead []string
	testkit.WaitFor(t, patience, "the dead letters", func() bool {
		<-time.After(200 * time.Millisecond)
		dead = q.deadLetters(t)
		return len(dead) >= len(bad)
	})
	if slices.Sort(dead); !slices.Equal(dead, slices.Sorted(slices.Values(bad))) {
		t.Errorf("dead letters: %q", dead)
	}
	n.await("accepted", "4")
	n.await("refused", "4")
	n.await("state", "running")
	listed := n.Call(http.MethodGet, "/v1/sources/in/refusals", "").Get("items").Array()
	for _, item := range listed {
		if item.Get("position").Str == "" || item.Get("reason").Str == "" || !slices.Contains(bad, item.Get("body").Str) {
			t.Errorf("listed: %s", item.Raw)
		}
	}
	if len(listed) != len(bad) {
		t.Errorf("%d messages are listed", len(listed))
	}
}

func testTransform(t *testing.T, q queue) {
	const transform = `body.kind == "noise" ? null : {"type": headers.topic + "." + body.kind, "tenant_id": key, "data": body.order}`
	n := newNode(t, "", q, ", transform: '"+transform+"'")
	r := n.subscribe()
	headers := map[string]string{"topic": "order"}
	q.send(t,
		message{key: "acme", headers: headers, body: `{"kind":"noise"}`},
		message{key: "acme", headers: headers, body: `{"kind":"paid"}`},
		message{key: "acme", headers: headers, body: `{"kind":"paid","order":{"total": 9007199254740993}}`},
	)
	e := r.await(t, 1)[0]
	if got := e.Type + " " + e.Tenant + " " + string(e.Data); got != `order.paid acme {"total": 9007199254740993}` {
		t.Errorf("the event is %s", got)
	}
	n.await("skipped", "1")
	n.await("refused", "1")
}

// numbered returns messages whose data is their number. None has an event ID.
func numbered(from, to int) []message {
	var messages []message
	for i := from; i < to; i++ {
		owner := "o" + strconv.Itoa(i%7)
		messages = append(messages, message{id: "m" + strconv.Itoa(i), key: owner, body: fmt.Sprintf(`{"type":"count","owner":%q,"data":%d}`, owner, i)})
	}
	return messages
}

func testTwoNodes(t *testing.T, q queue) {
	dsn := enginetest.Database(t)
	first := newNode(t, dsn, q, "")
	r := first.subscribe()
	second := newNode(t, dsn, q, "")
	q.send(t, numbered(0, 60)...)
	r.await(t, 60)
	first.await("accepted", "60")
	first.Stop()
	q.send(t, numbered(60, 120)...)
	r.await(t, 120)
	expectOneEventEach(t, second, r, 120, false)
}

func testStoreOutage(t *testing.T, q queue) {
	dsn, err := url.Parse(enginetest.Database(t))
	check(t, err)
	database := newProxy(t, dsn.Host)
	dsn.Host = database.addr
	n := newNode(t, dsn.String(), q, "")
	r := n.subscribe()
	n.await("state", "running")
	database.down.Store(true)
	database.cut()
	q.send(t, numbered(0, 20)...)
	testkit.WaitFor(t, patience, "the source to block", func() bool { return strings.Contains(n.Log.String(), "cannot store a source's messages") })
	database.down.Store(false)
	r.await(t, 20)
	n.await("state", "running")
	expectOneEventEach(t, n, r, 20, false)
	if listed := n.Call(http.MethodGet, "/v1/sources/in/refusals", "").Get("items").Array(); len(listed) > 0 {
		t.Errorf("refused: %v", listed)
	}
}

// testCrashes kills the node repeatedly, and restarts the broker once, while messages are consumed.
func testCrashes(t *testing.T, s server, size crashTest) {
	q := s.newQueue(t, "crashes")
	n := newNode(t, "", q, "")
	r := n.subscribe()
	random := rand.New(rand.NewPCG(34, 1))
	const kills = 5
	chunks := size.messages / size.chunk
	for i := range chunks {
		q.send(t, numbered(i*size.chunk, (i+1)*size.chunk)...)
		r.await(t, i*size.chunk+1+random.IntN(size.chunk/4)) // the node is in the middle of the chunk
		switch {
		case i == chunks/2:
			s.restart(t)
		case i%(chunks/kills) == 0:
			n.Kill()
			n.Start()
		}
	}
	r.await(t, size.messages)
	n.await("lag", "0")
	expectOneEventEach(t, n, r, size.messages, size.ordered)
}

// expectOneEventEach compares the stored events and the delivered ones with the messages.
func expectOneEventEach(t *testing.T, n *node, r *receiver, messages int, ordered bool) {
	t.Helper()
	stored := 0
	for path := "/v1/events?limit=200"; ; {
		page := n.Call(http.MethodGet, path, "")
		stored += len(page.Get("items").Array())
		next := page.Get("next")
		if next.Type != gjson.String {
			break
		}
		path = "/v1/events?limit=200&cursor=" + next.Str
	}
	if stored != messages {
		t.Errorf("%d messages became %d events", messages, stored)
	}
	seen := map[int]bool{}
	for _, e := range r.await(t, messages) {
		number, err := strconv.Atoi(strings.TrimSpace(string(e.Data)))
		check(t, err)
		if seen[number] {
			t.Errorf("message %d became two events", number)
		}
		if ordered && number >= 7 && !seen[number-7] {
			t.Errorf("message %d overtook message %d", number, number-7)
		}
		seen[number] = true
	}
}
