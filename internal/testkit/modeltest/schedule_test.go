package modeltest

import (
	"net/http"
	"time"
)

const (
	soon    = 200 * time.Millisecond // a delay of a few operations
	distant = 24 * time.Hour         // a delay that outlasts the test
)

func (ev *event) isDistant() bool { return time.Until(ev.deliverAt) > distant/2 }

// schedule publishes an event that is due within the next few operations, or not during the test.
func (w *world) schedule(t *tenant) {
	delay := oneOf(w, 30*time.Millisecond, soon, distant)
	ev := w.publishAt(t, time.Now().Add(delay).Truncate(time.Millisecond))
	if oneOf(w, true, false, false) {
		w.cancelEvent(ev)
	}
}

func (w *world) expectEverywhere(ev *event) {
	ev.toAll = true
	for _, ep := range w.endpoints {
		if ep.tenant == ev.tenant && !ev.isDistant() {
			ep.due[ev] = true
		}
	}
}

func (w *world) expectNowhere(ev *event) {
	for _, ep := range w.endpoints {
		delete(ep.due, ev)
	}
}

func (w *world) cancel(t *tenant) {
	if ev := pick(w, w.events, func(ev *event) bool { return ev.tenant == t && !ev.deliverAt.IsZero() }); ev != nil {
		w.cancelEvent(ev)
	}
}

// cancelEvent must succeed unless the event's time has come.
func (w *world) cancelEvent(ev *event) {
	status, text := w.admin.send("POST", "/v1/events/"+ev.id+"/cancel", "")
	w.note("cancel event %d: status %d", ev.number, status)
	tooLate := !ev.canceled && time.Until(ev.deliverAt) < time.Millisecond
	switch {
	case status == http.StatusOK:
		ev.canceled = true
		w.expectNowhere(ev)
	case status != http.StatusConflict || !tooLate:
		w.t.Errorf("canceling event %d: status %d: %s", ev.number, status, text)
	}
}

// awaitSchedule waits for the events that are due during the test.
func (w *world) awaitSchedule() {
	w.awaitDeliveryTimes()
	w.settle()
}

func (w *world) awaitDeliveryTimes() {
	const rounding = 2 * time.Millisecond
	for _, ev := range w.events {
		if !ev.isDistant() {
			<-time.After(time.Until(ev.deliverAt.Add(rounding)))
		}
	}
}

// checkSchedule allows a millisecond, because PostgreSQL's clock is rounded.
func (w *world) checkSchedule(a arrival) {
	ev := w.events[a.event]
	if ev.canceled {
		w.t.Errorf("event %d reached endpoint %d although it was canceled", a.event, a.endpoint)
	}
	if a.at.Add(time.Millisecond).Before(ev.deliverAt) {
		w.t.Errorf("event %d reached endpoint %d %v early", a.event, a.endpoint, ev.deliverAt.Sub(a.at))
	}
}
