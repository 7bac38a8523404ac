package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
)

func TestATenantsQuotaIsEditedAndKept(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	wantQuota := func(after, want string) {
		t.Helper()
		if got := fmt.Sprint(s.rest("GET", "/v1/tenants/acme", "")["quota"]); got != want {
			t.Errorf("after %s, the quota is %s, want %s", after, got, want)
		}
	}
	save := func(events, bytes string) answer {
		return b.formIn(b.get("/console/tenants/acme"), "name").submit("quota.events_per_day", events, "quota.bytes_per_day", bytes)
	}
	s.rest("PUT", "/v1/tenants/acme", `{"quota":{"events_per_day":5}}`)
	stale := b.formIn(b.get("/console/tenants/acme"), "name")
	s.rest("PUT", "/v1/tenants/acme", `{"quota":{"events_per_day":6}}`)
	stale.submit("quota.deliveries_per_day", "9")
	wantQuota("saving a stale form", "map[deliveries_per_day:9 events_per_day:6]")
	b.formIn(b.get("/console/tenants/acme"), "name").submit("quota.deliveries_per_day", "")
	b.sees(save("many", ""), 400, "must be a whole number")
	b.sees(save("-1", ""), 400, "must be at least 0")
	save("0", "2KiB")
	wantQuota("an edit", "map[bytes_per_day:2048 events_per_day:0]")
	save("", "")
	wantQuota("clearing it", "<nil>")
}

func TestATenantIsSuspendedAndOffboardedInTheConsole(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	endpoint := "/console/endpoints/" + s.hook(`{"tenant_id":"acme","url":"http://127.0.0.1:9/in"}`)
	portal := s.portal("acme", "read")
	b.post("/console/tenants/acme", "status", "suspended")
	b.sees(b.get("/console/tenants/acme"), 200, "This tenant is suspended", `value="active">Resume`)
	b.sees(b.get(endpoint), 200, "This endpoint’s tenant is suspended")
	portal.sees(portal.get("/portal/endpoints"), 403, "this tenant is suspended")
	list := b.get("/console/endpoints")
	b.sees(list, 200, ">on hold<")
	b.lacks(list, "no deliveries yet")
	b.sees(b.get("/console/endpoints?state=held"), 200, endpoint)
	b.sees(b.get("/console/"), 200, "/endpoints?state=held")
	b.sees(b.get("/console/tenants"), 200, "1 on hold")
	b.post("/console/tenants/acme", "status", "active")
	portal.sees(portal.get("/portal/endpoints"), 200)

	b.sees(b.post("/console/tenants/acme/offboard"), 400)
	b.sees(b.get(endpoint), 200)
	b.post("/console/tenants/acme/offboard", "sure", "yes")
	b.sees(b.get("/console/tenants/acme"), 200, "This tenant is suspended", "This tenant has no endpoints")
}

func TestATenantIsErasedAndDeletedInTheConsole(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	const page = "/console/tenants/zeta"
	s.rest("PUT", "/v1/tenants/zeta", `{"name":"Private name"}`)
	s.hook(`{"tenant_id":"zeta","target":"pull"}`)
	event := s.publish(`{"type":"a.b","tenant_id":"zeta","identity_id":"private-identity","owner":"private-owner","subjects":["private:1"],"data":"private-data"}`)
	s.rest("POST", "/v1/erasures", `{"tenant_id":"zeta","identity_id":"private-other"}`)
	b.sees(b.get("/console/events/"+event), 200, "private-identity", "private-owner", "private:1", "private-data")

	b.sees(b.post(page+"/delete", "sure", "yes"), 409, "offboard it first")
	b.get(page)
	b.sees(b.post(page+"/offboard", "sure", "yes"), 200, "erase its events below")
	b.sees(b.post(page+"/erase"), 400, "checkbox")
	b.sees(b.post(page+"/erase", "sure", "yes"), 200, "events are erased")
	for _, path := range []string{"/", "/events", "/events/" + event, "/dead-letters", "/audit", "/tenants/zeta", "/search?q=priv", "/events?search=priv"} {
		shown := b.get("/console" + path)
		b.sees(shown, 200)
		b.lacks(shown, "private-", "private:1")
	}

	b.get(page)
	b.sees(b.post(page+"/delete", "sure", "yes"), 200, "Deleted.")
	for _, path := range []string{"/tenants", "/tenants/zeta", "/events", "/audit"} {
		b.lacks(b.get("/console"+path), "Private name", event)
	}
}

func TestATenantWithAnOddIDIsManagedInTheConsole(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for id, segment := range map[string]string{".": ".%20", "..": "..%20", "/": "%2F%20", "a/../b": "a%2F..%2Fb", "%2e": "%252e", "?#": "%3F%23"} {
		page := "/console/tenants/" + segment
		endpoint := s.hook(`{"tenant_id":"` + id + `","url":"http://127.0.0.1:9/in"}`)
		b.sees(b.get("/console/endpoints/"+endpoint), 200, `href="`+page+`"`)
		b.sees(b.get(page), 200, endpoint)
		b.post(page, "status", "suspended")
		b.sees(b.get(page), 200, "This tenant is suspended", `action="`+page+`/offboard"`)
		b.post(page+"/offboard", "sure", "yes")
		b.sees(b.get(page), 200, "This tenant has no endpoints")
	}
}

func TestASuspendedTenantsUserCanSignOut(t *testing.T) {
	s := lite(t)
	sessions := map[string]*browser{"/console": s.signIn(s.key("acme", "read")), "/portal": s.portal("acme", "read")}
	s.rest("PUT", "/v1/tenants/acme", `{"status":"suspended"}`)
	for base, b := range sessions {
		if got := b.do("GET", base+"/trouble", nil, "HX-Request", "true").Header.Get("HX-Refresh"); got != "true" {
			t.Errorf("%s: HX-Refresh is %q, want an open page to reload", base, got)
		}
		b.sees(b.do("POST", base+"/logout", url.Values{"form": {"wrong"}}), http.StatusForbidden, "another site or session")
		b.sees(b.get(base+"/"), http.StatusForbidden, "this tenant is suspended", "Sign out")
		b.post(base + "/logout")
	}
	s.rest("PUT", "/v1/tenants/acme", `{"status":"active"}`)
	for base, b := range sessions {
		if got := b.get(base + "/").URL.Path; got != base+"/login" {
			t.Errorf("the overview leads to %s, want the session to have ended", got)
		}
	}
}
