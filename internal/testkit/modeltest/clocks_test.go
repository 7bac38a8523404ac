package modeltest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

const (
	day              = 24 * time.Hour
	defaultRetention = 30 * day
)

// The endpoints of a timeWorld, which are also their numbers at the receiver.
const (
	healthy   = iota
	flaky     // fails during some operations
	ordered   // fails together with flaky
	paused    // until the end
	idleInbox // an inbox that nobody pulls
	skipping  // disabled during one operation, and then recovered
	endpointKinds
)

// subscribers lists the endpoints of each event type. A delivery in flight keeps its event from
// retention, so the paused endpoint and the failing ones also get events of their own.
var subscribers = map[string][]int{
	"shared":  {healthy, flaky, ordered, paused, idleInbox},
	"held":    {paused},
	"retried": {flaky, ordered},
	"skipped": {skipping},
}

// TestRandomClocksAndDowntime runs real processes with default settings. Every accepted
// event, at each endpoint, must be delivered, pending, a dead letter, or counted as
// expired after its real retention period.
func TestRandomClocksAndDowntime(t *testing.T) {
	testkit.Slow(t)
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				w := newTimeWorld(t, dsn, seed)
				operations := []func(){w.jumpAhead, w.jumpBack, w.stepSlightly, w.startWithWrongClock, w.longDowntime, w.shortDowntime,
					w.outlastDoubt, w.outlastDoubt, w.toggleReceivers, w.recoverAcrossSteps}
				w.publish()
				for _, i := range w.random.Perm(len(operations)) {
					operations[i]()
					w.publish()
					w.checkDeliveries()
				}
				w.recoverAll()
			})
		})
	}
}

// timeWorld is one node on SQLite, or two on PostgreSQL, and the real time as the model knows it.
type timeWorld struct {
	t         *testing.T
	random    *rand.Rand
	dsn       string
	nodes     []*nodetest.Node
	clocks    []*nodetest.Clock
	receiver  *receiver
	endpoints [endpointKinds]string
	failing   bool

	elapsed time.Duration
	events  []*timedEvent
}

type timedEvent struct {
	eventType string
	accepted  time.Duration // timeWorld.elapsed
	// overdue says that the receivers still failed after the event's retention period.
	overdue bool
}

func newTimeWorld(t *testing.T, dsn string, seed uint64) *timeWorld {
	w := &timeWorld{t: t, random: rand.New(rand.NewPCG(seed, 1)), dsn: dsn, receiver: newReceiver(t)}
	w.nodes = []*nodetest.Node{nodetest.New(t, dsn)}
	if dsn != "" {
		w.nodes = append(w.nodes, nodetest.New(t, dsn))
	}
	for _, n := range w.nodes {
		w.clocks = append(w.clocks, n.ShiftableClock())
		n.Start()
	}
	const retries = `"limits":{"attempts":50,"waits_ms":[300000]}`
	settings := [endpointKinds]string{healthy: retries, flaky: retries, ordered: retries + `,"ordering":"sequence"`, paused: retries, skipping: retries}
	for kind, fields := range settings {
		fields += fmt.Sprintf(`,"url":"%s/%d"`, w.receiver.url, kind)
		if kind == idleInbox {
			fields = `"target":"pull"`
		}
		var types []string
		for eventType, kinds := range subscribers {
			if slices.Contains(kinds, kind) {
				types = append(types, strconv.Quote(eventType))
			}
		}
		body := fmt.Sprintf(`{"event_types":[%s],%s}`, strings.Join(types, ","), fields)
		w.endpoints[kind] = w.call("POST", "/v1/webhooks", testkit.Scoped(body)).Get("id").String()
	}
	w.call("PATCH", "/v1/webhooks/"+w.endpoints[paused], `{"paused":true}`)
	return w
}

// call repeats a request on any node until it succeeds, because a jump in time ends leases and connections.
func (w *timeWorld) call(method, path, body string) (response gjson.Result) {
	w.t.Helper()
	node := w.nodes[w.random.IntN(len(w.nodes))]
	var status int
	var err error
	succeeded := testkit.Eventually(time.Minute, func() bool {
		status, response, err = node.Request(nodetest.AdminKey, method, path, body)
		return err == nil && status < http.StatusMultipleChoices
	})
	if !succeeded {
		w.t.Fatalf("%s %s: status %d, %s, %v", method, path, status, response.Raw, err)
	}
	return response
}

func (w *timeWorld) publish() {
	types := []string{"shared", "held", "retried"}
	for _, i := range w.random.Perm(len(types)) {
		w.publishOne(types[i])
	}
}

func (w *timeWorld) publishOne(eventType string) {
	w.call("POST", "/v1/events", fmt.Sprintf(`{"id":"e%[1]d","type":%[2]q,"owner":"shop","data":"DATA-%[1]d-"}`, len(w.events), eventType))
	w.events = append(w.events, &timedEvent{eventType: eventType, accepted: w.elapsed})
}

// advance lets real time pass for the database and for all nodes, running or not.
func (w *timeWorld) advance(d time.Duration) {
	w.elapsed += d
	nodetest.SetDatabaseClock(w.t, w.dsn, w.elapsed)
	for _, c := range w.clocks {
		c.Pass(d)
	}
	for _, ev := range w.events {
		if w.failing && w.expired(ev) {
			ev.overdue = true
		}
	}
}

// run is advance for running nodes. A job that correctly does nothing leaves no sign to wait
// for, so it gives the jobs a moment. A slow machine only makes the test weaker.
func (w *timeWorld) run(d time.Duration) {
	for _, n := range w.nodes {
		n.Call("GET", "/v1/problems", "") // the node reads its clocks before time passes
	}
	w.advance(d)
	<-time.After(500 * time.Millisecond)
}

func (w *timeWorld) expired(ev *timedEvent) bool { return w.elapsed-ev.accepted >= defaultRetention }

func (w *timeWorld) jumpAhead() { w.wrongFor2Minutes(400 * day) }
func (w *timeWorld) jumpBack()  { w.wrongFor2Minutes(-400 * day) }

func (w *timeWorld) stepSlightly() {
	steps := []time.Duration{2 * time.Minute, -2 * time.Minute, time.Hour, -time.Hour, 10 * day, -10 * day}
	w.wrongFor2Minutes(steps[w.random.IntN(len(steps))])
}

// wrongFor2Minutes steps one node after another, so that the leader's clock is wrong in the end.
func (w *timeWorld) wrongFor2Minutes(step time.Duration) {
	for _, i := range w.random.Perm(len(w.nodes)) {
		w.t.Logf("the clock of node %d is off by %v", i, step)
		w.clocks[i].Step(step)
		w.publish()
		w.run(time.Minute)
		w.run(time.Minute)
	}
	w.stepAll(-step)
}

func (w *timeWorld) stepAll(step time.Duration) {
	for _, c := range w.clocks {
		c.Step(step)
	}
}

// recoverAcrossSteps has an endpoint skip events under wrong clocks, and kills a node during the recovery.
func (w *timeWorld) recoverAcrossSteps() {
	w.t.Log("an endpoint skips events, and is recovered")
	path := "/v1/webhooks/" + w.endpoints[skipping]
	w.call("PATCH", path, `{"enabled":false}`)
	steps := []time.Duration{0, -time.Hour, -400 * day, 400 * day}
	for _, i := range w.random.Perm(len(steps)) {
		w.stepAll(steps[i])
		w.publishOne("skipped")
		w.stepAll(-steps[i])
	}
	w.call("PATCH", path, `{"enabled":true}`)
	job := w.call("POST", path+"/replay", `{"status":"undelivered","background":true}`).Get("replay.id").String()
	node := w.nodes[w.random.IntN(len(w.nodes))]
	node.Kill()
	node.Start()
	testkit.WaitFor(w.t, time.Minute, "the recovery to be done", func() bool {
		return w.call("GET", "/v1/replays/"+job, "").Get("state").String() == "done"
	})
}

func (w *timeWorld) startWithWrongClock() {
	i := w.random.IntN(len(w.nodes))
	step := []time.Duration{400 * day, -400 * day}[w.random.IntN(2)]
	w.t.Logf("node %d starts twice with its clock off by %v", i, step)
	w.clocks[i].Step(step)
	for range 2 {
		w.nodes[i].Kill()
		w.nodes[i].Start()
		w.publish()
		w.run(time.Minute)
	}
	w.clocks[i].Step(-step)
}

func (w *timeWorld) longDowntime()  { w.downtime(time.Duration(32+w.random.IntN(29)) * day) }
func (w *timeWorld) shortDowntime() { w.downtime(time.Duration(1+w.random.IntN(20*24)) * time.Hour) }

// downtime begins with a backlog, which the receivers usually accept afterward.
func (w *timeWorld) downtime(d time.Duration) {
	w.setFailing(true)
	w.publish()
	for _, n := range w.nodes {
		n.Kill()
	}
	w.setFailing(w.random.IntN(4) == 0)
	w.t.Logf("all nodes are down for %v", d)
	w.advance(d)
	for _, n := range w.nodes {
		n.Start()
	}
	w.run(time.Minute)
}

func (w *timeWorld) outlastDoubt() {
	w.t.Log("the clocks become trusted")
	w.run(clock.Settle + time.Minute)
}

func (w *timeWorld) toggleReceivers() { w.setFailing(!w.failing) }

func (w *timeWorld) setFailing(failing bool) {
	w.t.Log("receivers fail:", failing)
	status := http.StatusOK
	if failing {
		status = http.StatusInternalServerError
	}
	w.receiver.respondWith(flaky, status)
	w.receiver.respondWith(ordered, status)
	w.failing = failing
	// A retry that the failures have postponed is not waiting for its attempt.
	for _, ev := range w.events {
		if failing && w.expired(ev) {
			ev.overdue = true
		}
	}
}

// checkDeliveries asserts the property, and returns the number of deliveries that are still
// pending at each endpoint.
func (w *timeWorld) checkDeliveries() (pending [endpointKinds]int) {
	w.t.Helper()
	for kind, id := range w.endpoints {
		// A delivery only moves from one of these reads to a later one, so none is missed.
		stored := map[string]string{}
		for _, status := range []string{"pending", "dead"} {
			for _, d := range w.call("GET", "/v1/deliveries?limit=100&webhook_id="+id+"&status="+status, "").Get("items").Array() {
				stored[d.Get("event_id").String()] = status
			}
		}
		delivered := w.delivered(kind)
		endpoint := w.call("GET", "/v1/webhooks/"+id, "")
		var gone []string
		for number, ev := range w.events {
			name := fmt.Sprint("e", number)
			switch {
			case !slices.Contains(subscribers[ev.eventType], kind):
			case delivered[number]:
			case stored[name] == "pending":
				pending[kind]++
			case !w.mayExpire(kind, ev):
				w.t.Fatalf("endpoint %d: %s is %q after %v, but should be delivered or pending", kind, name, stored[name], w.elapsed-ev.accepted)
			default:
				gone = append(gone, name)
			}
		}
		if counted := endpoint.Get("expired_deliveries").Int(); counted < int64(len(gone)) {
			w.t.Fatalf("endpoint %d counts %d expired deliveries, but has lost %s", kind, counted, strings.Join(gone, ", "))
		}
		if !endpoint.Get("enabled").Bool() {
			w.t.Fatalf("endpoint %d was disabled after failing for less than a day", kind)
		}
	}
	return pending
}

func (w *timeWorld) mayExpire(kind int, ev *timedEvent) bool {
	switch kind {
	case healthy, skipping:
		return false
	case flaky, ordered:
		return ev.overdue
	}
	return w.expired(ev)
}

func (w *timeWorld) delivered(kind int) map[int]bool {
	events := map[int]bool{}
	for _, a := range w.receiver.arrivals() {
		if a.endpoint == kind && a.status == http.StatusOK {
			events[a.event] = true
		}
	}
	return events
}

// recoverAll expects every delivery that has not expired to arrive, and retention to run.
func (w *timeWorld) recoverAll() {
	w.setFailing(false)
	w.call("PATCH", "/v1/webhooks/"+w.endpoints[paused], `{"paused":false}`)
	var pending [endpointKinds]int
	var young int
	for range 60 {
		if pending = w.checkDeliveries(); pending[healthy]+pending[flaky]+pending[ordered]+pending[paused]+pending[skipping] > 0 {
			w.run(11 * time.Minute)
			continue
		}
		if young = w.countYoung(); pending[idleInbox] <= young {
			return
		}
		w.run(5 * day) // retention catches up gradually
	}
	w.t.Fatalf("pending deliveries by endpoint: %v; at most %d events are within their retention period", pending, young)
}

// countYoung counts the inbox's events that retention may still keep.
func (w *timeWorld) countYoung() (young int) {
	for _, ev := range w.events {
		if ev.eventType == "shared" && w.elapsed-ev.accepted < defaultRetention+day { // PostgreSQL drops whole days
			young++
		}
	}
	return young
}
