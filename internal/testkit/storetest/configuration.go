package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

var configurationTests = map[string]func(*env){
	"ConfigFeed/reads endpoints, and then their changes":  feedEndpoints,
	"ConfigFeed/reads partners and retention periods":     feedTenants,
	"EndpointBatches/refuse one endpoint alone":           endpointBatches,
	"Profiles/keep one default, and their formats":        customProfiles,
	"Subscriptions/are created once, renewed and deleted": subscriptions,
	"EventTypes/get a schema revision on request":         schemaRevisions,
}

func feedEndpoints(e *env) {
	kept, removed := e.endpoint(), e.endpoint()
	var seen []*surehook.Endpoint
	visit := func(page []*surehook.Endpoint) { seen = append(seen, page...) }
	version := of(e.s.ConfigVersion(e.ctx)).in(e)
	e.ok(e.s.DeleteEndpoint(e.ctx, removed.ID, nil))
	e.ok(e.s.VisitEndpoints(e.ctx, visit))
	e.same("a full read", endpointIDs(seen), []string{kept.ID})

	seen = nil
	version = of(e.s.VisitChanges(e.ctx, version, visit)).in(e)
	e.same("the changes", []any{endpointIDs(seen), seen[0].Deleted}, []any{[]string{removed.ID}, true})
	e.same("the version after them", version, of(e.s.ConfigVersion(e.ctx)).in(e))
}

func feedTenants(e *env) {
	version := e.version()
	e.tenant("acme", "p")
	e.ok(e.s.PutTenant(e.ctx, &surehook.Tenant{ID: "long", EventsDays: 90}, nil))
	partners, periods := map[string]string{}, map[string]int{}
	e.ok(e.s.VisitPartners(e.ctx, func(tenant, partner string) { partners[tenant] = partner }))
	e.ok(e.s.VisitRetentions(e.ctx, func(tenant string, days int) error {
		periods[tenant] = days
		return nil
	}))
	e.same("the partners", partners, map[string]string{"acme": "p"})
	e.same("the periods", periods, map[string]int{"long": 90})
	if changes := of(e.s.PartnerChanges(e.ctx, version)).in(e); e.s.Cluster() != nil {
		e.same("the changed partner", changes["acme"], "p")
	}
}

func endpointBatches(e *env) {
	existing := e.endpointOf("acme", "taken")
	newBatch := func() []*storage.NewEndpoint {
		return each([]string{"taken", "second", "third"}, func(uid string) *storage.NewEndpoint {
			return &storage.NewEndpoint{Limit: 2, Audit: &surehook.AuditEntry{Action: "webhook.create"}, Endpoint: &surehook.Endpoint{ID: e.id("whk"), Tenant: "acme", UID: uid,
				URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}}
		})
	}
	checkRefusals := func(batch []*storage.NewEndpoint) {
		e.code(batch[0].Err, surehook.Conflict)
		e.ok(batch[1].Err)
		e.code(batch[2].Err, surehook.LimitReached)
	}
	found := func() []bool {
		names := []storage.EndpointName{{Tenant: "acme", UID: "second"}, {Tenant: "acme", UID: "third"}, {Tenant: "other", UID: "taken"}}
		return each(of(e.s.FindEndpoints(e.ctx, names)).in(e), func(ep *surehook.Endpoint) bool { return ep != nil })
	}
	batch := newBatch()
	e.ok(e.s.CheckEndpoints(e.ctx, batch, nil))
	checkRefusals(batch)
	e.same("after a check", found(), []bool{false, false, false})
	batch = newBatch()
	e.ok(e.s.CreateEndpoints(e.ctx, batch))
	checkRefusals(batch)
	e.same("after the creation", found(), []bool{true, false, false})

	updates := []*storage.EndpointUpdate{
		{Key: existing.Key, Audit: &surehook.AuditEntry{Action: "webhook.update"}, Change: func(*surehook.Endpoint) error { return surehook.Invalid("url", "is refused") }},
		{Key: e.reload(batch[1].Endpoint).Key, Audit: &surehook.AuditEntry{Action: "webhook.update"}, Change: func(ep *surehook.Endpoint) error {
			ep.Description = "changed"
			return nil
		}},
	}
	e.ok(e.s.UpdateEndpoints(e.ctx, updates))
	e.code(updates[0].Err, surehook.InvalidRequest)
	e.same("the other update", e.reload(batch[1].Endpoint).Description, "changed")
}

func customProfiles(e *env) {
	first := &surehook.ProfileDefinition{Envelope: surehook.EnvelopePayload, Headers: map[string]string{"X-Id": "{id}"}}
	second := &surehook.ProfileDefinition{Envelope: surehook.EnvelopePayload, Headers: map[string]string{"X-Event": "{id}"}}
	of(e.s.PutProfile(e.ctx, "a", first, new(true), nil)).in(e)
	of(e.s.PutProfile(e.ctx, "b", second, new(true), nil)).in(e)
	e.same("the default", of(e.s.DefaultProfile(e.ctx)).in(e).Name, "b")
	listed := of(e.s.ListProfiles(e.ctx)).in(e)
	e.same("the marks", each(listed, func(p *surehook.CustomProfile) bool { return p.Default }), []bool{false, true})

	user := e.endpoint(func(ep *surehook.Endpoint) { ep.Profile = "a" })
	e.code(e.s.CheckProfile(e.ctx, "a", second), surehook.Conflict)
	e.code(e.s.DeleteProfile(e.ctx, "a", nil), surehook.Conflict)
	e.ok(e.s.DeleteEndpoint(e.ctx, user.ID, nil))
	e.ok(e.s.DeleteProfile(e.ctx, "a", nil))
	e.code(of(e.s.Profile(e.ctx, "a")).err, surehook.NotFound)
	e.same("a deleted profile's format", of(e.s.ProfileFormat(e.ctx, profiles.FormatID(first))).in(e).Headers, first.Headers)
}

func subscriptions(e *env) {
	subscriber := mcpevents.Subscriber{Tenant: "acme", User: "ann"}
	subscription := func(event string) *surehook.Endpoint {
		return &surehook.Endpoint{ID: e.id("sen"), UID: subscriber.SubscriptionID("https://example.com/", event, ""), Tenant: "acme",
			URL: "https://example.com/", EventTypes: []string{event}, Profile: "mcp:" + string(mcpevents.SEP), Enabled: true,
			Sentinel: &surehook.Sentinel{Match: []surehook.Clause{{Subject: "*"}}, Status: surehook.SentinelActive, Group: subscriber.User,
				Until: surehook.Until{Kind: surehook.UntilAt, At: e.clock.Now().Add(time.Hour)}}}
	}
	ep := subscription("a")
	e.same("created", of(e.s.CreateSubscription(e.ctx, ep, 1, nil)).in(e), true)
	e.same("created twice", of(e.s.CreateSubscription(e.ctx, subscription("a"), 1, nil)).in(e), false)
	e.code(of(e.s.CreateSubscription(e.ctx, subscription("b"), 1, nil)).err, surehook.LimitReached)

	until := e.clock.Now().Add(2 * time.Hour)
	e.same("renewed", of(e.s.RenewSubscription(e.ctx, ep.Key, until)).in(e), true)
	e.same("its end", of(e.s.FindSubscription(e.ctx, "acme", "", ep.UID)).in(e).Sentinel.Until.At, until)
	e.clock.Advance(3 * time.Hour)
	e.same("renewed after its end", of(e.s.RenewSubscription(e.ctx, ep.Key, until.Add(days))).in(e), false)

	for _, want := range [][]string{{ep.ID}, nil} {
		e.same("deleted", endpointIDs(of(e.s.DeleteSubscriptions(e.ctx, []int64{ep.Key}, &surehook.AuditEntry{Action: "sentinel.remove"})).in(e)), want)
	}
}

func schemaRevisions(e *env) {
	save := func(newRevision bool) string {
		e.ok(e.s.WriteEventTypes(e.ctx, []storage.EventTypeWrite{{Type: &surehook.EventType{Name: "a"}, NewSchemaRevision: newRevision}}))
		return of(e.s.SchemaRevisions(e.ctx, []string{"a"})).in(e)["a"]
	}
	e.same("the first revision", save(false), "")
	revision := save(true)
	e.same("a revision is set", revision != "", true)
	e.same("after an ordinary save", save(false), revision)
	e.same("a new revision differs", save(true) != revision, true)
}
