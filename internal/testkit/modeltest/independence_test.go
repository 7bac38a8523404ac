package modeltest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	// probedEvents is the number of a tenant's events for which every route is read.
	probedEvents = 2
	// experiments is how often a difference must appear. A clock or a cache can cause one, but not each time.
	experiments = 3
	// sharedID is an event ID that only the neighbor uses.
	sharedID = "shared-id"
)

// probe is an observation that some change must not affect.
type probe struct {
	name    string
	observe func() string
}

// checkUnaffected fails for each probe whose result differs across every call of change.
func (w *world) checkUnaffected(cause string, probes []probe, change func()) {
	for round := 1; len(probes) > 0; round++ {
		before := make([]string, len(probes))
		for i, p := range probes {
			before[i] = p.observe()
		}
		change()
		w.settle()
		var affected []probe
		for i, p := range probes {
			after := p.observe()
			switch {
			case after == before[i]:
			case round < experiments:
				affected = append(affected, p)
			default:
				w.t.Errorf("%s depends on %s:\nbefore: %s\nafter:  %s", p.name, cause, before[i], after)
			}
		}
		probes = affected
	}
}

// checkIndependence publishes for a neighbor. No count, total or error that a tenant or its
// partner sees may change.
func (w *world) checkIndependence() {
	t := w.tenants[0]
	permissions := []string{"read", "webhooks:manage", mailPermission}
	key := w.addKey(principal{tenant: t, permissions: append([]string{publishPermission}, permissions...)}, "tenant_id", t.id)
	portal := w.add(principal{tenant: t, permissions: permissions, endUser: true}, "portal link", w.openPortal(t, permissions), "/portal")
	w.move(t)
	partner := w.addKey(principal{partner: t.partner, permissions: permissions}, "partner_id", t.partner)
	w.publish(t)
	w.settle()

	var probes []probe
	for _, p := range []*principal{key, portal, partner} {
		probes = append(probes, w.readProbes(p, t)...)
	}
	// Replays come last, and lists of them are left out, because each probe adds one.
	probes = slices.DeleteFunc(probes, func(p probe) bool { return strings.Contains(p.name, "replay") || strings.Contains(p.name, "task") })
	probes = append(probes, w.replayProbes(key, t)...)
	probes = append(probes, w.replayProbes(partner, nil)...)

	w.admin.call("POST", "/v1/webhooks", `{"url":"%s/-1/neighbor","tenant_id":"neighbor"}`, w.receiver.url)
	w.admin.call("POST", "/v1/webhooks", `{"target":"pull","tenant_id":"neighbor"}`)
	w.checkUnaffected("another tenant's events", probes, w.publishForNeighbor)
}

// publishForNeighbor uses IDs of the other tenants too. In a full run, it publishes more
// events than one replay request may search.
func (w *world) publishForNeighbor() {
	const batch = 1000
	later := time.Now().Add(distant).Format(time.RFC3339)
	events := []string{
		fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":"neighbor","data":1}`, sharedID, openType),
		fmt.Sprintf(`{"id":%q,"type":%q,"tenant_id":"neighbor","data":1}`, w.events[len(w.events)-1].id, openType),
		fmt.Sprintf(`{"type":%q,"tenant_id":"neighbor","data":1}`, openType),
		fmt.Sprintf(`{"type":%q,"tenant_id":"neighbor","data":1,"deliver_at":%q}`, openType, later),
	}
	w.admin.call("POST", "/v1/events/batch", `{"events":[%s]}`, strings.Join(events, ","))
	unrouted := slices.Repeat([]string{`{"type":"a","tenant_id":"crowd","data":1}`}, batch)
	for range testkit.Size(0, 21) {
		w.admin.call("POST", "/v1/events/batch", `{"events":[%s]}`, strings.Join(unrouted, ","))
	}
}

// readProbes has p read every route, for a tenant's latest events and for one that it does not have.
func (w *world) readProbes(p *principal, t *tenant) (probes []probe) {
	events := slices.DeleteFunc(slices.Clone(w.events), func(ev *event) bool { return ev.tenant != t })
	events = append(events[max(len(events)-probedEvents, 0):], &event{id: sharedID, eventType: openType, tenant: t})
	paths := append(w.readPaths(events), "/v1/events?search=DATA", "/v1/events?status=pending", "/v1/events?status=scheduled", "/portal/events?search=DATA")
	for _, path := range paths {
		if !p.uses(path) {
			continue
		}
		probes = append(probes, probe{name: p.name + ": " + path, observe: func() string {
			status, text := p.caller.send("GET", path, "")
			return fmt.Sprint(status, figures(text))
		}})
	}
	return probes
}

// replayProbes replay to a new endpoint of a tenant, or of p's partner, which subscribes to nothing that exists.
func (w *world) replayProbes(p *principal, t *tenant) []probe {
	owner := ""
	if p.partner != "" {
		owner = fmt.Sprintf(`"partner_id":%q,`, p.partner)
	}
	id := p.caller.call("POST", "/v1/webhooks", `{%s"url":"%s/-1/unused","event_types":["never.published"]}`, owner, w.receiver.url).Get("id").Str
	since := time.Now().Add(-time.Hour).Format(time.RFC3339)
	job := func(path, body, idField string) func() string {
		return func() string {
			started := p.caller.call("POST", path, body, since).Get(idField).Str
			w.awaitTasks()
			return figures(p.caller.call("GET", "/v1/replays/"+started, "").Raw)
		}
	}
	replay := "/v1/webhooks/" + id + "/replay"
	probes := []probe{
		{p.name + ": a background replay", job(replay, `{"since":%q,"background":true}`, "replay.id")},
		{p.name + ": a replay", func() string {
			status, text := p.caller.send("POST", replay, fmt.Sprintf(`{"since":%q,"status":"missed"}`, since))
			return fmt.Sprint(status, figures(text))
		}},
	}
	if t != nil {
		probes = append(probes, probe{p.name + ": a Svix task", job("/api/v1/app/"+t.id+"/endpoint/"+id+"/replay-missing", `{"since":%q}`, "id")})
	}
	return probes
}

var (
	markup  = regexp.MustCompile(`(?s)<time.*?</time>|<svg.*?</svg>|<[^>]*>`)
	numbers = regexp.MustCompile(`\b\d+\b`)
)

// figures returns the numbers in the text of a page. For JSON, it returns the numbers,
// the booleans, the lengths of lists and the error.
func figures(text string) string {
	if !gjson.Valid(text) {
		return fmt.Sprint(numbers.FindAllString(markup.ReplaceAllString(text, " "), -1))
	}
	var out []string
	var collect func(name, value gjson.Result) bool
	collect = func(name, value gjson.Result) bool {
		switch {
		case value.IsArray():
			out = append(out, fmt.Sprintf("#%s=%d", name.Str, len(value.Array())))
			value.ForEach(collect)
		case value.IsObject():
			value.ForEach(collect)
		case value.Type == gjson.Number, value.IsBool():
			out = append(out, name.Str+"="+value.Raw)
		}
		return true
	}
	gjson.Parse(text).ForEach(collect)
	return fmt.Sprint(out, errorText(text))
}

// errorText returns the code and message of an error in either API's format.
func errorText(text string) string {
	return gjson.Get(text, "[error.code,error.message,code,detail]").Raw
}
