package modeltest

import (
	"net/http"
	"slices"
)

// recoverAll repairs every receiver, and does what the product suggests.
func (w *world) recoverAll() {
	for _, ep := range w.endpoints {
		if ep.deleted {
			continue
		}
		state := w.admin.call("GET", ep.path(), "")
		outage := w.outage(ep)
		w.receiver.respondWith(ep.number, http.StatusOK)
		w.admin.call("PATCH", ep.path(), `{"paused":false}`)
		w.enable(ep)
		w.settle()
		if state.Get("disabled_reason").Str == "gone" {
			w.requireArrived(ep, outage, "the replay that enabling offered")
		}
		if ep.number%2 == 1 { // the others recover through their dead letters alone
			w.admin.call("POST", ep.path()+"/replay", `{"status":"undelivered"}`)
			w.settle()
			w.requireArrived(ep, w.events, "sending everything undelivered")
		}
		for _, letter := range w.admin.call("GET", "/v1/dead-letters?webhook_id="+ep.id, "").Get("items").Array() {
			w.admin.send("POST", "/v1/dead-letters/replay", `{"ids":[`+letter.Get("id").Raw+`]}`) // refused if the event was erased
		}
		w.settle()
		w.requireArrived(ep, w.events, "replaying the dead letters")
	}
}

// outage returns the events that were published after an endpoint's last success.
func (w *world) outage(ep *endpoint) []*event {
	first := 0
	for _, a := range w.receiver.arrivals() {
		if a.endpoint == ep.number && a.status == http.StatusOK {
			first = a.published
		}
	}
	return w.events[first:]
}

func (w *world) requireArrived(ep *endpoint, events []*event, after string) {
	arrivals := w.receiver.arrivals()
	for _, ev := range events {
		if !ep.due[ev] || ev.erased {
			continue
		}
		delivers := func(a arrival) bool {
			return a.endpoint == ep.number && a.event == ev.number && a.status == http.StatusOK
		}
		if !slices.ContainsFunc(arrivals, delivers) {
			w.t.Errorf("event %d has not reached endpoint %d after %s", ev.number, ep.number, after)
		}
	}
}

func (w *world) checkArrivals() {
	for _, t := range w.tenants {
		if !t.deleted {
			w.checkInbox(t)
		}
	}
	for _, a := range w.receiver.arrivals() {
		w.checkSchedule(a)
		w.checkAddress(a)
		if w.events[a.event].tenant != w.endpoints[a.endpoint].tenant {
			w.t.Errorf("event %d reached endpoint %d of another tenant", a.event, a.endpoint)
		}
	}
}
