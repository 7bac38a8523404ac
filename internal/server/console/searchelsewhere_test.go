package console_test

import (
	"net/http"
	"testing"
)

func TestAnEmptySearchInOneTenantOffersMatchesElsewhereInTheKeysScope(t *testing.T) {
	const heading = "Matches outside"
	s := lite(t)
	s.rest("PUT", "/v1/partners/north", `{"name":"North"}`)
	for _, tenant := range []string{"globex", "initech"} {
		s.rest("PUT", "/v1/tenants/"+tenant, `{"partner_id":"north"}`)
	}
	withoutTenant := s.publish(`{"type":"a.b","data":{"order":"A-17"}}`)
	ofPartner := s.publish(`{"type":"a.b","tenant_id":"initech","data":{"order":"A-17"}}`)
	ofStranger := s.publish(`{"type":"a.b","tenant_id":"hooli","data":{"order":"A-17"}}`)
	s.publish(`{"id":"paid-A-18","type":"a.b","data":1}`)
	platform := s.signIn(adminKey)
	partner := s.signIn(s.rest("POST", "/v1/keys", `{"name":"north","partner_id":"north","permissions":["read"]}`)["key"].(string))
	tenant := s.signIn(s.key("globex", "read"))

	const search, list = "/console/search?q=globex+", "/console/events?tenant_id=globex&search="
	platform.sees(platform.get(search+"A-17"), http.StatusOK, heading, withoutTenant, ofPartner, ofStranger)
	platform.lacks(platform.get(search+"A-19"), heading)
	page := partner.get(search + "A-17")
	partner.sees(page, http.StatusOK, heading, ofPartner)
	partner.lacks(page, withoutTenant, ofStranger)

	// A tenant's list only links to the wider search, which reads other tenants' events.
	platform.sees(platform.get(list+"A-17"), http.StatusOK, heading, `href="/console/events?search=A-17"`)
	platform.sees(platform.get("/console/events?search=A-17"), http.StatusOK, withoutTenant, ofPartner, ofStranger)

	for _, path := range []string{search, list} {
		platform.sees(platform.get(path+"paid-A-18"), http.StatusOK, heading, "/events/paid-A-18")
		partner.lacks(partner.get(path+"paid-A-18"), "/events/paid-A-18")
		tenant.lacks(tenant.get(path+"A-17"), heading, withoutTenant, ofPartner, ofStranger)
	}
	portal := s.portal("globex", "read")
	portal.lacks(portal.get("/portal/events?tenant_id=globex&search=A-17"), heading, withoutTenant, ofPartner, ofStranger)

	for _, path := range []string{"/console/search?q=initech+A-17", "/console/events?tenant_id=initech&search=A-17"} {
		page := platform.get(path)
		platform.sees(page, http.StatusOK, ofPartner)
		platform.lacks(page, heading, withoutTenant, ofStranger)
	}
}
