package traffic

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/client"
)

const (
	churnTenants  = 100
	churnOrigins  = 20
	changeGap     = time.Minute      // the longest time between two changes of an endpoint
	outageLength  = 20 * time.Second // of a failing receiver in each minute, and the longest pause
	lossTimeout   = 5 * time.Minute  // after which an event that has not arrived is lost
	ledgerMinutes = 10               // longer than a round of changes and lossTimeout together
	tableShare    = 5                // one in this many events comes through the outbox table
	addressedRate = 10               // an upper bound on the addressed events per second

	// These faults are not HTTP statuses.
	faultHang  = -1
	faultReset = -2
)

var faults = []int{http.StatusInternalServerError, http.StatusServiceUnavailable, http.StatusTooManyRequests, faultHang, faultReset}

// quickRetries replaces the default schedule, which would outlast a retention of minutes.
var quickRetries = client.Limits{WaitsMS: []int{1000, 2000, 5000, 10_000}, Attempts: 20}

// ChurnOutcome counts the work of Churn.
type ChurnOutcome struct {
	Events, Deliveries, Faults, Changes int64

	TableEvents, AddressedEvents int64 // among Events
	Subscriptions                int64 // of MCP clients
}

// churn is a changing set of endpoints at receivers that fail and recover.
type churn struct {
	rig           *rig
	origins       []string
	subscriptions sync.Map // by the query of their URL

	lastKey, deliveries, faults, changes atomic.Int64
	addressed, agents                    atomic.Int64
}

// subscription is an endpoint with the events that it has received.
type subscription struct {
	id, tenant, key string

	mu       sync.Mutex
	next     int          // the serial number of the first event that is still to be checked
	received map[int]bool // serial numbers from next on
}

// Churn publishes rate events per second until stop is closed, while endpoints change and receivers
// fail. It returns an error if an event does not reach an endpoint or an MCP subscription that existed
// when it was published, or if an addressed event reaches another endpoint. It needs OutboxTable.
func (d *Deployment) Churn(ctx context.Context, rate int, stop <-chan struct{}) (ChurnOutcome, error) {
	c := &churn{rig: d.rig}
	var events, tableEvents int64
	err := d.run(ctx, func(ctx context.Context) {
		for i := range churnOrigins {
			c.origins = append(c.origins, c.rig.serve(c.receiver(i)))
		}
		c.addAbandoned(ctx)
		c.addEventType(ctx)
		publishing, finish := context.WithCancel(ctx)
		var owners sync.WaitGroup
		for i := range churnTenants {
			s := c.create(ctx, churnTenant(i))
			owners.Go(func() { c.keep(ctx, publishing, s) })
			if i%2 == 0 {
				owners.Go(func() { c.replace(ctx, publishing, churnTenant(i)) })
			}
			if i%tenantsPerAgent == 0 {
				owners.Go(func() { c.runAgent(ctx, publishing, churnTenant(i)) })
			}
		}
		skewed := func(int) string { return churnTenant(rand.IntN(1 + rand.IntN(churnTenants))) }
		rest := load{tenant: skewed, duration: time.Minute, workload: d.config.Workload, begin: time.Now(), stop: stop}
		table := rest
		table.table = c.rig.table
		table.rate = max(1, rate/tableShare)
		rest.rate = max(1, rate-table.rate)
		kept := (rate + addressedRate) * 60 * ledgerMinutes
		var publishers sync.WaitGroup
		publishers.Go(func() { events = c.keepPublishing(ctx, rest, kept) })
		publishers.Go(func() { tableEvents = c.keepPublishing(ctx, table, kept) })
		publishers.Wait()
		finish()
		owners.Wait()
	})
	return ChurnOutcome{Events: events + tableEvents + c.addressed.Load(), Deliveries: c.deliveries.Load(), Faults: c.faults.Load(), Changes: c.changes.Load(),
		TableEvents: tableEvents, AddressedEvents: c.addressed.Load(), Subscriptions: c.agents.Load()}, err
}

// keepPublishing repeats a load until its stop is closed, and limits the ledger to the latest kept events.
func (c *churn) keepPublishing(ctx context.Context, l load, kept int) (events int64) {
	for ; ctx.Err() == nil && !isClosed(l.stop); l.begin = l.begin.Add(l.duration) {
		events += int64(len(c.rig.publish(ctx, l).events))
		c.rig.ledger.keepLatest(kept)
	}
	return events
}

func churnTenant(i int) string { return "tenant-" + strconv.Itoa(i) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// receiver returns the handler of an origin. Every second origin has one outage in each minute.
func (c *churn) receiver(origin int) http.HandlerFunc {
	start := time.Now().Add(-time.Duration(origin) * time.Minute / churnOrigins)
	fault := faults[origin%len(faults)]
	return func(w http.ResponseWriter, req *http.Request) {
		if isChallenge(req) { // also during an outage, so that every subscription can start
			echoChallenge(w, req)
			return
		}
		failing := origin%2 == 0 && time.Since(start)%time.Minute < outageLength
		if failing {
			c.faults.Add(1)
		}
		if failing && fault == faultReset {
			reset(w)
			return
		}
		c.rig.handler(func(ctx context.Context, e *event) int {
			if !failing {
				c.record(req.URL.RawQuery, e)
				return http.StatusNoContent
			}
			if fault == faultHang {
				<-ctx.Done()
				return http.StatusGatewayTimeout
			}
			return fault
		})(w, req)
	}
}

// reset ends a request's connection with a TCP reset.
func reset(w http.ResponseWriter) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	socket := conn.(*tls.Conn).NetConn().(*net.TCPConn)
	_ = socket.SetLinger(0) // these fail only if the node has closed the connection
	_ = socket.Close()
}

func (c *churn) record(key string, e *event) {
	if e.stream.addressee != "" {
		c.recordAddressed(key, e)
		return
	}
	found, ok := c.subscriptions.Load(key)
	if !ok {
		return // the endpoint was deleted
	}
	s := found.(*subscription)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.serial >= s.next {
		s.received[e.serial] = true
	}
}

// call makes a change through a random node.
func (c *churn) call(change func(*client.Client) error) {
	c.request("change an endpoint", change)
	c.changes.Add(1)
}

// request calls a random node. An error fails the run.
func (c *churn) request(purpose string, send func(*client.Client) error) {
	api, err := client.New("http://"+c.rig.nodes[rand.IntN(len(c.rig.nodes))].addr, c.rig.adminKey)
	if err == nil {
		err = send(api.WithPublishRetries(0)) // retries would hide a failure
	}
	if err != nil {
		c.rig.fail(fmt.Errorf("%s: %w", purpose, err))
	}
}

func (c *churn) add(ctx context.Context, in client.WebhookInput) (id string) {
	c.call(func(api *client.Client) error {
		created, err := api.CreateWebhook(ctx, in)
		id = created.ID
		return err
	})
	return id
}

func (c *churn) update(ctx context.Context, id string, patch client.WebhookPatch) {
	c.call(func(api *client.Client) error {
		_, err := api.UpdateWebhook(ctx, id, patch)
		return err
	})
}

// addAbandoned creates two endpoints that never get an event, so that retention
// has dead letters and pending deliveries to delete.
func (c *churn) addAbandoned(ctx context.Context) {
	in := client.WebhookInput{TenantID: churnTenant(0), URL: c.origins[1] + "/rejected", Limits: &client.Limits{Attempts: 1}}
	c.add(ctx, in)
	in.URL = c.origins[1] + "/paused"
	c.update(ctx, c.add(ctx, in), client.WebhookPatch{Paused: new(true)})
}

func (c *churn) randomURL(s *subscription) string {
	return c.origins[rand.IntN(len(c.origins))] + "/" + s.tenant + "?" + s.key
}

// create adds an endpoint, which must get every event that is published after create returns.
func (c *churn) create(ctx context.Context, tenant string) *subscription {
	return c.track(tenant, func(s *subscription) {
		s.id = c.add(ctx, client.WebhookInput{TenantID: tenant, URL: c.randomURL(s), Limits: &quickRetries})
	})
}

// track expects a new subscription to get every event that is published after subscribe returns.
func (c *churn) track(tenant string, subscribe func(*subscription)) *subscription {
	s := &subscription{tenant: tenant, key: fmt.Sprint("endpoint=", c.lastKey.Add(1)), received: map[int]bool{}}
	c.subscriptions.Store(s.key, s)
	subscribe(s)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next = c.rig.ledger.count(tenant)
	return s
}

// keep changes and checks one endpoint for the whole run.
func (c *churn) keep(ctx, publishing context.Context, s *subscription) {
	for publishing.Err() == nil {
		c.change(ctx, publishing, s)
		c.sendAddressed(ctx, s)
		c.check(ctx, s)
	}
	c.check(ctx, s)
}

// replace creates, changes, checks and deletes one endpoint after another. The
// pause gives each a backlog, which its deletion drops.
func (c *churn) replace(ctx, publishing context.Context, tenant string) {
	for publishing.Err() == nil {
		s := c.create(ctx, tenant)
		c.change(ctx, publishing, s)
		c.check(ctx, s)
		c.update(ctx, s.id, client.WebhookPatch{Paused: new(true)})
		sleep(publishing, rand.N(outageLength))
		c.call(func(api *client.Client) error { return api.DeleteWebhook(ctx, s.id) })
		c.subscriptions.Delete(s.key)
	}
}

// change waits, and then makes a random change. Its waits end with the publishing.
func (c *churn) change(ctx, publishing context.Context, s *subscription) {
	sleep(publishing, rand.N(changeGap))
	switch rand.IntN(4) {
	case 0:
		c.update(ctx, s.id, client.WebhookPatch{URL: new(c.randomURL(s)), Enabled: new(true), Headers: &map[string]string{}}) // headers do not follow to another origin
	case 1:
		c.update(ctx, s.id, client.WebhookPatch{Headers: &map[string]string{"X-Revision": strconv.Itoa(rand.Int())}})
	case 2:
		c.update(ctx, s.id, client.WebhookPatch{Paused: new(true)})
		sleep(publishing, rand.N(outageLength))
		c.update(ctx, s.id, client.WebhookPatch{Paused: new(false)})
	default:
		c.call(func(api *client.Client) error {
			_, err := api.RotateSecret(ctx, s.id, time.Hour)
			return err
		})
	}
}

// check waits until the endpoint has accepted every event that was published so far.
func (c *churn) check(ctx context.Context, s *subscription) {
	until := c.rig.ledger.count(s.tenant)
	complete := poll(ctx, lossTimeout, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		for ; s.received[s.next]; s.next++ {
			delete(s.received, s.next)
			c.deliveries.Add(1)
		}
		return s.next >= until
	})
	if !complete {
		c.rig.fail(fmt.Errorf("event %d of %s did not reach %s within %v", s.next, s.tenant, s.id, lossTimeout))
	}
}
