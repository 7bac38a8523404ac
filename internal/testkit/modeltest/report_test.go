package modeltest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestTheDeliveryReportEqualsTheReceiversLedger(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				testkit.AvoidMidnight()
				m := &reportModel{usageModel: &usageModel{world: newWorld(t, dsn, seed), examples: map[int]bool{}, bytes: map[*tenant]int{}},
					deliveries: map[ledgerKey]string{}, followed: map[string]bool{}, sent: map[ledgerKey]int{}}
				m.live = slices.Clone(m.endpoints)
				for _, tenant := range m.tenants {
					m.add(tenant)
					m.add(tenant)
				}
				for range operationsPerSequence {
					oneOf(m.world, m.publish, m.publish, m.respond, m.replay, m.replay, m.cancel, m.erase, m.replace, m.sendTest)(oneOf(m.world, m.live...))
					m.follow()
					m.settle()
				}
				for _, tenant := range m.tenants {
					m.emptyInbox(tenant)
				}
				m.restart(nil) // which saves the counts
				for _, tenant := range m.tenants {
					m.checkReport(tenant)
				}
				m.checkFeed()
			})
		})
	}
}

// ledgerKey is a delivery, by the numbers that the receiver knows.
type ledgerKey struct{ endpoint, event int }

// reportModel ends deliveries in all ways. Each operation starts on an idle server.
type reportModel struct {
	*usageModel
	live []*endpoint
	// deliveries has each delivery, with its field of the report if it was ended before any request.
	deliveries map[ledgerKey]string

	cursor   string
	followed map[string]bool   // the IDs that /v1/attempts has returned
	sent     map[ledgerKey]int // those among them that reached a receiver
}

func (m *reportModel) add(t *tenant) {
	m.addEndpoint(t)
	ep := m.endpoints[len(m.endpoints)-1]
	m.live = append(m.live, ep)
	if ep.number%2 == 0 {
		m.admin.call("PATCH", ep.path(), `{"ordering":%q}`, oneOf(m.world, "sequence", "none"))
	}
}

func (m *reportModel) publish(ep *endpoint) { m.publishSome(ep.tenant) }

func (m *reportModel) publishSome(t *tenant) (events []*event) {
	for range 1 + m.random.IntN(3) {
		ev, data := m.newData(t)
		ev.id = fmt.Sprint("event-", ev.number)
		m.note("publish event %d for %s", ev.number, t.uid)
		m.admin.call("POST", "/v1/events", `{"id":%q,"type":%q,"tenant_id":%q,"owner":"o","data":%s}`, ev.id, ev.eventType, t.id, data)
		for _, ep := range m.live {
			if ep.tenant == t {
				m.deliveries[ledgerKey{ep.number, ev.number}] = ""
			}
		}
		events = append(events, ev)
	}
	return events
}

func (m *reportModel) respond(ep *endpoint) {
	if ep.number%2 == 0 { // a failed batch is split without using an attempt
		status := oneOf(m.world, http.StatusOK, http.StatusNotFound)
		m.note("endpoint %d responds with %d", ep.number, status)
		m.receiver.respondWith(ep.number, status)
	}
}

func (m *reportModel) replay(ep *endpoint) {
	var ids []string
	for _, ev := range m.events {
		if _, queued := m.deliveries[ledgerKey{ep.number, ev.number}]; queued && !ev.erased && oneOf(m.world, true, false) {
			ids = append(ids, ev.id)
		}
	}
	if ids != nil {
		m.note("replay %v to endpoint %d", ids, ep.number)
		m.admin.call("POST", ep.path()+"/replay", `{"ids":["%s"]}`, strings.Join(ids, `","`))
	}
}

// hold pauses an endpoint, and publishes events whose deliveries to it will end as a field of the report.
func (m *reportModel) hold(ep *endpoint, field string) []*event {
	m.note("hold events at endpoint %d until they are %s", ep.number, field)
	m.admin.call("PATCH", ep.path(), `{"paused":true}`)
	events := m.publishSome(ep.tenant)
	for _, ev := range events {
		m.deliveries[ledgerKey{ep.number, ev.number}] = field
	}
	m.settle()
	m.emptyInbox(ep.tenant)
	return events
}

func (m *reportModel) cancel(ep *endpoint) {
	m.hold(ep, "canceled")
	m.admin.call("POST", "/v1/deliveries/cancel", `{"webhook_id":%q}`, ep.id)
	m.admin.call("PATCH", ep.path(), `{"paused":false}`)
}

func (m *reportModel) erase(ep *endpoint) {
	for _, ev := range m.hold(ep, "expired") {
		m.admin.call("POST", "/v1/erasures", `{"ids":[%q]}`, ev.id)
		ev.erased = true
	}
	m.admin.call("PATCH", ep.path(), `{"paused":false}`)
}

func (m *reportModel) replace(ep *endpoint) {
	m.hold(ep, "canceled")
	m.admin.call("DELETE", ep.path(), "")
	testkit.WaitFor(m.t, time.Minute, "the end of the deleted endpoint's deliveries", func() bool {
		pending := m.admin.call("GET", "/v1/system", "").Get("pending")
		return pending.Get("held").Int()+pending.Get("waiting").Int() == 0
	})
	m.live = slices.DeleteFunc(m.live, func(other *endpoint) bool { return other == ep })
	m.add(ep.tenant)
}

func (m *reportModel) checkReport(t *tenant) {
	pulled := len(t.inbox.pulled)
	want := map[string]int{"deliveries": pulled, "report.succeeded": pulled, "report.succeeded_first_attempt": pulled,
		"report.failed": 0, "report.expired": 0, "report.canceled": 0}
	statuses := map[ledgerKey][]int{}
	attempts := 0
	for _, a := range m.receiver.arrivals() {
		statuses[ledgerKey{a.endpoint, a.event}] = append(statuses[ledgerKey{a.endpoint, a.event}], a.status)
	}
	for d, field := range m.deliveries {
		if m.events[d.event].tenant != t {
			continue
		}
		switch got := statuses[d]; {
		case slices.Contains(got, http.StatusOK):
			field = "succeeded"
			if got[0] == http.StatusOK {
				want["report.succeeded_first_attempt"]++
			}
		case got != nil:
			field = "failed"
		}
		want["report."+field]++
		want["deliveries"]++
		attempts += len(statuses[d])
	}
	m.wantUsage(t, want)

	counted := 0
	for _, n := range m.admin.call("GET", "/v1/stats?tenant_id="+t.uid, "").Get("items.#.attempts").Array() {
		counted += int(n.Int())
	}
	if counted != attempts+pulled {
		m.t.Errorf("the statistics of %s have %d attempts, want %d", t.uid, counted, attempts+pulled)
	}
}

// follow reads the attempts that are new, as a warehouse would.
func (m *reportModel) follow() {
	for more := true; more; {
		page := m.admin.call("GET", fmt.Sprintf("/v1/attempts?limit=%d&cursor=%s", oneOf(m.world, 2, 100), m.cursor), "")
		m.cursor, more = page.Get("next").Str, page.Get("more").Bool()
		for _, a := range page.Get("items").Array() {
			if m.followed[a.Get("id").Str] {
				m.t.Errorf("the attempt %s is listed twice", a.Raw)
			}
			m.followed[a.Get("id").Str] = true
			if a.Get("http_status").Int() != 0 && !a.Get("test").Bool() {
				ep := slices.IndexFunc(m.endpoints, func(ep *endpoint) bool { return ep.id == a.Get("webhook_id").Str })
				m.sent[ledgerKey{ep, number(strings.TrimPrefix(a.Get("event_id").Str, "event-"))}]++
			}
		}
	}
}

func (m *reportModel) checkFeed() {
	want := map[ledgerKey]int{}
	for _, a := range m.receiver.arrivals() {
		if !m.examples[a.event] {
			want[ledgerKey{a.endpoint, a.event}]++
		}
	}
	testkit.WaitFor(m.t, time.Minute, "every request in /v1/attempts", func() bool {
		m.follow()
		return maps.Equal(m.sent, want)
	})
}
