package modeltest

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

var words = regexp.MustCompile(`[\w-]+`)

// checkNames fails if a response names a scheduled or canceled event that p may not know of.
// An error may repeat the ID in its request.
func (w *world) checkNames(p *principal, path, text string) {
	for _, ev := range w.events {
		if !p.tooEarlyFor(ev) || strings.Contains(path, ev.id) || !strings.Contains(text, ev.id) {
			continue
		}
		if slices.Contains(words.FindAllString(text, -1), ev.id) {
			w.t.Errorf("%s sees the ID of event %d in %s", p.name, ev.number, path)
		}
	}
}

// checkHiddenEvents schedules and cancels events. No count, total or error that a customer
// sees may change, and no request that names such an event may succeed.
func (w *world) checkHiddenEvents() {
	t := w.tenants[0]
	ep := pick(w, w.endpoints, func(ep *endpoint) bool { return ep.tenant == t && !ep.deleted })
	w.admin.call("PATCH", ep.path(), `{"paused":false}`)
	w.settle()
	permissions := []string{"read", "webhooks:manage", mailPermission}
	key := w.addKey(principal{tenant: t, permissions: permissions}, "tenant_id", t.id)
	portal := w.add(principal{tenant: t, permissions: permissions, endUser: true}, "portal link", w.openPortal(t, permissions), "/portal")
	var probes []probe
	for _, p := range []*principal{key, portal} {
		probes = append(probes, w.readProbes(p, t)...)
	}
	// These counts include the scheduled events that a replay would queue, or that the tenant is billed for.
	probes = slices.DeleteFunc(probes, func(p probe) bool { return strings.Contains(p.name, "/skipped") || strings.Contains(p.name, "/usage") })
	var hidden []*event
	w.checkUnaffected("scheduled events", probes, func() {
		for _, cancel := range []bool{false, true} {
			ev := w.publishAt(t, time.Now().Add(distant).Truncate(time.Millisecond))
			if cancel {
				w.cancelEvent(ev)
			}
			hidden = append(hidden, ev)
		}
	})
	for _, ev := range hidden {
		w.checkUnknown(key, ep, ev)
	}
	publisher := w.addKey(principal{tenant: t, permissions: []string{"read", publishPermission, mailPermission}}, "tenant_id", t.id)
	if data := publisher.caller.call("GET", "/v1/events/"+hidden[0].id, "").Get("data"); !data.Exists() {
		w.t.Errorf("%s cannot read a scheduled event", publisher.name)
	}
}

// checkUnknown expects the same response for a hidden event as for one that does not exist.
func (w *world) checkUnknown(p *principal, ep *endpoint, ev *event) {
	message := "/api/v1/app/" + ev.tenant.id + "/msg"
	for _, request := range [][3]string{
		{"GET", "/v1/events/EVENT"},
		{"GET", "/v1/events/EVENT/deliveries"},
		{"GET", "/v1/events/EVENT/endpoints"},
		{"GET", ep.path() + "/deliveries/EVENT"},
		{"GET", message + "/EVENT"},
		{"GET", message + "?iterator=EVENT"},
		{"POST", message + "/EVENT/endpoint/" + ep.id + "/resend"},
		{"POST", ep.path() + "/replay", `{"ids":["EVENT"]}`},
		{"POST", "/v1/preview", `{"event_id":"EVENT"}`},
	} {
		send := func(id string) (int, string) {
			status, text := p.caller.send(request[0], strings.ReplaceAll(request[1], "EVENT", id), strings.ReplaceAll(request[2], "EVENT", id))
			return status, fmt.Sprint(status, errorText(text))
		}
		_, unknown := send("msg_" + strings.Repeat("1", 27))
		if status, got := send(ev.id); status < http.StatusBadRequest || got != unknown {
			w.t.Errorf("%v for the hidden event %d: %s; for an unknown one: %s", request, ev.number, got, unknown)
		}
	}
}
