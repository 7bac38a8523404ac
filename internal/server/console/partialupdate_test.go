package console_test

import "testing"

func TestAdminFormsChangeOnlyEditedFields(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/tenants/t", `{"partner_id":"p","events_days":365}`)
	s.rest("PUT", "/v1/partners/p", `{"status":"suspended"}`)
	b := s.signIn(adminKey)
	b.sees(b.get("/console/tenants/t"), 200, `name="old_partner_id" value="p"`)
	b.post("/console/tenants/t", "name", "n", "partner_id", "", "events_days", "")
	if got := s.rest("GET", "/v1/tenants/t", ""); got["name"] != "n" || got["partner_id"] != "p" || got["events_days"] != 365.0 {
		t.Errorf("renamed: %v", got)
	}
	b.post("/console/tenants/t", "old_partner_id", "p", "partner_id", "", "old_name", "stale", "name", "stale")
	if got := s.rest("GET", "/v1/tenants/t", ""); got["name"] != "n" || got["partner_id"] != nil {
		t.Errorf("partner cleared: %v", got)
	}
	b.post("/console/partners/p", "name", "P", "status", "")
	if got := s.rest("GET", "/v1/partners/p", ""); got["name"] != "P" || got["status"] != "suspended" {
		t.Errorf("partner renamed: %v", got)
	}
}

func TestFormsRefuseBlankScopes(t *testing.T) {
	b := lite(t).signIn(adminKey)
	b.get("/console/keys")
	b.sees(b.post("/console/keys", "tenant_id", " ", "permissions", "read"), 400, "must not be empty")
	b.sees(b.post("/console/keys", "permissions", "read"), 400, "is required, unless you enter a partner or select All tenants")
	b.sees(b.post("/console/dead-letters?tenant_id=", "action", "discard", "all", "yes", "sure", "yes"), 400, "must not be empty")
}
