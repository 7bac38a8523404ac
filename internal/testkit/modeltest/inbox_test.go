package modeltest

import (
	"net/http"
	"slices"
	"time"
)

// inbox is a tenant's pull endpoint. It is read whenever the model waits for the server.
type inbox struct {
	id      string
	since   int // the number of events when it was created
	pulled  map[*event]bool
	outages []outage
}

// outage is a time during which an inbox was disabled. Each end is known only as the
// interval of its request.
type outage struct {
	disabling, disabled, enabling, enabled time.Time

	events int // published before it; a later copy of one keeps a time that has passed
}

func (in *inbox) path() string { return "/v1/webhooks/" + in.id }

func (w *world) addInbox(t *tenant) {
	id := w.admin.call("POST", "/v1/webhooks", `{"target":"pull","tenant_id":%q}`, w.name(t)).Get("id").Str
	t.inbox = &inbox{id: id, since: len(w.events), pulled: make(map[*event]bool)}
}

// disableInbox keeps a pull endpoint disabled while a scheduled event becomes due.
func (w *world) disableInbox(t *tenant) {
	w.publishAt(t, time.Now().Add(soon).Truncate(time.Millisecond))
	w.note("disable the inbox of %s for a while", t.uid)
	o := outage{disabling: time.Now(), events: len(w.events)}
	w.admin.call("PATCH", t.inbox.path(), `{"enabled":false}`)
	o.disabled = time.Now()
	if oneOf(w, true, false) {
		w.awaitSchedule() // which also reads the inbox
	} else {
		w.awaitDeliveryTimes()
	}
	o.enabling = time.Now()
	w.admin.call("PATCH", t.inbox.path(), `{"enabled":true}`)
	o.enabled = time.Now()
	t.inbox.outages = append(t.inbox.outages, o)
}

func (w *world) readInbox(t *tenant) { w.readInboxAs(w.principals[0], t, "") }

// readInboxAs acknowledges one page, and reports whether it had events.
func (w *world) readInboxAs(p *principal, t *tenant, query string) bool {
	page := p.caller.call("GET", t.inbox.path()+"/events"+query, "")
	w.checkText(p, "an inbox", page.Raw)
	for _, marker := range markers.FindAllStringSubmatch(page.Get("items").Raw, -1) {
		ev := w.events[number(marker[2])]
		t.inbox.pulled[ev] = true
		w.checkSchedule(arrival{endpoint: -1, event: ev.number, at: time.Now()})
		if ev.tenant != t {
			w.t.Errorf("event %d reached the inbox of another tenant", ev.number)
		}
	}
	if !page.Get("items.0").Exists() {
		return false
	}
	status, text := p.caller.send("POST", t.inbox.path()+"/ack", `{"cursor":`+page.Get("next_cursor").Raw+`}`)
	if status != http.StatusOK {
		w.t.Fatalf("acknowledging: status %d: %s", status, text)
	}
	return true
}

// checkInbox expects every event of the tenant, except those that were due during an outage.
func (w *world) checkInbox(t *tenant) {
	const rounding = time.Millisecond
	w.readInbox(t)
	for _, ev := range w.events[t.inbox.since:] {
		if ev.tenant != t || !ev.toAll || ev.erased || ev.canceled || ev.isDistant() {
			continue
		}
		within := func(from, until time.Time) bool { return ev.deliverAt.After(from) && ev.deliverAt.Before(until) }
		missed := slices.ContainsFunc(t.inbox.outages, func(o outage) bool {
			return ev.number < o.events && within(o.disabled.Add(rounding), o.enabling.Add(-rounding))
		})
		mayMiss := slices.ContainsFunc(t.inbox.outages, func(o outage) bool { return within(o.disabling.Add(-rounding), o.enabled.Add(rounding)) })
		switch pulled := t.inbox.pulled[ev]; {
		case pulled && missed:
			w.t.Errorf("event %d reached the inbox of %s, which was disabled at its time", ev.number, t.uid)
		case !pulled && !mayMiss:
			w.t.Errorf("event %d has not reached the inbox of %s", ev.number, t.uid)
		}
	}
}
