package modeltest

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// delayForever keeps successes unrecorded until something ends the delay.
func delayForever(o *engine.Options) { o.RecordDelay = time.Hour }

// cluster is a world with a second node. Its model is how often each event has arrived.
type cluster struct {
	*world
	second *app.App
	other  *caller        // the admin, at the second node
	want   map[[2]int]int // requests by endpoint and event
}

// delivery is a success that its node has not recorded.
type delivery struct {
	ep *endpoint
	ev *event
}

func TestOperationsOnAnotherNodeFollowDelayedSuccesses(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		for _, delivers := range []bool{false, true} {
			t.Run(fmt.Sprintf("seed %d, the second node delivers: %t", seed, delivers), func(t *testing.T) {
				c := newCluster(t, seed, delivers)
				operations := []func(delivery){c.replayByID, c.replaySucceeded, c.resend, c.sendUndelivered, c.erase,
					c.deleteEvents, c.offboard, c.deleteEndpoint, c.makeOrdered, c.restartFirst}
				for _, i := range c.random.Perm(2 * len(operations)) {
					operations[i%len(operations)](c.delaySuccess())
					c.awaitRequests()
				}
				c.check(c.second.Stop(context.Background()))
				c.restart(nil)
				c.settle()
				if got := c.requests(); !maps.Equal(got, c.want) {
					t.Errorf("requests by endpoint and event:\n got %v\nwant %v", got, c.want)
				}
				c.checkTables()
			})
		}
	}
}

func newCluster(t *testing.T, seed uint64, delivers bool) *cluster {
	c := &cluster{world: newWorld(t, enginetest.Database(t), seed), want: map[[2]int]int{}}
	c.restart(delayForever)
	cfg := c.cfg
	cfg.Listen = testkit.FreeAddr(t)
	cfg.Data = t.TempDir()
	cfg.Deliver = delivers
	var err error
	c.second, err = app.Start(t.Context(), cfg, app.Options{Log: io.Discard, Engine: delayForever})
	c.check(err)
	t.Cleanup(func() { c.check(c.second.Stop(context.Background())) })
	c.other = c.bearer(c.admin.token)
	c.other.url = "http://" + c.second.Addr.String()
	return c
}

// delaySuccess gives a new tenant an endpoint, and publishes until the last success is delayed.
func (c *cluster) delaySuccess() delivery {
	t := &tenant{uid: fmt.Sprint("delayed-", len(c.endpoints))}
	t.id = c.admin.call("POST", "/api/v1/app", `{"name":"A","uid":%q}`, t.uid).Get("id").Str
	ep := &endpoint{number: len(c.endpoints), tenant: t}
	ep.secret = base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "the signing secret of endpoint %05d", ep.number))
	ep.id = c.admin.call("POST", "/v1/webhooks", `{"url":"%s/%d/first","secret":"whsec_%s","tenant_id":%q}`, c.receiver.url, ep.number, ep.secret, t.id).Get("id").Str
	c.endpoints = append(c.endpoints, ep)
	d := delivery{ep: ep}
	testkit.WaitFor(c.t, time.Minute, "a delayed success", func() bool {
		before := c.backlog()
		for range 2 { // the recorder holds the first one outside its backlog
			d.ev = c.send(ep, "")
			c.awaitRequests()
		}
		return c.backlog() > before
	})
	return d
}

func (c *cluster) send(ep *endpoint, owner string) *event {
	ev, data := c.newEvent(ep.tenant, openType)
	c.note("publish event %d for endpoint %d", ev.number, ep.number)
	ev.id = c.admin.call("POST", "/v1/events", `{"type":%q,"data":%s,"tenant_id":%q%s}`, ev.eventType, data, ep.tenant.id, owner).Get("id").Str
	c.want[[2]int{ep.number, ev.number}]++
	return ev
}

func (c *cluster) sum(field string) int64 {
	return c.admin.call("GET", "/v1/system", "").Get(field).Int() + c.other.call("GET", "/v1/system", "").Get(field).Int()
}

func (c *cluster) backlog() int64 { return c.sum("lanes.backlog") }

func (c *cluster) requests() map[[2]int]int {
	got := map[[2]int]int{}
	for _, a := range c.receiver.arrivals() {
		got[[2]int{a.endpoint, a.event}]++
	}
	return got
}

// awaitRequests waits until every expected request has its response, but not until that is recorded.
func (c *cluster) awaitRequests() {
	testkit.WaitFor(c.t, 30*time.Second, "the expected requests", func() bool {
		return maps.Equal(c.requests(), c.want) && c.sum("lanes.in_flight") == 0
	})
}

func (c *cluster) eventsOf(t *tenant) (events []*event) {
	for _, ev := range c.events {
		if ev.tenant == t {
			events = append(events, ev)
		}
	}
	return events
}

func (c *cluster) replayByID(d delivery) {
	c.note("replay event %d", d.ev.number)
	if got := c.other.call("POST", d.ep.path()+"/replay", `{"ids":[%q]}`, d.ev.id); got.Get("in_progress").Int() != 0 {
		c.t.Fatalf("the replay took a finished delivery for one in flight: %s", got.Raw)
	}
	c.want[[2]int{d.ep.number, d.ev.number}]++
}

func (c *cluster) replaySucceeded(d delivery) {
	c.note("replay the successes of endpoint %d", d.ep.number)
	since := time.Now().Add(-time.Hour).Format(time.RFC3339)
	c.other.call("POST", d.ep.path()+"/replay", `{"since":%q,"status":"succeeded","background":%t}`, since, oneOf(c.world, true, false))
	for _, ev := range c.eventsOf(d.ep.tenant) {
		c.want[[2]int{d.ep.number, ev.number}]++
	}
}

func (c *cluster) resend(d delivery) {
	c.note("resend event %d", d.ev.number)
	c.other.call("POST", "/api/v1/app/"+d.ep.tenant.id+"/msg/"+d.ev.id+"/endpoint/"+d.ep.id+"/resend", "")
	c.want[[2]int{d.ep.number, d.ev.number}]++
}

func (c *cluster) sendUndelivered(d delivery) {
	c.note("send what endpoint %d has not received, which is nothing", d.ep.number)
	c.other.call("POST", d.ep.path()+"/replay", `{"status":"undelivered"}`)
}

func (c *cluster) erase(d delivery) {
	c.note("erase event %d", d.ev.number)
	c.other.call("POST", "/v1/erasures", `{"ids":[%q]}`, d.ev.id)
	d.ev.erased = true
	c.checkTables()
}

func (c *cluster) deleteEvents(d delivery) {
	t := d.ep.tenant
	c.note("delete the events of %s", t.uid)
	c.other.call("POST", "/v1/erasures", `{"tenant_id":%q,"delete":true}`, t.id)
	for _, ev := range c.eventsOf(t) {
		ev.erased = true
	}
	if left := c.other.call("GET", "/v1/events?tenant_id="+t.id, "").Get("items.#").Int(); left != 0 {
		c.t.Fatalf("the deletion left %d events", left)
	}
}

func (c *cluster) offboard(d delivery) {
	c.note("offboard %s", d.ep.tenant.uid)
	c.other.call("POST", "/v1/tenants/"+d.ep.tenant.id+"/offboard", "")
	c.deleteEvents(d)
}

func (c *cluster) deleteEndpoint(d delivery) {
	c.note("delete endpoint %d", d.ep.number)
	c.other.call("DELETE", d.ep.path(), "")
}

// makeOrdered expects that a sequence waits neither for the delayed success nor for its own.
func (c *cluster) makeOrdered(d delivery) {
	c.note("order endpoint %d", d.ep.number)
	c.other.call("PATCH", d.ep.path(), `{"ordering":"sequence"}`)
	before := len(c.receiver.arrivals())
	var events []*event
	for range 3 {
		events = append(events, c.send(d.ep, `,"owner":"one"`))
	}
	c.awaitRequests()
	for i, a := range c.receiver.arrivals()[before:] {
		if a.event != events[i].number {
			c.t.Errorf("event %d arrived in place of event %d", a.event, events[i].number)
		}
	}
}

// restartFirst expects that a shutdown repeats nothing.
func (c *cluster) restartFirst(delivery) {
	c.note("restart the first node")
	c.restart(delayForever)
}
