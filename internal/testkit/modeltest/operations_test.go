package modeltest

import (
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
)

// step applies one random operation, and waits for its deliveries.
func (w *world) step() {
	t := oneOf(w, w.tenants...)
	ep := pick(w, w.endpoints, func(ep *endpoint) bool { return ep.tenant == t && !ep.deleted })
	switch n := w.random.IntN(100); {
	case t.deleted:
		w.register(t)
	case ep == nil:
		w.addEndpoint(t)
	case n < 11:
		w.publish(t)
	case n < 15:
		w.publishTo(ep)
	case n < 36:
		oneOf(w, w.schedule, w.schedule, w.schedule, w.cancel, w.copyEvent, w.copyEvent, w.repeatEvent, w.disableInbox)(t)
	case n < 45:
		w.addPrincipal(t)
	case n < 47:
		w.deleteTenant(t)
	case n < 65:
		oneOf(w, w.move, w.moveWithInbox, w.moveWithSchedule, w.suspend, w.addEndpoint, w.revoke, w.eraseEvent, w.eraseEvent, w.eraseTenant)(t)
	case n < 78:
		w.changeReceiver(ep)
	default:
		oneOf(w, w.togglePause, w.disable, w.enable, w.enableTooEarly, w.changeURL, w.editThroughSvix,
			w.sendTest, w.sendExample, w.replay, w.replay, w.discard)(ep)
	}
	w.settle()
}

// applyRareOperations makes sure that every sequence moves and suspends a tenant with unfinished work.
func (w *world) applyRareOperations() {
	t := w.tenants[0]
	if t.deleted {
		w.register(t)
	}
	w.addEndpoint(t)
	for _, operation := range []func(*tenant){w.moveWithInbox, w.moveWithSchedule, w.suspend} {
		operation(t)
		w.settle()
	}
}

// name returns one of the names by which every route must find a tenant.
func (w *world) name(t *tenant) string { return oneOf(w, t.id, t.uid) }

func (w *world) register(t *tenant) {
	w.note("register %s", t.uid)
	imported := ""
	if t.id != "" {
		imported = fmt.Sprintf(`,"surehookImport":{"id":%q}`, t.id)
	}
	t.id = w.admin.call("POST", "/api/v1/app", `{"name":"A","uid":%q%s}`, t.uid, imported).Get("id").Str
	t.partner = ""
	t.deleted = false
	w.addInbox(t)
}

func (w *world) move(t *tenant) {
	t.partner = oneOf(w, partners...)
	w.note("move %s to %s", t.uid, t.partner)
	w.admin.call("PATCH", "/v1/tenants/"+w.name(t), `{"partner_id":%q}`, t.partner)
	w.endSubscriptions((*subscription).lostAccess)
}

func (w *world) deleteTenant(t *tenant) {
	w.awaitSchedule()
	w.checkInbox(t)
	w.note("delete %s", t.uid)
	w.admin.call("DELETE", "/api/v1/app/"+w.name(t), "")
	t.deleted = true
	w.endSubscriptions(func(s *subscription) bool { return s.tenant == t })
	for _, ep := range w.endpoints {
		ep.deleted = ep.deleted || ep.tenant == t
	}
	for _, p := range w.principals {
		p.revoked = p.revoked || p.tenant == t
	}
	for _, ev := range w.events {
		ev.erased = ev.erased || ev.tenant == t
	}
}

func (w *world) addEndpoint(t *tenant) { w.createEndpoint(t, oneOf(w, true, false, false)) }

func (w *world) createEndpoint(t *tenant, svix bool) {
	ep := &endpoint{number: len(w.endpoints), tenant: t, svix: svix, due: make(map[*event]bool)}
	ep.secret = base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "the signing secret of endpoint %05d", ep.number))
	target := fmt.Sprintf("%s/%d/first", w.receiver.url, ep.number)
	if ep.svix {
		ep.id = w.admin.call("POST", "/api/v1/app/"+w.name(t)+"/endpoint", `{"url":%q,"secret":"whsec_%s"}`, target, ep.secret).Get("id").Str
	} else {
		ep.id = w.admin.call("POST", "/v1/webhooks", `{"url":%q,"secret":"whsec_%s","tenant_id":%q}`, target, ep.secret, w.name(t)).Get("id").Str
	}
	w.admin.call("PATCH", ep.path(), `{"limits":{"attempts":1},"basic_auth":{"username":"u","password":"PASSWORD-%d-"}}`, ep.number)
	if ep.number%2 == 1 {
		w.admin.call("PATCH", ep.path(), `{"batch":{"max_events":3,"max_wait_ms":20}}`)
	} else if ep.number%4 == 0 {
		w.admin.call("PATCH", ep.path(), `{"request_transform":%q}`, markedRequest)
	}
	if ep.number%2 == 0 && !ep.svix {
		w.admin.call("PATCH", ep.path(), `{"profile":%q}`, customProfile)
	}
	w.note("add endpoint %d to %s, svix: %t", ep.number, t.uid, ep.svix)
	w.endpoints = append(w.endpoints, ep)
}

func (ep *endpoint) path() string { return "/v1/webhooks/" + ep.id }

func (w *world) newEvent(t *tenant, eventType string) (ev *event, data string) {
	ev = &event{number: len(w.events), tenant: t, partner: t.partner, eventType: eventType}
	w.events = append(w.events, ev)
	w.receiver.published.Add(1)
	return ev, fmt.Sprintf(`{"text":"DATA-%d-"}`, ev.number)
}

func (w *world) publish(t *tenant) { w.publishAt(t, time.Time{}) }

func (w *world) publishAt(t *tenant, deliverAt time.Time) *event {
	ev, data := w.newEvent(t, oneOf(w, openType, restrictedType))
	ev.deliverAt = deliverAt
	at := "null"
	if !deliverAt.IsZero() {
		at = `"` + deliverAt.Format(time.RFC3339Nano) + `"`
	}
	w.note("publish event %d (%s) for %s, to deliver at %s", ev.number, ev.eventType, t.uid, at)
	if oneOf(w, true, false) {
		ev.id = w.admin.call("POST", "/api/v1/app/"+w.name(t)+"/msg", `{"eventType":%q,"payload":%s,"deliverAt":%s}`, ev.eventType, data, at).Get("id").Str
	} else {
		ev.native = true
		ev.id = w.admin.call("POST", "/v1/events", `{"type":%q,"data":%s,"tenant_id":%q,"deliver_at":%s}`, ev.eventType, data, w.name(t), at).Get("id").Str
	}
	w.expectEverywhere(ev)
	return ev
}

// idempotent makes a request with an idempotency key, which the checks repeat.
func (w *world) idempotent(path, body string) gjson.Result {
	key := fmt.Sprint("key-", len(w.repeats))
	repeat := func() string {
		_, text := w.admin.send("POST", path, body, "Idempotency-Key", key)
		return text
	}
	w.repeats = append(w.repeats, repeat)
	return gjson.Parse(repeat())
}

func (w *world) sendTest(ep *endpoint) {
	ev, data := w.newEvent(ep.tenant, openType)
	w.note("test endpoint %d with event %d", ep.number, ev.number)
	ev.test = true
	result := w.idempotent(ep.path()+"/test", `{"data":`+data+`}`)
	ev.id = result.Get("event_id").Str
	w.acceptOffer(result)
}

func (w *world) sendExample(ep *endpoint) {
	ev, data := w.newEvent(ep.tenant, openType)
	w.note("send example %d to endpoint %d", ev.number, ep.number)
	path := "/api/v1/app/" + ep.tenant.id + "/endpoint/" + ep.id + "/send-example"
	ev.id = w.idempotent(path, fmt.Sprintf(`{"eventType":%q,"payload":%s}`, ev.eventType, data)).Get("id").Str
}

func (w *world) changeReceiver(ep *endpoint) {
	status := oneOf(w, http.StatusOK, http.StatusOK, http.StatusSeeOther, http.StatusBadRequest, http.StatusGone)
	w.note("endpoint %d responds with %d", ep.number, status)
	w.receiver.respondWith(ep.number, status)
}

var pauseForm = regexp.MustCompile(`action="([^"]*/(?:pause|resume)[^"]*)"><input type="hidden" name="form" value="([^"]*)"`)

// togglePause uses the endpoint's page in the portal. A disabled endpoint has no such button.
func (w *world) togglePause(ep *endpoint) {
	w.note("pause or resume endpoint %d", ep.number)
	portal := w.openPortal(ep.tenant, []string{"read", "webhooks:manage"})
	_, page := portal.send("GET", "/portal/endpoints/"+ep.id, "")
	if form := pauseForm.FindStringSubmatch(page); form != nil {
		portal.submit(html.UnescapeString(form[1]), url.Values{"form": {html.UnescapeString(form[2])}})
	}
}

func (w *world) disable(ep *endpoint) {
	w.note("disable endpoint %d", ep.number)
	w.admin.call("PATCH", "/api/v1/app/"+w.name(ep.tenant)+"/endpoint/"+ep.id, `{"disabled":true}`)
}

func (w *world) enable(ep *endpoint) {
	w.note("enable endpoint %d", ep.number)
	w.acceptOffer(w.admin.call("PATCH", ep.path(), `{"enabled":true}`))
}

// acceptOffer makes the replay request that a response suggests, if any. A pending delivery
// may have disabled the endpoint again by then, and the next offer must make up for that.
func (w *world) acceptOffer(response gjson.Result) {
	offer := strings.SplitN(response.Get("skipped.replay").Str, " ", 3)
	if len(offer) != 3 {
		return
	}
	if status, text := w.admin.send(offer[0], offer[1], offer[2]); status != http.StatusAccepted && status != http.StatusConflict {
		w.t.Fatalf("%v: status %d: %s", offer, status, text)
	}
}

// enableTooEarly ignores the offered replay, and has the next event disable the endpoint again.
func (w *world) enableTooEarly(ep *endpoint) {
	if ep.svix {
		return // 410 does not disable it
	}
	w.note("enable endpoint %d while it responds with 410", ep.number)
	w.receiver.respondWith(ep.number, http.StatusGone)
	w.admin.call("PATCH", ep.path(), `{"enabled":true,"paused":false}`)
	w.publish(ep.tenant)
}

func (w *world) changeURL(ep *endpoint) {
	if !w.admin.call("GET", ep.path(), "").Get("enabled").Bool() {
		return
	}
	w.note("change the URL of endpoint %d", ep.number)
	w.admin.call("PATCH", ep.path(), `{"url":"%s/%d/%d"}`, w.receiver.url, ep.number, len(w.history))
	if oneOf(w, true, false) {
		w.editThroughSvix(ep)
	}
}

// replay has an API key replay the tenant's events in some way. It must not send any that it cannot see.
func (w *world) replay(ep *endpoint) {
	p := pick(w, w.principals, func(p *principal) bool {
		return p.uses("/v1") && p.may("webhooks:manage") && p.seesTenant(ep.tenant, ep.tenant.partner)
	})
	ev := pick(w, w.events, func(ev *event) bool { return ev.tenant == ep.tenant })
	if ev == nil {
		return
	}
	since := fmt.Sprintf(`"since":%q`, time.Now().Add(-time.Hour).Format(time.RFC3339))
	letter := w.admin.call("GET", "/v1/dead-letters?webhook_id="+ep.id, "").Get("items.0.id").Str
	request := oneOf(w,
		[2]string{ep.path() + "/replay", `{"ids":["` + ev.id + `"]}`},
		[2]string{ep.path() + "/replay", `{` + since + `}`},
		[2]string{ep.path() + "/replay", `{` + since + `,"background":true}`},
		[2]string{"/v1/dead-letters/replay", `{"ids":["` + letter + `"]}`},
		[2]string{"/v1/dead-letters/bulk-replay", `{"webhook_id":"` + ep.id + `"}`},
		[2]string{"/api/v1/app/" + ep.tenant.id + "/msg/" + ev.id + "/endpoint/" + ep.id + "/resend", ""},
		[2]string{"/api/v1/app/" + ep.tenant.id + "/endpoint/" + ep.id + "/recover", `{` + since + `}`},
		[2]string{"/api/v1/app/" + ep.tenant.id + "/endpoint/" + ep.id + "/bulk-replay", `{` + since + `}`},
		[2]string{"/api/v1/app/" + ep.tenant.id + "/endpoint/" + ep.id + "/replay-missing", `{` + since + `}`})
	w.awaitSchedule() // so that every later arrival is the replay's
	w.note("%s replays to endpoint %d: %v", p.name, ep.number, request)
	before := len(w.receiver.arrivals())
	p.caller.send("POST", request[0], request[1])
	w.settle()
	w.awaitTasks()
	for _, a := range w.receiver.arrivals()[before:] {
		if !p.seesData(w.events[a.event]) {
			w.t.Errorf("%s replayed event %d, which it may not", p.name, a.event)
		}
	}
}

func (w *world) awaitTasks() {
	testkit.WaitFor(w.t, time.Minute, "the background tasks", func() bool {
		return !w.admin.call("GET", "/api/v1/background-task?status=running", "").Get("data.0").Exists()
	})
	w.settle()
}

func (w *world) discard(ep *endpoint) {
	letter := w.admin.call("GET", "/v1/dead-letters?webhook_id="+ep.id, "").Get("items.0")
	if !letter.Exists() {
		return
	}
	ev := pick(w, w.events, func(ev *event) bool { return ev.id == letter.Get("event_id").Str })
	w.note("discard the dead letter of event %d at endpoint %d", ev.number, ep.number)
	w.admin.call("POST", "/v1/dead-letters/discard", `{"ids":[%q]}`, letter.Get("id").Str)
	delete(ep.due, ev)
}

func (w *world) eraseEvent(t *tenant) {
	ev := pick(w, w.events, func(ev *event) bool { return ev.tenant == t && !ev.erased })
	if ev == nil {
		return
	}
	w.note("erase event %d", ev.number)
	ev.erased = true
	if ev.test || oneOf(w, true, false) {
		w.admin.call("POST", "/v1/erasures", `{"ids":[%q]}`, ev.id)
	} else {
		w.admin.call("DELETE", "/api/v1/app/"+w.name(t)+"/msg/"+ev.id+"/content", "")
	}
}

func (w *world) eraseTenant(t *tenant) {
	w.note("erase the events of %s", t.uid)
	if oneOf(w, true, false) {
		w.admin.call("POST", "/v1/erasures", `{"tenant_id":%q}`, w.name(t))
		for _, p := range w.principals {
			p.revoked = p.revoked || p.endUser && p.tenant == t
		}
	} else {
		w.admin.call("POST", "/api/v1/app/"+w.name(t)+"/msg/expunge-all-contents", `{}`)
		w.awaitTasks()
	}
	for _, ev := range w.events {
		ev.erased = ev.erased || ev.tenant == t
	}
}
