package console_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// guardedSite is a site that allows no private network.
func guardedSite(t *testing.T, allowHTTP bool) *site {
	t.Helper()
	store := enginetest.SQLite(t)
	e := enginetest.Start(t, engine.Options{Store: store, AllowHTTP: allowHTTP})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, adminKey); err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, e: e, store: store}
	s.serve()
	return s
}

func TestTheURLHintFollowsTheServersSettings(t *testing.T) {
	for hint, s := range map[string]*site{
		"Must use HTTPS and a public hostname.":          guardedSite(t, false),
		"Must use HTTPS or HTTP, and a public hostname.": guardedSite(t, true),
		"or an address in 127.0.0.0/8":                   lite(t),
	} {
		b := s.signIn(adminKey)
		b.sees(b.get("/console/endpoints/new"), http.StatusOK, hint)
		b.holds(b.post("/console/check-url", "url", ""), http.StatusOK, hint)
	}
}

func TestOnlyTheOperatorSeesTheAllowedNetworks(t *testing.T) {
	s := lite(t)
	for site, b := range map[string]*browser{
		"/portal":  s.portal("acme", "read", "webhooks:manage"),
		"/console": s.signIn(s.key("acme", "read", "webhooks:manage")),
	} {
		b.sees(b.get(site+"/endpoints/new"), http.StatusOK, "unless the sender has allowed")
		b.omits("127.0.0.0")
		b.sees(b.post(site+"/endpoints", "url", "http://10.0.0.8/in"), http.StatusBadRequest, "Enter your receiver’s public URL")
		b.omits("127.0.0.0", "allow-networks")
	}
}

func TestARefusedLocalURLNamesTheFlagThatAllowsIt(t *testing.T) {
	b := guardedSite(t, false).signIn(adminKey)
	for target, networks := range map[string]string{
		"http://127.0.0.1:9000/":  "127.0.0.0/8",
		"https://localhost:9000/": "127.0.0.0/8,::1/128",
	} {
		command := "surehook serve --allow-networks " + networks + "</pre>"
		b.sees(b.post("/console/endpoints", "url", target, "tenant_id", "acme"), http.StatusBadRequest, command)
		form := b.last // a verdict has no form token
		b.holds(b.post("/console/check-url", "url", target), http.StatusOK, command)
		b.last = form
	}
	b.lacks(b.post("/console/endpoints", "url", "ftp://127.0.0.1/", "tenant_id", "acme"), "allow-networks")

	b = lite(t).signIn(adminKey)
	b.sees(b.post("/console/endpoints", "url", "http://10.0.0.8/", "tenant_id", "acme"), http.StatusBadRequest, "--allow-networks 127.0.0.0/8,", "10.0.0.8/32</pre>")
}

func TestALinkFillsInTheTenantAndTheURL(t *testing.T) {
	b := lite(t).signIn(adminKey)
	b.sees(b.get("/console/endpoints/new?tenant_id=acme&url=http://127.0.0.1:9000/"), http.StatusOK, `value="acme"`, `value="http://127.0.0.1:9000/"`)
}
