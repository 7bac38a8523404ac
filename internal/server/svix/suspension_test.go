package svix_test

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const (
	allTenantPermissions = `"permissions":["read","webhooks:manage","events:write","events:pull"]`
	formType             = "application/x-www-form-urlencoded"
)

func (s site) asNewKey(fields string) site {
	return s.as(s.call(201, "POST", "/v1/keys", testkit.Scoped(`{`+fields+`}`)).Get("key").Str)
}

func (s site) asPortalLink(tenant string) site {
	link := s.call(201, "POST", "/v1/portal-links", `{"tenant_id":"`+tenant+`","permissions":["read","webhooks:manage"]}`).Get("url").Str
	_, token, _ := strings.Cut(link, "token=")
	return s.as(token)
}

func (s site) status(method, path, body string, headers ...string) int {
	s.Helper()
	status, _, _ := s.send(method, path, body, headers...)
	return status
}

// credentials has one of each kind of credential of a tenant. Each function returns the
// status of a request with it.
type credentials struct{ keys, portal map[string]func() int }

func (s shop) issueCredentials() credentials {
	key := s.asNewKey(`"tenant_id":"shop",` + allTenantPermissions)
	_, h, _ := s.send("POST", "/console/login", "key="+key.token, "Content-Type", formType)
	console, _, _ := strings.Cut(h.Get("Set-Cookie"), ";")
	token := s.asAppToken("shop", `{}`)
	tokenCookie := token.openPortal()
	linkCookie := s.asPortalLink("shop").openPortal()
	jwt := s.asJWTIssued(s.appID, -time.Second)
	c := credentials{
		keys: map[string]func() int{
			"API key":               func() int { return key.status("GET", "/v1/webhooks", "") },
			"API key in Svix's API": func() int { return key.status("GET", "app/shop", "") },
			"console session":       func() int { return s.as("").status("GET", "/console/endpoints", "", "Cookie", console) },
		},
		portal: map[string]func() int{
			"app token":          func() int { return token.status("GET", "app/shop", "") },
			"JWT":                func() int { return jwt.status("GET", "app/shop", "") },
			"app token's portal": func() int { return s.portalStatus(tokenCookie) },
			"link's portal":      func() int { return s.portalStatus(linkCookie) },
		},
	}
	s.expect("at first", http.StatusOK, c.keys, c.portal)
	return c
}

// expect checks the status of each request. A redirect to the login page counts as 401.
func (s site) expect(when string, want int, groups ...map[string]func() int) {
	s.Helper()
	for _, group := range groups {
		for name, request := range group {
			got := request()
			if got == http.StatusSeeOther {
				got = http.StatusUnauthorized
			}
			if got != want {
				s.Errorf("%s, the %s gets %d, want %d", when, name, got, want)
			}
		}
	}
}

func TestASuspendedTenantIsRefusedAndItsDeliveriesAreHeld(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		c := s.issueCredentials()
		link := s.asPortalLink("shop")
		other := s.asNewKey(`"tenant_id":"other",` + allTenantPermissions)
		earlier := s.asNewKey(`"tenant_id":"store",` + allTenantPermissions)
		s.has(s.call(200, "PATCH", "/v1/tenants/shop", `{"status":"suspended"}`), "status", `"suspended"`)
		s.expect("while suspended", http.StatusForbidden, c.keys, c.portal)
		link.call(403, "POST", "/portal/open", "token="+link.token, "Content-Type", formType)
		other.call(200, "GET", "/v1/webhooks", "")
		s.call(200, "PATCH", "app/shop", `{"uid":"store"}`)
		earlier.call(403, "GET", "/v1/webhooks", "") // its tenant has become the application's uid

		// No other edit lifts the suspension.
		s.call(200, "PUT", "app/store", `{"name":"Shop","uid":"shop"}`)
		s.has(s.call(200, "PUT", "/v1/tenants/shop", `{"name":"Shop"}`), "status", `"suspended"`)
		s.call(400, "PATCH", "/v1/tenants/shop", `{"status":"gone"}`)

		platform := receivertest.New(s.T, nil)
		s.call(201, "POST", "/v1/webhooks", `{"platform":true,"url":"`+platform.URL+`"}`)
		s.call(202, "POST", "/v1/events", `{"id":"held","type":"order.paid","tenant_id":"shop","data":{}}`)
		platform.Wait(s.T, 1)
		s.has(s.call(200, "GET", "/v1/webhooks/"+s.endpointID+"/deliveries/held?tenant_id=shop", ""), "waiting_reason", `"held"`, "attempts", "0")
		s.has(s.call(200, "GET", "/v1/system", ""), "pending.held", "1", "pending.due", "0")
		s.call(409, "DELETE", "/v1/tenants/shop", "")
		if n := len(s.receiver.Requests()); n != 0 {
			s.Fatalf("%d requests while suspended", n)
		}

		s.call(200, "PATCH", "/v1/tenants/shop", `{"status":"active"}`)
		s.receiver.Wait(s.T, 1)
		s.expect("after reactivation", http.StatusOK, c.keys, c.portal)
		if link.openPortal() == "" {
			s.Error("the refused link was used up")
		}
	})
}

func TestASuspensionReachesOtherNodesAndTheirStreams(t *testing.T) {
	dsn := pgserver.Database(t)
	a := newSite(t, dsn)
	b := newSite(t, dsn)
	key := b.asNewKey(`"tenant_id":"acme",` + allTenantPermissions)
	inbox := "/v1/webhooks/" + key.call(201, "POST", "/v1/webhooks", `{"target":"pull"}`).Get("id").Str + "/events"
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, b.url+inbox, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Authorization": {"Bearer " + key.token}, "Accept": {"text/event-stream"}}
	stream, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stream.Body.Close() }()
	polled := make(chan int, 1)
	go func() { polled <- key.status("GET", inbox+"?wait=60", "") }()
	testkit.WaitFor(t, time.Minute, "both readers", func() bool {
		_, _, metrics := b.send("GET", "/metrics", "")
		return strings.Contains(metrics.Raw, "\nsurehook_pull_readers 2\n")
	})

	a.call(200, "PATCH", "/v1/tenants/acme", `{"status":"suspended"}`)
	if status := <-polled; status != http.StatusForbidden {
		t.Errorf("the long poll ended with %d", status)
	}
	var text string
	for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
		text += lines.Text()
	}
	if !strings.Contains(text, "this tenant is suspended") {
		t.Errorf("the stream ended with %s", text)
	}
	key.call(403, "GET", "/v1/webhooks", "")
	key.url = newSite(t, dsn).url
	key.call(403, "GET", "/v1/webhooks", "")
}

func TestPortalAccessEndsWithItsTenant(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		other := s.asPortalLink("other").openPortal()
		for _, end := range []struct {
			status             int
			method, path, body string
		}{
			{200, "POST", "/v1/erasures", `{"tenant_id":"shop"}`},
			{204, "POST", "auth/app/shop/expire-all", `{}`},
		} {
			c := s.issueCredentials()
			unused := s.asPortalLink("shop")
			s.call(200, "POST", "/v1/erasures", `{"tenant_id":"shop","identity_id":"ann"}`)
			s.call(204, "POST", "auth/app/shop/expire-all", `{"sessionIds":["another"]}`)
			s.expect("after narrower requests", http.StatusOK, c.portal)
			s.call(409, "DELETE", "/v1/tenants/shop", "")
			s.expect("after a refused deletion", http.StatusOK, c.portal)
			s.call(end.status, end.method, end.path, end.body)
			s.expect("after "+end.path, http.StatusUnauthorized, c.portal)
			s.expect("after "+end.path, http.StatusOK, c.keys)
			if unused.openPortal() != "" {
				s.Errorf("an unused link works after %s", end.path)
			}
			s.call(204, "DELETE", "app/shop", "")
			s.appID = s.call(201, "POST", "app", `{"name":"Shop","uid":"shop"}`).Get("id").Str
		}
		if status := s.portalStatus(other); status != http.StatusOK {
			s.Errorf("another tenant's portal gets %d", status)
		}
		s.call(200, "PUT", "/v1/tenants/other", `{}`) // not an application
		s.call(204, "DELETE", "/v1/tenants/other", "")
		if status := s.portalStatus(other); status != http.StatusSeeOther {
			s.Errorf("a deleted tenant's portal gets %d", status)
		}
	})
}

func TestOffboardingEndsAllCredentialsAndEndpoints(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		c := s.issueCredentials()
		earlier := s.asNewKey(`"tenant_id":"store",` + allTenantPermissions)
		other := s.asNewKey(`"tenant_id":"other",` + allTenantPermissions)
		kept := other.call(201, "POST", "/v1/webhooks", `{"target":"pull"}`).Get("id").Str
		s.call(200, "PUT", "/v1/sessions/agent?tenant_id=shop", "")
		s.call(201, "POST", "/sentinels", `{"tenant_id":"shop","subject":"order:1","sessionId":"agent"}`)
		// An interrupted offboarding has suspended the tenant, and done nothing else.
		s.call(200, "PATCH", "/v1/tenants/shop", `{"status":"suspended"}`)
		s.call(202, "POST", "/v1/events", `{"id":"held","type":"order.paid","tenant_id":"shop","data":{}}`)

		s.call(200, "PATCH", "app/shop", `{"uid":"store"}`)
		s.has(s.call(200, "POST", "/v1/tenants/store/offboard", ""),
			"tenant_id", `"`+s.appID+`"`, "keys_revoked", "2", "sessions_ended", "4", "endpoints_deleted", "2")
		s.call(200, "PATCH", "app/store", `{"uid":"shop"}`)
		s.has(s.call(200, "POST", "/v1/tenants/shop/offboard", ""), "keys_revoked", "0", "sessions_ended", "0", "endpoints_deleted", "0")
		s.has(s.call(200, "GET", "/v1/audit-log?limit=1", ""), "items.0.action", `"tenant.offboard"`, "items.0.details.keys_revoked", "0")
		s.has(s.call(200, "GET", "/v1/webhooks?tenant_id=shop", ""), "items.#", "0")
		s.has(s.call(200, "GET", "/v1/sessions/agent?tenant_id=shop", ""), "alive", "false")
		s.call(200, "GET", "/v1/events/held?tenant_id=shop", "")
		s.asJWTIssued(s.appID, 30*time.Second).call(403, "GET", "app/shop", "")
		other.call(200, "GET", "/v1/webhooks/"+kept, "")

		s.call(200, "PATCH", "/v1/tenants/shop", `{"status":"active"}`)
		s.expect("after offboarding and reactivation", http.StatusUnauthorized, c.keys, c.portal)
		earlier.call(401, "GET", "/v1/webhooks", "")
		if n := len(s.receiver.Requests()); n != 0 {
			s.Errorf("%d requests reached the deleted endpoint", n)
		}
	})
}

func TestOnlyThePlatformSetsAQuotaOrStatus(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		const path, quota = "/v1/tenants/shop", `{"events_per_day":5,"bytes_per_day":0}`
		s.has(s.call(200, "PUT", path, `{"quota":`+quota+`}`), "quota", quota, "status", `"active"`)
		s.has(s.call(200, "GET", "/v1/audit-log?limit=1", ""), "items.0.details.quota", quota)
		s.has(s.call(200, "PUT", path, `{"partner_id":"hub"}`), "quota", quota)
		s.call(200, "PUT", "app/shop", `{"name":"Shop","uid":"shop"}`)
		for _, bad := range []string{`{"events_per_day":-1}`, `{"bytes_per_day":1000000000000001}`, `{"deliveries_per_day":1.5}`, `{"events":1}`, `7`} {
			s.call(400, "PATCH", path, `{"quota":`+bad+`}`)
		}
		for _, scope := range []string{`"tenant_id":"shop",`, `"partner_id":"hub",`} {
			key := s.asNewKey(scope + allTenantPermissions)
			key.call(403, "PUT", path, `{"quota":null}`)
			key.call(403, "PATCH", path, `{"status":"active"}`)
			key.call(403, "DELETE", path, "")
			key.call(403, "POST", path+"/offboard", "")
			key.call(403, "DELETE", "app/shop", "")
		}
		s.has(s.call(200, "GET", path, ""), "quota", quota)
		s.has(s.call(200, "PATCH", path, `{"quota":{"events_per_day":null,"deliveries_per_day":9}}`), "quota", `{"bytes_per_day":0,"deliveries_per_day":9}`)
		s.has(s.call(200, "PATCH", path, `{"quota":null}`), "quota", "")
		s.has(s.call(200, "GET", path, ""), "quota", "")
	})
}
