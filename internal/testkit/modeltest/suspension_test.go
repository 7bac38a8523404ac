package modeltest

import (
	"net/http"
	"slices"
)

// suspend keeps a tenant suspended while events are published for it. The final checks
// expect them to arrive afterward.
func (w *world) suspend(t *tenant) {
	w.awaitSchedule() // so that no request is in flight
	w.note("suspend %s for a while", t.uid)
	w.admin.call("PATCH", "/v1/tenants/"+w.name(t), `{"status":"suspended"}`)
	arrivals, events := len(w.receiver.arrivals()), len(w.events)
	w.publish(t)
	oneOf(w, w.publish, w.schedule, w.move, w.addEndpoint)(t)
	w.awaitSchedule()

	for _, a := range w.receiver.arrivals()[arrivals:] {
		if w.endpoints[a.endpoint].tenant == t {
			w.t.Errorf("event %d reached endpoint %d while its tenant was suspended", a.event, a.endpoint)
		}
	}
	if slices.ContainsFunc(w.events[events:], func(ev *event) bool { return t.inbox.pulled[ev] }) {
		w.t.Errorf("the inbox of %s was read while it was suspended", t.uid)
	}
	w.checkRefusals(t)
	w.admin.call("PATCH", "/v1/tenants/"+w.name(t), `{"status":"active"}`)
}

// checkRefusals expects 403 for the credentials of a suspended tenant, and for no others.
func (w *world) checkRefusals(suspended *tenant) {
	for _, p := range w.principals {
		for _, path := range []string{"/v1/events", "/api/v1/event-type", "/console/events", "/portal/events"} {
			if p.revoked || !p.uses(path) {
				continue
			}
			if status, _ := p.caller.send("GET", path, ""); (status == http.StatusForbidden) != (p.tenant == suspended) {
				w.t.Errorf("%s gets status %d for %s while %s is suspended", p.name, status, path, suspended.uid)
			}
		}
	}
}
