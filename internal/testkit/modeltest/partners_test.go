package modeltest

import (
	"net/http"
	"slices"
	"time"
)

func (w *world) moveToOtherPartner(t *tenant) {
	for former := t.partner; t.partner == former; {
		w.move(t)
	}
}

func (w *world) livePartnerKeys() []*principal {
	return slices.DeleteFunc(slices.Clone(w.partnerKeys), func(p *principal) bool { return p.revoked })
}

// moveWithInbox has the partners read an inbox with events from before and after a move.
// checkInbox notices an event that a partner has acknowledged without getting it.
func (w *world) moveWithInbox(t *tenant) {
	w.publish(t)
	w.moveToOtherPartner(t)
	later := w.publishAt(t, time.Time{})
	for _, p := range w.livePartnerKeys() {
		w.note("%s reads the inbox of %s", p.name, t.uid)
		if p.partner != t.partner {
			if status, text := p.caller.send("GET", t.inbox.path()+"/events", ""); status != http.StatusNotFound {
				w.t.Errorf("%s reads another partner's inbox: status %d: %s", p.name, status, text)
			}
			continue
		}
		for w.readInboxAs(p, t, oneOf(w, "?limit=1", "")) {
			continue
		}
		if !t.inbox.pulled[later] {
			w.t.Errorf("%s cannot pull event %d", p.name, later.number)
		}
	}
}

// moveWithSchedule has the partners try to cancel an event from before a move.
func (w *world) moveWithSchedule(t *tenant) {
	ev := w.publishAt(t, time.Now().Add(distant).Truncate(time.Millisecond))
	w.moveToOtherPartner(t)
	for _, p := range w.livePartnerKeys() {
		for _, query := range []string{"", "?tenant_id=" + t.id} {
			if status, text := p.caller.send("POST", "/v1/events/"+ev.id+"/cancel"+query, ""); status < http.StatusBadRequest {
				w.t.Fatalf("%s canceled event %d after its tenant had moved: %s", p.name, ev.number, text)
			}
		}
	}
	if oneOf(w, true, false) {
		w.cancelEvent(ev)
	}
}
