package engine_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

// lateFilter costs too much to run when an event is published, so it runs before the first attempt.
const lateFilter = `lists.range(600).exists(i, i < 0) || event.data.wanted`

// tenantCase is the settings of one endpoint, with its receiver and its events.
type tenantCase struct {
	profile string
	filter  string
	ordered bool
	limits  surehook.Limits
	batch   surehook.Batch

	delay    time.Duration // of each response
	statuses []int         // the receiver responds with these in turn

	events, owners int
	wantedEvery    int // the filter accepts one event in this many; 0 for none
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawCustomer(r *rand.Rand) tenantCase {
	c := tenantCase{
		filter:  pick(r, "", "", `event.data.wanted`, lateFilter, lateFilter),
		ordered: r.IntN(3) == 0,
		limits: surehook.Limits{Rate: pick(r, 0, 0, 0.01, 0.11, 0.2, 0.5, 5), Concurrency: pick(r, 0, 1, 1, 2, 8),
			Timeout: pick(r, time.Second, 30*time.Second, time.Minute, time.Minute)},
		delay:    pick(r, 0, 5*time.Second, 40*time.Second, 59*time.Second, 70*time.Second),
		statuses: pick(r, []int{204}, []int{204}, []int{400}, []int{413}, []int{500}, []int{429}, []int{204, 400, 400, 400, 400}, []int{204, 503}),
		events:   pick(r, 5, 80, 150), owners: pick(r, 1, 4, 150), wantedEvery: pick(r, 0, 0, 1, 60),
	}
	if r.IntN(2) == 0 {
		c.batch = surehook.Batch{MaxEvents: pick(r, 2, 16, 64, 256), MaxWait: pick(r, 0, time.Second, time.Minute)}
	}
	return c
}

// customerNet has a receiver in memory for each customer, whose index is the last byte of its address.
type customerNet struct {
	customers []tenantCase
	closed    chan struct{}
	serving   sync.WaitGroup

	mu       sync.Mutex
	requests map[int]int // by customer
}

func (n *customerNet) dial(_ context.Context, to netip.AddrPort) (net.Conn, error) {
	client, server := net.Pipe()
	n.serving.Go(func() {
		defer func() { _ = server.Close() }()
		n.serve(server, int(to.Addr().As4()[3]))
	})
	return client, nil
}

func (n *customerNet) serve(conn net.Conn, index int) {
	request, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, request.Body)
	c := n.customers[index]
	n.mu.Lock()
	status := c.statuses[n.requests[index]%len(c.statuses)]
	n.requests[index]++
	n.mu.Unlock()
	select {
	case <-time.After(c.delay):
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d X\r\nRetry-After: 30\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", status)
	case <-n.closed:
	}
}

// startCustomers publishes each customer's events. It must run in a bubble.
func startCustomers(t *testing.T, customers []tenantCase, change ...func(*engine.Options)) *engine.Engine {
	receivers := &customerNet{customers: customers, closed: make(chan struct{}), requests: map[int]int{}}
	t.Cleanup(receivers.serving.Wait)
	store, err := sqlite.Open(t.Context(), enginetest.MigratedFile(t, t.TempDir()), sqlite.Options{Sync: sqlite.Normal})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	options := engine.Options{Store: store, Dial: receivers.dial, AllowNetworks: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}}
	for _, f := range change {
		f(&options)
	}
	e := enginetest.Start(t, options)
	t.Cleanup(func() { close(receivers.closed) })
	for i, c := range customers {
		tenant := fmt.Sprint("tenant", i)
		w := engine.Webhook{URL: fmt.Sprintf("http://10.0.1.%d/in", i), Tenant: tenant, Profile: c.profile, Filter: c.filter, Ordered: c.ordered, Limits: c.limits, Batch: c.batch}
		if _, _, err := e.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{}); err != nil {
			t.Fatalf("the endpoint of %+v is refused, want it to be valid: %v", c, err)
		}
		events := make([]surehook.Event, c.events)
		for k := range events {
			wanted := c.wantedEvery > 0 && k%c.wantedEvery == 0
			events[k] = surehook.Event{Type: "a", Tenant: tenant, Owner: fmt.Sprint("owner", k%c.owners), Data: fmt.Appendf(nil, `{"wanted":%t}`, wanted)}
		}
		if _, err := e.Enqueue(t.Context(), events...); err != nil {
			t.Fatal(err)
		}
	}
	return e
}

// requireNoPage lets the customers' deliveries run, and fails at the first problem that would page the operator.
func requireNoPage(t *testing.T, customers []tenantCase) {
	const step, total = 10 * time.Second, 7 * time.Minute
	e := startCustomers(t, customers)
	parts := engineparts.Of(e)
	for elapsed := step; elapsed <= total; elapsed += step {
		<-time.After(step)
		if stalls := parts.Background.Stalls(); stalls != "" {
			t.Fatalf("after %s these endpoints are stalled, want none: %s\n%s", elapsed, stalls, describeStalled(t, e, customers, stalls))
		}
		if err := e.StoreFailure(); err != nil {
			t.Fatalf("after %s the store is reported as failing, want no problem: %v", elapsed, err)
		}
		if faults := parts.Faults.Current(); len(faults) > 0 {
			t.Fatalf("after %s the node has the faults %+v, want none", elapsed, faults)
		}
	}
}

func describeStalled(t *testing.T, e *engine.Engine, customers []tenantCase, stalls string) (text string) {
	for i, c := range customers {
		found, err := e.Store().ListEndpoints(t.Context(), surehook.EndpointFilter{Tenant: fmt.Sprint("tenant", i)}, surehook.Page{Limit: 1})
		if err == nil && strings.Contains(stalls, found[0].ID) {
			text += fmt.Sprintf("%s: %+v\n", found[0].ID, c)
		}
	}
	return text
}

func TestDecisionsWithoutAnAttemptAreNoStall(t *testing.T) {
	for name, c := range map[string]tenantCase{
		"a filter rejects deliveries at a low rate": {filter: lateFilter, limits: surehook.Limits{Rate: 0.5}, statuses: []int{204}, events: 200, owners: 1},
		"a slow receiver refuses each half of a batch": {batch: surehook.Batch{MaxEvents: 256, MaxWait: time.Second}, limits: surehook.Limits{Timeout: time.Minute, Concurrency: 1},
			delay: 40 * time.Second, statuses: []int{400}, events: 600, owners: 1},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Bubble(t, func(t *testing.T) { requireNoPage(t, []tenantCase{c}) })
		})
	}
}

func TestNoTenantsSettingsPageTheOperator(t *testing.T) {
	testkit.SkipUnderRace(t, "it repeats code that other tests cover there")
	for seed := range uint64(testkit.Size(2, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			customers := make([]tenantCase, 24)
			for i := range customers {
				customers[i] = drawCustomer(r)
			}
			testkit.Bubble(t, func(t *testing.T) { requireNoPage(t, customers) })
		})
	}
}
