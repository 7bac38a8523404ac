package modeltest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// unrestrictedUpdates have no field that limits who receives or reads anything.
var unrestrictedUpdates = []string{"PUT /v1/sessions/{id}", "PATCH /sentinels/{id}", "PUT /v1/profiles/{name}"}

// restriction is an update that keeps something from somebody. Each has its own object, so that
// no restriction hides the loss of another.
type restriction struct{ route, id, body string }

func (r restriction) request() (method, path string) {
	method, path, _ = strings.Cut(r.route, " ")
	collection, _, _ := strings.Cut(path, "{")
	return method, collection + r.id
}

// omissions is a server with restrictions, and the means to observe who gets past them.
type omissions struct {
	*world
	sink         *receivertest.Receiver
	document     gjson.Result
	restrictions []restriction
	readers      map[string]*caller
	round        int
}

// probeEvents each differ from the first in one way that some restriction excludes.
var probeEvents = map[string]string{
	"wanted":    `"type":"order.paid","tenant_id":"acme","identity_id":"ann","subjects":["eu"],"data":{"n":1,"text":"PRIVATE"}`,
	"type":      `"type":"user.made","tenant_id":"acme","identity_id":"ann","subjects":["eu"],"data":{"n":1,"text":"PRIVATE"}`,
	"identity":  `"type":"order.paid","tenant_id":"acme","identity_id":"bob","subjects":["eu"],"data":{"n":1,"text":"PRIVATE"}`,
	"subject":   `"type":"order.paid","tenant_id":"acme","identity_id":"ann","subjects":["us"],"data":{"n":1,"text":"PRIVATE"}`,
	"filter":    `"type":"order.paid","tenant_id":"acme","identity_id":"ann","subjects":["eu"],"data":{"n":2,"text":"PRIVATE"}`,
	"mail":      `"type":"mail.received","tenant_id":"acme","data":{"text":"PRIVATE"}`,
	"invalid":   `"type":"mail.received","tenant_id":"acme","data":"PRIVATE"`,
	"suspended": `"type":"order.paid","tenant_id":"frozen","data":"PRIVATE"`,
	"resold":    `"type":"order.paid","tenant_id":"resold","data":"PRIVATE"`,
}

func newOmissions(t *testing.T, dsn string) *omissions {
	o := &omissions{world: newWorld(t, dsn, *firstSeed), sink: receivertest.New(t, nil), readers: map[string]*caller{}}
	o.document = o.admin.call("GET", "/openapi.json", "")
	endpoint := func(name, tenant string) string {
		return o.admin.call("POST", "/v1/webhooks", `{"url":"%s/%s","tenant_id":%q}`, o.sink.URL, name, tenant).Get("id").Str
	}
	endpoint("of-suspended-tenant", "frozen")
	endpoint("of-suspended-partner", "resold")
	for _, tenant := range []string{"acme", "frozen"} {
		o.readers[tenant] = o.bearer(o.admin.call("POST", "/v1/keys", `{"tenant_id":%q,"permissions":["read"]}`, tenant).Get("key").Str)
	}
	const webhook, eventType = "PATCH /v1/webhooks/{id}", "PUT /v1/event-types/{name}"
	const settings = `{"name":"Acme","events_days":365,"text_bytes":11,"quota":{"events_per_day":100000,"bytes_per_day":100000000}}`
	o.restrictions = []restriction{
		{webhook, endpoint("filtered", "acme"), `{"event_types":["order.*"],"subjects":["eu"],"identity_ids":["ann"],"filter":"event.data.n == 1",
			"transform":"event.data.n","limits":{"attempts":2,"rate_per_second":5000,"timeout_ms":60000}}`},
		{webhook, endpoint("thin", "acme"), `{"description":"thin","envelope":"thin"}`},
		{webhook, endpoint("disabled", "acme"), `{"description":"off","enabled":false}`},
		{webhook, endpoint("paused", "acme"), `{"description":"held","paused":true}`},
		{eventType, restrictedType, `{"description":"A mail","requires":"mail:read","schema":{"type":"object"},"validate":true}`},
		{eventType, "beta.started", `{"description":"Beta","feature_flags":["beta"]}`},
		{eventType, "old.stopped", `{"description":"Old","archived":true}`},
		{"PUT /v1/tenants/{id}", "acme", settings},
		{"PATCH /v1/tenants/{id}", "acme", settings},
		{"PUT /v1/tenants/{id}", "frozen", `{"name":"Frozen","status":"suspended"}`},
		{"PATCH /v1/tenants/{id}", "frozen", `{"name":"Frozen","status":"suspended"}`},
		{"PUT /v1/tenants/{id}", "resold", `{"name":"Resold","partner_id":"closed"}`},
		{"PATCH /v1/tenants/{id}", "resold", `{"name":"Resold","partner_id":"closed"}`},
		{"PUT /v1/partners/{id}", "closed", `{"name":"Closed","status":"suspended"}`},
	}
	for _, r := range o.restrictions {
		method, path := r.request()
		o.admin.call(method, path, r.body)
	}
	return o
}

// exposure publishes the probes, and returns who has received or can read each of them.
func (o *omissions) exposure() []string {
	o.round++
	before := len(o.sink.Requests())
	var facts []string
	note := func(who, probe string, text []byte) {
		facts = append(facts, who+" gets the event "+probe)
		if bytes.Contains(text, []byte("PRIVATE")) {
			facts = append(facts, who+" gets the private data of "+probe)
		}
	}
	for probe, fields := range probeEvents {
		id := fmt.Sprint(probe, "-", o.round)
		o.admin.send("POST", "/v1/events", fmt.Sprintf(`{"id":%q,%s}`, id, fields))
		for name, reader := range o.readers {
			if status, text := reader.send("GET", "/v1/events/"+id, ""); status == http.StatusOK {
				note("the key of "+name, probe, []byte(text))
			}
		}
	}
	o.settle()
	for _, request := range o.sink.Requests()[before:] {
		probe, _, _ := strings.Cut(request.Get("Webhook-Id"), "-")
		note(strings.Fields(request.Line)[1], probe, request.Body)
	}
	for _, name := range o.readers["acme"].call("GET", "/v1/event-types", "").Get("items.#.name").Array() {
		facts = append(facts, "acme sees the type "+name.Str)
	}
	tenant := o.admin.call("GET", "/v1/tenants/acme", "")
	return append(facts, "acme's retention is "+tenant.Get("events_days").Raw, "acme's text limit is "+tenant.Get("text_bytes").Raw)
}

// fields returns the names in a route's request body, according to the OpenAPI document.
func (o *omissions) fields(route string) []string {
	method, path, _ := strings.Cut(route, " ")
	ref := o.document.Get("paths").Map()[path].Get(strings.ToLower(method) + `.requestBody.content.application/json.schema.$ref`).Str
	names := slices.Sorted(maps.Keys(o.document.Get(strings.ReplaceAll(strings.TrimPrefix(ref, "#/"), "/", ".") + ".properties").Map()))
	if len(names) == 0 {
		o.t.Fatalf("the OpenAPI document has no fields for %s", route)
	}
	return names
}

// variant is a restriction's body with one field dropped or null.
type variant struct {
	body    string
	dropped string // its path; empty if it is null
}

func (o *omissions) variants(r restriction) []variant {
	var out []variant
	var whole map[string]any
	o.check(json.Unmarshal([]byte(r.body), &whole))
	vary := func(object map[string]any, prefix, name string) {
		value, given := object[name]
		object[name] = nil
		out = append(out, variant{body: string(o.encode(whole))})
		delete(object, name)
		if given {
			out = append(out, variant{body: string(o.encode(whole)), dropped: prefix + name})
			object[name] = value
		}
	}
	for _, name := range o.fields(r.route) {
		vary(whole, "", name)
		if members, ok := whole[name].(map[string]any); ok && name != "schema" {
			for _, member := range slices.Sorted(maps.Keys(members)) {
				vary(members, name+".", member)
			}
		}
	}
	return out
}

func TestAnOmissionInAnUpdateLetsNobodyReceiveOrReadMore(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		o := newOmissions(t, dsn)
		allowed := o.exposure()
		if !slices.Contains(allowed, "/filtered gets the event wanted") || !slices.Contains(allowed, "the key of acme gets the private data of wanted") {
			t.Fatalf("the probes do not arrive: %q", allowed)
		}
		for _, r := range o.restrictions {
			method, path := r.request()
			for _, v := range o.variants(r) {
				before := o.admin.call("GET", path, "")
				if status, _ := o.admin.send(method, path, v.body); status == http.StatusBadRequest && v.dropped == "" {
					continue
				}
				if after := o.admin.call("GET", path, ""); v.dropped != "" && after.Get(v.dropped).Raw != before.Get(v.dropped).Raw {
					t.Errorf("%s %s %s changed %s to %q", method, path, v.body, v.dropped, after.Get(v.dropped).Raw)
				}
				for _, fact := range o.exposure() {
					if !slices.Contains(allowed, fact) {
						t.Errorf("after %s %s %s, %s", method, path, v.body, fact)
					}
				}
				o.admin.call(method, path, r.body)
			}
		}
	})
}

func TestAnOmissionInAnAppliedEndpointLetsItReceiveNoMore(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		o := newOmissions(t, dsn)
		for name, value := range map[string]string{"event_types": `["order.*"]`, "subjects": `["eu"]`, "identity_ids": `["ann"]`,
			"filter": `"event.data.n == 1"`, "transform": `"event.data.n"`, "envelope": `"thin"`} {
			entry := func(more string) string {
				return fmt.Sprintf(`{"endpoints":[{"uid":%[1]q,"tenant_id":"acme","url":"%[2]s/%[1]s"%[3]s}]}`, name, o.sink.URL, more)
			}
			widened := func(allowed []string) bool {
				return slices.ContainsFunc(o.exposure(), func(fact string) bool { return !slices.Contains(allowed, fact) })
			}
			o.admin.call("POST", "/v1/webhooks/apply", entry(fmt.Sprintf(`,%q:%s`, name, value)))
			allowed := o.exposure()
			for _, omission := range []string{``, fmt.Sprintf(`,%q:null`, name), `,"clear":[]`} {
				status, text := o.admin.send("POST", "/v1/webhooks/apply", entry(omission))
				if status != http.StatusBadRequest || widened(allowed) {
					t.Errorf("%s got %d %s, want 400 and no more events", entry(omission), status, text)
				}
			}
			o.admin.call("POST", "/v1/webhooks/apply", entry(fmt.Sprintf(`,"clear":[%q]`, name)))
			if !widened(allowed) {
				t.Errorf("clear did not remove %s", name)
			}
		}
	})
}

func TestEveryUpdateHasARestrictionToOmit(t *testing.T) {
	o := newOmissions(t, "")
	for path, operations := range o.document.Get("paths").Map() {
		for _, method := range []string{"PUT", "PATCH"} {
			route := method + " " + path
			covered := slices.Contains(unrestrictedUpdates, route) || slices.ContainsFunc(o.restrictions, func(r restriction) bool { return r.route == route })
			if operations.Get(strings.ToLower(method)).Exists() && !covered {
				t.Errorf("add %s to the restrictions, or to unrestrictedUpdates", route)
			}
		}
	}
}

func TestAnOmittedScopeLetsNobodyReceiveOrReadMore(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		o := newOmissions(t, dsn)
		allowed := o.exposure()
		partner := o.bearer(o.admin.call("POST", "/v1/keys", `{"partner_id":"hub","permissions":["webhooks:manage","mail:read"]}`).Get("key").Str)
		o.admin.call("PUT", "/v1/tenants/acme", `{"partner_id":"hub"}`)
		for i, scope := range []string{``, `"tenant_id":null,`, `"tenant_id":"",`, `"partner_id":null,`, `"partner_id":"",`, `"platform":null,`, `"platform":false,`} {
			endpoint := fmt.Sprintf(`{%s"uid":"new-%d","url":"%s/new","event_types":["*"]}`, scope, i, o.sink.URL)
			partner.send("POST", "/v1/webhooks", endpoint)
			o.admin.send("POST", "/v1/webhooks", endpoint)
			o.admin.send("POST", "/v1/webhooks/apply", `{"endpoints":[`+endpoint+`]}`)
			o.admin.send("POST", "/v1/webhooks/import", `{"endpoints":[`+endpoint+`]}`)
			if status, text := o.admin.send("POST", "/v1/keys", `{`+scope+`"permissions":["read"]}`); status == http.StatusCreated {
				o.readers[fmt.Sprint("new ", i)] = o.bearer(gjson.Get(text, "key").Str)
			}
			if status, text := o.admin.send("POST", "/v1/portal-links", `{`+scope+`"permissions":["read"]}`); status != http.StatusBadRequest {
				t.Errorf("a portal link with {%s} got %d %s, want 400", scope, status, text)
			}
			for _, fact := range o.exposure() {
				if !slices.Contains(allowed, fact) {
					t.Fatalf("after creations with {%s}, %s", scope, fact)
				}
			}
		}
	})
}
