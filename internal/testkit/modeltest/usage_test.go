package modeltest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// usageFilters accept the events that have the item 1. Long lists are too costly for the second at fan-out.
var usageFilters = []string{"", `event.data.items[0] == 1`, `event.data.items.exists(n, n == 1)`}

func TestUsageEqualsTheReceiversCount(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				testkit.AvoidMidnight()
				u := &usageModel{world: newWorld(t, dsn, seed), examples: map[int]bool{}, bytes: map[*tenant]int{}}
				for _, tenant := range u.tenants {
					u.addFilteredEndpoints(tenant)
				}
				for range operationsPerSequence {
					u.step()
				}
				for _, ep := range u.endpoints {
					u.admin.call("PATCH", ep.path(), `{"paused":false}`)
				}
				u.settle()
				for _, tenant := range u.tenants {
					u.emptyInbox(tenant)
				}
				u.restart(nil) // which saves the counts
				for _, tenant := range u.tenants {
					u.checkUsage(tenant)
				}
			})
		})
	}
}

// usageModel has only operations after which every accepted delivery reaches its receiver.
type usageModel struct {
	*world
	examples map[int]bool // the numbers of tests and examples
	bytes    map[*tenant]int
}

func (u *usageModel) addFilteredEndpoints(t *tenant) {
	for _, filter := range usageFilters {
		for range 2 { // every second endpoint gets batches
			u.createEndpoint(t, oneOf(u.world, true, false))
			if filter != "" {
				u.admin.call("PATCH", u.endpoints[len(u.endpoints)-1].path(), `{"filter":%q}`, filter)
			}
		}
	}
	u.admin.call("PATCH", t.inbox.path(), `{"filter":%q}`, usageFilters[2])
}

func (u *usageModel) step() {
	ep := oneOf(u.world, u.endpoints...)
	oneOf(u.world, u.publishBatch, u.publishBatch, u.sendTest, u.sendExample, u.replay, u.pause)(ep)
}

func (u *usageModel) newData(t *tenant) (*event, string) {
	ev, _ := u.newEvent(t, openType)
	zeros := strings.Repeat(",0", oneOf(u.world, 0, 100, 500))
	data := fmt.Sprintf(`{"text":"DATA-%d-","items":[%d%s]}`, ev.number, u.random.IntN(2), zeros)
	u.bytes[t] += len(data)
	return ev, data
}

func (u *usageModel) publishBatch(ep *endpoint) {
	var events []string
	for range 1 + u.random.IntN(4) {
		ev, data := u.newData(ep.tenant)
		ev.id = fmt.Sprint("event-", ev.number)
		events = append(events, fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":%q,"data":%s}`, ev.id, ev.eventType, ep.tenant.id, data))
	}
	u.note("publish %d events for %s", len(events), ep.tenant.uid)
	for range oneOf(u.world, 1, 1, 2) { // a repeat is a duplicate
		u.admin.call("POST", "/v1/events/batch", `{"events":[%s]}`, strings.Join(events, ","))
	}
}

func (u *usageModel) sendTest(ep *endpoint) {
	ev, data := u.newData(ep.tenant)
	u.note("test endpoint %d with event %d", ep.number, ev.number)
	u.examples[ev.number] = true
	u.admin.call("POST", ep.path()+"/test", `{"data":%s}`, data)
}

func (u *usageModel) sendExample(ep *endpoint) {
	ev, data := u.newData(ep.tenant)
	u.note("send example %d to endpoint %d", ev.number, ep.number)
	u.examples[ev.number] = true
	u.admin.call("POST", "/api/v1/app/"+ep.tenant.id+"/endpoint/"+ep.id+"/send-example", `{"eventType":%q,"payload":%s}`, ev.eventType, data)
}

func (u *usageModel) replay(ep *endpoint) {
	u.note("replay to endpoint %d", ep.number)
	since := time.Now().Add(-time.Hour).Format(time.RFC3339)
	path := oneOf(u.world, ep.path()+"/replay", "/api/v1/app/"+ep.tenant.id+"/endpoint/"+ep.id+"/bulk-replay")
	u.admin.send("POST", path, fmt.Sprintf(`{"since":%q}`, since)) // it may be refused while a delivery is in flight
	testkit.WaitFor(u.t, time.Minute, "the replay", func() bool {
		return !u.admin.call("GET", "/api/v1/background-task?status=running", "").Get("data.0").Exists()
	})
}

// pause also changes the receiver's response, because failed attempts count too.
func (u *usageModel) pause(ep *endpoint) {
	paused := oneOf(u.world, true, false)
	u.note("endpoint %d is paused: %t", ep.number, paused)
	u.admin.call("PATCH", ep.path(), `{"paused":%t}`, paused)
	if ep.number%2 == 0 { // a failed batch is split without using an attempt
		u.receiver.respondWith(ep.number, oneOf(u.world, http.StatusOK, http.StatusNotFound))
	}
}

func (u *usageModel) emptyInbox(t *tenant) {
	testkit.WaitFor(u.t, time.Minute, "an empty inbox", func() bool {
		u.readInbox(t)
		return !u.admin.call("GET", "/v1/deliveries?status=pending&webhook_id="+t.inbox.id, "").Get("items.0").Exists()
	})
}

func (u *usageModel) checkUsage(t *tenant) {
	want := map[string]int{"bytes": u.bytes[t], "deliveries": len(t.inbox.pulled)}
	for _, ev := range u.events {
		if ev.tenant == t && !u.examples[ev.number] {
			want["events"]++
		}
	}
	received := map[[2]int]bool{}
	for _, a := range u.receiver.arrivals() {
		if u.events[a.event].tenant == t && !u.examples[a.event] {
			received[[2]int{a.endpoint, a.event}] = true
			want["attempts"]++
		}
	}
	want["deliveries"] += len(received)
	u.wantUsage(t, want)
}

func (u *usageModel) wantUsage(t *tenant, want map[string]int) {
	got := u.admin.call("GET", "/v1/usage?group_by=tenant&tenant_id="+t.uid, "").Get("items.0")
	for count, n := range want {
		if got.Get(count).Int() != int64(n) {
			u.t.Errorf("the usage of %s is %s, want %d %s", t.uid, got.Raw, n, count)
		}
	}
}

func TestTheUsageOfADeletedApplicationNeedsItsID(t *testing.T) {
	w := newWorld(t, "", *firstSeed)
	app := w.tenants[0]
	w.publish(app)
	w.deleteTenant(app)
	w.restart(nil)
	if status, text := w.admin.send("GET", "/v1/usage?tenant_id="+app.uid, ""); status != http.StatusBadRequest || !strings.Contains(text, app.id) {
		t.Errorf("by its uid: status %d: %s", status, text)
	}
	if got := w.admin.call("GET", "/v1/usage?tenant_id="+app.id, ""); got.Get("items.0.events").Int() != 1 {
		t.Errorf("by its ID: %s", got.Raw)
	}
}
