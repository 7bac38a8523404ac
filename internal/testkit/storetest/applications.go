package storetest

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var applicationTests = map[string]func(*env){
	"Applications/are found by ID and by uid":            applicationNames,
	"Applications/own their endpoints":                   applicationEndpoints,
	"Addressing/resolves IDs and uids within the tenant": resolveWebhookIDs,
	"Tenants/are updated in place, and found in bulk":    tenantLookups,
}

func (e *env) application(id, uid string) {
	e.Helper()
	of(e.s.SaveApplication(e.ctx, id, true, func(t *surehook.Tenant) { t.UID = uid }, nil)).in(e)
}

func applicationNames(e *env) {
	e.application("app_1", "acme")
	e.application("app_2", "")
	e.same("by uid", of(e.s.FindApplication(e.ctx, "acme")).in(e).ID, "app_1")
	e.same("by ID", of(e.s.FindApplication(e.ctx, "app_2")).in(e).ID, "app_2")
	e.code(of(e.s.FindApplication(e.ctx, "nobody")).err, surehook.NotFound)
	for name, want := range map[string]string{"acme": "app_1", "nobody": "nobody"} {
		id, anyUID, err := e.s.ApplicationID(e.ctx, name)
		e.ok(err)
		e.same("the ID of "+name, []any{id, anyUID}, []any{want, true})
	}
	e.code(of(e.s.SaveApplication(e.ctx, "app_2", false, func(t *surehook.Tenant) { t.UID = "acme" }, nil)).err, surehook.Conflict)
	e.same("descending", tenantIDs(of(e.s.ListApplications(e.ctx, "", storage.IDRange{Descending: true, Limit: 9})).in(e)), []string{"app_2", "app_1"})
	e.same("after the first", tenantIDs(of(e.s.ListApplications(e.ctx, "", storage.IDRange{After: "app_1", Limit: 9})).in(e)), []string{"app_2"})
}

func applicationEndpoints(e *env) {
	e.application("app_1", "")
	own, foreign := e.endpointOf("app_1", "orders"), e.endpointOf("app_2", "other")
	e.same("by uid", of(e.s.ApplicationEndpoint(e.ctx, "app_1", "orders")).in(e).ID, own.ID)
	e.code(of(e.s.ApplicationEndpoint(e.ctx, "app_1", foreign.ID)).err, surehook.NotFound)
	e.same("listed", endpointIDs(of(e.s.ApplicationEndpoints(e.ctx, "app_1", storage.IDRange{Limit: 9})).in(e)), []string{own.ID})
	e.same("by key", endpointIDs(of(e.s.ApplicationEndpointsByKey(e.ctx, "app_1", []int64{own.Key, foreign.Key})).in(e)), []string{own.ID})

	e.ok(e.s.DeleteApplication(e.ctx, "app_1", nil))
	e.same("after the deletion", endpointIDs(of(e.s.ListEndpoints(e.ctx, surehook.EndpointFilter{}, surehook.Page{Limit: 9})).in(e)), []string{foreign.ID})
}

func resolveWebhookIDs(e *env) {
	own, foreign := e.endpointOf("acme", "orders"), e.endpointOf("other", "")
	byUID, byForeignID := e.person("acme", ""), e.person("acme", "")
	byUID.WebhookIDs, byForeignID.WebhookIDs = []string{"orders"}, []string{foreign.ID}
	refusals := of(e.s.ResolveWebhookIDs(e.ctx, []*surehook.Event{byUID, byForeignID})).in(e)
	e.ok(refusals[0])
	e.same("the resolved IDs", byUID.WebhookIDs, []string{own.ID})
	e.code(refusals[1], surehook.InvalidRequest)
}

func tenantLookups(e *env) {
	e.tenant("acme", "p")
	updated := of(e.s.UpdateTenant(e.ctx, "acme", func(t *surehook.Tenant) { t.Name = "Acme" }, nil)).in(e)
	e.same("the name and the partner", []string{updated.Name, updated.Partner}, []string{"Acme", "p"})
	e.same("the registered ones", tenantIDs(of(e.s.TenantsWithIDs(e.ctx, []string{"acme", "unregistered"})).in(e)), []string{"acme"})

	e.endpointOf("acme", "")
	e.endpointOf("unregistered", "")
	ids, next, err := e.s.UnregisteredTenants(e.ctx, "", 9)
	e.ok(err)
	e.same("the unregistered ones", []any{ids, next}, []any{[]string{"unregistered"}, ""})
}
