package modeltest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// The notice on an endpoint's page stops counting at noticeLimit. A burst is on either side of it.
const noticeLimit = 1000

// The states of an event at an endpoint, besides those of the API. An event that was not meant for it has none.
const stateSkipped = "skipped"

// ledger is one tenant's events and what must have become of them. Whether an event was delivered
// is not modeled: the receiver's record says so.
type ledger struct {
	*world
	tenant  string
	readers []*caller // the platform's key and the tenant's
	console *caller
	targets []*target
	entries []*entry
}

type target struct {
	id                       string
	number                   int
	types                    []string
	filter                   bool // only large amounts
	disabled, paused, failed bool // failed: the receiver responds with 500
	deleted                  bool
	failures                 int // since the last success
	// runs has the status of each event's latest run of attempts, or stateSkipped.
	runs map[*entry]string
}

type entry struct {
	id, eventType string
	number        int
	large         bool
}

func (t *target) path() string { return "/v1/webhooks/" + t.id }

func (t *target) subscribes(e *entry) bool { return slices.Contains(t.types, e.eventType) }

func (t *target) wants(e *entry) bool { return t.subscribes(e) && (e.large || !t.filter) }

func TestStatusesAndCountsEqualTheReceiversLedger(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				l := newLedger(newWorld(t, dsn, seed))
				for range 6 {
					for range 12 {
						l.step()
					}
					l.compare()
				}
				l.deleteWithBacklog()
				l.outage(noticeLimit + 1 - int(seed%3))
			})
		})
	}
}

func newLedger(w *world) *ledger {
	l := &ledger{world: w, tenant: w.admin.call("POST", "/api/v1/app", `{"name":"Ledger"}`).Get("id").Str}
	key := w.admin.call("POST", "/v1/keys", `{"name":"k","tenant_id":%q,"permissions":["read"]}`, l.tenant).Get("key").Str
	l.readers = []*caller{w.admin, w.bearer(key)}
	l.console = w.signIn("/console/login", "key", key)
	l.addTarget()
	l.addTarget()
	return l
}

func (l *ledger) step() {
	t := pick(l.world, l.targets, func(t *target) bool { return !t.deleted })
	operations := []func(*target){l.publishOne, l.publishOne, l.failing(l.publishOne), l.failing(l.publishOne), l.togglePause,
		l.toggleEnabled, l.edit, l.edit, l.replayOne, l.failing(l.replayOne), l.recover, l.cancel}
	if l.random.IntN(25) == 0 {
		operations = []func(*target){l.replace}
	}
	oneOf(l.world, operations...)(t)
	l.drain()
}

func (l *ledger) addTarget() *target {
	t := &target{number: 1000 + len(l.targets), types: []string{"a.b", "c.d"}, runs: map[*entry]string{}}
	t.id = l.admin.call("POST", "/v1/webhooks", `{"url":"%s/%d/","tenant_id":%q,"event_types":%s,"limits":{"attempts":1}}`,
		l.receiver.url, t.number, l.tenant, l.encode(t.types)).Get("id").Str
	l.targets = append(l.targets, t)
	return t
}

func (l *ledger) publishOne(*target) {
	l.publish(1, oneOf(l.world, "a.b", "c.d"), oneOf(l.world, true, false))
}

func (l *ledger) publish(n int, eventType string, large bool) {
	l.note("publish %d of %s from number %d, large: %t", n, eventType, len(l.entries), large)
	var bodies []string
	for range n {
		e := &entry{id: fmt.Sprint("ledger-", len(l.entries)), eventType: eventType, number: len(l.entries), large: large}
		l.entries = append(l.entries, e)
		bodies = append(bodies, fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":%q,"data":{"text":"DATA-%d-","large":%t}}`, e.id, eventType, l.tenant, e.number, large))
		for _, t := range l.targets {
			switch {
			case t.deleted || !t.wants(e):
			case t.disabled:
				t.runs[e] = stateSkipped
			default:
				t.runs[e] = "pending"
			}
		}
	}
	for batch := range slices.Chunk(bodies, 500) {
		l.admin.call("POST", "/v1/events/batch", `{"events":[%s]}`, strings.Join(batch, ","))
	}
}

// drain waits for the pending deliveries that can end, and ends them in the model.
func (l *ledger) drain() {
	l.settle()
	for _, t := range l.targets {
		for e, status := range t.runs {
			switch {
			case status != "pending" || t.paused:
			case t.disabled:
				t.runs[e] = "dead"
			case t.failed:
				t.runs[e] = "dead"
				t.failures++
			default:
				t.runs[e] = "succeeded"
				t.failures = 0
			}
		}
	}
}

func (l *ledger) setReceiver(t *target, failed bool) {
	l.note("receiver %d fails: %t", t.number, failed)
	t.failed = failed
	l.receiver.respondWith(t.number, map[bool]int{false: http.StatusOK, true: http.StatusInternalServerError}[failed])
}

// failing returns an operation during which the endpoint's receiver fails.
func (l *ledger) failing(operation func(*target)) func(*target) {
	return func(t *target) {
		l.setReceiver(t, t.failures <= 2) // more would open the circuit breaker
		operation(t)
		l.drain()
		l.setReceiver(t, false)
	}
}

func (l *ledger) setState(t *target, disabled, paused bool) {
	l.note("endpoint %d is disabled: %t, paused: %t", t.number, disabled, paused)
	t.disabled = disabled
	t.paused = paused
	l.admin.call("PATCH", t.path(), `{"enabled":%t,"paused":%t}`, !disabled, paused)
}

func (l *ledger) togglePause(t *target) { l.setState(t, false, !t.paused) }

func (l *ledger) toggleEnabled(t *target) { l.setState(t, !t.disabled, false) }

func (l *ledger) edit(t *target) {
	t.types = oneOf(l.world, []string{"a.b"}, []string{"c.d"}, []string{"a.b", "c.d"})
	// A queued replay meets the filter again when it is sent, which the model leaves out.
	t.filter = oneOf(l.world, true, false, false) && !t.paused
	l.note("endpoint %d gets the types %s, filter: %t", t.number, t.types, t.filter)
	filter := `"clear":["filter"]`
	if t.filter {
		filter = `"filter":"event.data.large"`
	}
	l.admin.call("PATCH", t.path(), `{"event_types":%s,%s}`, l.encode(t.types), filter)
}

func (l *ledger) replayOne(t *target) {
	e := pick(l.world, l.entries, func(e *entry) bool { return t.wants(e) && t.runs[e] != "" })
	if e == nil || t.disabled {
		return
	}
	l.note("replay event %d at endpoint %d", e.number, t.number)
	l.admin.call("POST", t.path()+"/deliveries/"+e.id+"/replay", "")
	t.runs[e] = "pending"
}

// recover sends everything undelivered, and compares the job's report.
func (l *ledger) recover(t *target) {
	l.note("recover endpoint %d", t.number)
	want := map[string]int64{}
	var queued int64
	for e, status := range l.statuses(t) {
		switch {
		case t.runs[e] == "pending":
			queued++
		case status != "dead" && status != stateSkipped:
		case !t.subscribes(e):
			want["not_subscribed"]++
		case !t.wants(e):
			want["filtered"]++
		default:
			t.runs[e] = "pending"
			queued++
		}
	}
	id := l.admin.call("POST", t.path()+"/replay", `{"status":"undelivered","enable":true}`).Get("replay.id").Str
	t.disabled = false
	t.paused = false
	l.settle()
	job := l.admin.call("GET", "/v1/replays/"+id, "")
	if got := job.Get("queued").Int(); got != queued {
		l.t.Errorf("the recovery of endpoint %d queued %d deliveries, want %d", t.number, got, queued)
	}
	for _, reason := range []string{"not_subscribed", "filtered", "event_unavailable"} {
		if got := job.Get("left_out." + reason).Int(); got != want[reason] {
			l.t.Errorf("the recovery of endpoint %d left out %d as %s, want %d", t.number, got, reason, want[reason])
		}
	}
}

func (l *ledger) cancel(t *target) {
	l.note("cancel at endpoint %d", t.number)
	l.admin.call("POST", "/v1/deliveries/cancel", `{"webhook_id":%q}`, t.id)
	for e, status := range t.runs {
		if status == "pending" {
			t.runs[e] = "canceled"
		}
	}
}

// replace deletes an endpoint, whose deliveries remain, and creates another.
func (l *ledger) replace(t *target) {
	l.note("replace endpoint %d", t.number)
	l.admin.call("DELETE", t.path(), "")
	t.deleted = true
	for e, status := range t.runs {
		if status == "pending" {
			t.runs[e] = "canceled"
		}
	}
	l.addTarget()
}

// deleteWithBacklog deletes an endpoint that has skipped events and pending deliveries.
func (l *ledger) deleteWithBacklog() {
	t := l.addTarget()
	l.setState(t, true, false)
	l.publish(2, "a.b", true)
	l.setState(t, false, true)
	l.publish(3, "a.b", true)
	l.replace(t)
	l.drain()
	l.compare()
}

// outage leaves n failed deliveries and a few skipped events at a new endpoint, and recovers them.
func (l *ledger) outage(n int) {
	t := l.addTarget()
	t.types = []string{"bulk.event"}
	l.admin.call("PATCH", t.path(), `{"event_types":%s}`, l.encode(t.types))
	l.setState(t, false, true)
	l.publish(n, "bulk.event", true)
	l.setState(t, true, false)
	l.publish(7, "bulk.event", true)
	l.drain()
	l.compare()
	l.recover(t)
	l.drain()
	l.compare()
}
