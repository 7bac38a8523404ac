package operations

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	killAlways  = 1000           // failures of an event that the receiver never accepts
	killDistant = 24 * time.Hour // the delay of an event that is pending until the test cancels it
)

var (
	killTenants = []string{"acme", "globex"}
	killTypes   = []string{"order.paid", "order.shipped", "user.created"}
)

type killEndpoint struct {
	id, tenant, path string
	ordered          bool
}

type killEvent struct {
	id, tenant, kind, owner string
	delay                   time.Duration // 0 unless it is scheduled
	failures                int           // requests that each endpoint refuses first
	createdAt               time.Time
	deliveries              []*killDelivery
	erased, canceled        bool
}

type killDelivery struct {
	event    *killEvent
	endpoint *killEndpoint

	selected bool // a cancellation has covered it, whatever its status was
	canceled bool
	// A canceled or erased delivery is closed once none of its requests can be in flight.
	closed         bool
	sentWhenClosed int
}

func (d *killDelivery) String() string { return d.event.id + " at " + d.endpoint.path }

func (k *killRun) createEndpoint() { k.addEndpoint(pick(k, killTenants), k.random.IntN(2) == 0) }

func (k *killRun) addEndpoint(tenant string, ordered bool) {
	ep := &killEndpoint{tenant: tenant, path: fmt.Sprint("/", len(k.endpoints)), ordered: ordered}
	k.t.Log("create the endpoint", ep.path)
	ordering := "none"
	if ordered {
		ordering = "sequence"
	}
	ep.id = k.node().Call("POST", "/v1/webhooks", fmt.Sprintf(`{"url":%q,"tenant_id":%q,"ordering":%q,"limits":{"waits_ms":[100,100]}}`,
		k.receiver.URL+ep.path, tenant, ordering)).Get("id").Str
	k.endpoints = append(k.endpoints, ep)
}

func (k *killRun) randomEvent() *killEvent {
	return &killEvent{
		tenant:   pick(k, killTenants),
		kind:     pick(k, killTypes),
		owner:    pick(k, []string{"", "ann", "bob"}),
		delay:    pick(k, []time.Duration{0, 0, 0, 0, 2 * time.Second, killDistant}),
		failures: pick(k, []int{0, 0, 0, 0, 1, 1, killAlways}),
	}
}

func (k *killRun) publish(e *killEvent) {
	e.id = fmt.Sprint("event-", len(k.events))
	body := map[string]any{"id": e.id, "type": e.kind, "tenant_id": e.tenant, "data": map[string]int{"failures": e.failures}}
	if e.owner != "" {
		body["identity_id"] = e.owner // which is the default owner
	}
	if e.delay > 0 {
		body["deliver_at"] = time.Now().Add(e.delay)
	}
	node := k.node()
	publish(k.t, node, k.encode(body))
	e.createdAt = node.Call("GET", "/v1/events/"+e.id, "").Get("created_at").Time()
	for _, ep := range k.endpoints {
		if ep.tenant == e.tenant {
			e.deliveries = append(e.deliveries, &killDelivery{event: e, endpoint: ep})
		}
	}
	k.events = append(k.events, e)
}

func (k *killRun) encode(body map[string]any) string {
	text, err := json.Marshal(body)
	check(k.t, err)
	return string(text)
}

// killReceiver refuses each event as often as its data says.
type killReceiver struct {
	*receivertest.Receiver
	mu       sync.Mutex
	arrivals map[string]killArrivals // by killDelivery.String
}

type killArrivals struct {
	first, count int // first is the number of the first request among all
}

func newKillReceiver(t *testing.T) *killReceiver {
	t.Helper()
	r := &killReceiver{arrivals: map[string]killArrivals{}}
	r.Receiver = receivertest.New(t, r.answer)
	return r
}

func (r *killReceiver) answer(n int, req receivertest.Request) receivertest.Answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := req.ID() + " at " + strings.Fields(req.Line)[1]
	a := r.arrivals[name]
	if a.count++; a.count == 1 {
		a.first = n
	}
	r.arrivals[name] = a
	answer := receivertest.Answer{Delay: 30 * time.Millisecond} // so that operations meet requests in flight
	if int64(a.count) <= gjson.GetBytes(req.Body, "data.failures").Int() {
		answer.Status = http.StatusBadRequest // it is retried, but opens no circuit breaker
	}
	return answer
}

func (r *killReceiver) of(d *killDelivery) killArrivals {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.arrivals[d.String()]
}

func (r *killReceiver) accepted(d *killDelivery) bool { return r.of(d).count > d.event.failures }
