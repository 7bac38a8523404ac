package console_test

import (
	"fmt"
	"net/http"
	"testing"
)

const unusedURL = "http://127.0.0.1:9/in"

func TestTheEndpointFormKeepsTheListsOwner(t *testing.T) {
	b := lite(t).signIn(adminKey)
	for _, field := range []string{"tenant_id", "partner_id"} {
		link := "/console/endpoints/new?" + field + "=initech"
		b.sees(b.get("/console/endpoints?"+field+"=initech"), http.StatusOK, `href="`+link+`"`)
		b.sees(b.get(link), http.StatusOK, `name="`+field+`" maxlength="200" spellcheck="false" value="initech"`)
	}
}

func TestPlatformScopeIsAnExplicitChoice(t *testing.T) {
	const banner = "it receives the events of all tenants"
	s := lite(t)
	b := s.signIn(adminKey)
	b.sees(b.post("/console/endpoints", "url", unusedURL), http.StatusBadRequest, "select All tenants")
	b.sees(b.post("/console/endpoints", "target", "pull"), http.StatusBadRequest, "select All tenants")
	b.sees(b.post("/console/endpoints", "url", unusedURL, "scope", "platform", "tenant_id", "acme"), http.StatusBadRequest, "cannot be combined")
	if n := len(s.rest("GET", "/v1/webhooks", "")["items"].([]any)); n != 0 {
		t.Errorf("%d endpoints were created", n)
	}
	b.sees(b.post("/console/endpoints", "url", unusedURL, "scope", "platform"), http.StatusOK, banner)
	p := b.post("/console/endpoints", "url", unusedURL, "tenant_id", "acme")
	b.sees(p, http.StatusOK)
	b.lacks(p, banner)
}

func TestRemovingTheLastEventTypeDoesNotSubscribeToAll(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"` + unusedURL + `","event_types":["order.paid"]}`)
	types := func() string { return fmt.Sprint(s.rest("GET", "/v1/webhooks/"+hook, "")["event_types"]) }
	b, page := s.signIn(adminKey), "/console/endpoints/"+hook
	b.sees(b.editEndpoint(page).submit("other_types", ""), http.StatusBadRequest, "pause or disable the endpoint")
	if got := types(); got != "[order.paid]" {
		t.Errorf("the types are %s", got)
	}
	b.sees(b.editEndpoint(page).submit("other_types", "*"), http.StatusOK, "Changes saved")
	b.sees(b.editEndpoint(page).submit(), http.StatusOK, "Changes saved")
	if got := types(); got != "[*]" {
		t.Errorf("the types are %s", got)
	}
}

func TestMisspelledNamesGetAWarning(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	create := func(tenant, types string) answer {
		return b.post("/console/endpoints", "url", unusedURL, "tenant_id", tenant, "other_types", types)
	}
	b.lacks(create("Initech", "order.payed"), "Check the spelling")
	s.rest("PUT", "/v1/event-types/order.paid", `{}`)
	s.rest("PUT", "/v1/tenants/initech", `{}`)
	b.lacks(create("initech", "order.paid, order.*, *, surehook:endpoint.failing"), "Check the spelling")
	b.sees(create("Initech", "order.paid, order.payed, orders.*"), http.StatusOK, "matches order.payed, orders.*.", "Did you mean initech?")
	hook := s.hook(`{"url":"` + unusedURL + `"}`)
	b.sees(b.post("/console/endpoints/"+hook, "url", unusedURL, "other_types", "Order.paid"), http.StatusOK, "matches Order.paid.")
}
