package console_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/svix"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func liteWithAppTokens(t *testing.T) *site {
	s := lite(t)
	s.serve(func(o *console.Options) { o.AppToken = s.api.Service().Auth.AuthenticateAppToken })
	return s
}

// portalWithCapability opens acme's portal with an app token that has ViewBase and one more capability.
func (s *site) portalWithCapability(name operation.Capability) *browser {
	s.t.Helper()
	admin, err := s.api.Service().Auth.Authenticate(s.t.Context(), s.key("", "admin"), "")
	if err != nil {
		s.t.Fatal(err)
	}
	in := svix.AppTokenInput{App: "acme", Capabilities: access.Capabilities{operation.ViewBase, name}}
	token, err := s.api.Service().Svix.CreateAppToken(s.t.Context(), admin, in)
	if err != nil {
		s.t.Fatal(err)
	}
	b := s.browser()
	b.sees(b.do("POST", "/portal/open", url.Values{"token": {token.Token}}), http.StatusOK)
	return b
}

var everyCapability = access.Capabilities{operation.ViewBase, operation.ViewEndpointSecret, operation.ManageEndpointSecret,
	operation.ManageTransformations, operation.CreateAttempts, operation.ManageEndpoint}

func TestPortalOffersAndAcceptsOnlyATokensCapabilities(t *testing.T) {
	s := liteWithAppTokens(t)
	w := s.worldOf("acme")
	hook := "/endpoints/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`","tenant_id":"acme","profile":"svix"}`)
	settings := hook + "?tab=settings"
	failing := "/endpoints/" + w.failing
	event := "/events/" + w.event
	s.rest("PATCH", "/v1/webhooks/"+w.well, `{"enabled":false}`)
	actions := []struct {
		page, button, target string
		form                 []string
		needs                string // any of these capabilities; empty if no single one is enough
	}{
		{settings, "Reveal secret", hook + "/secret", nil, "ViewEndpointSecret ManageEndpointSecret ManageEndpoint"},
		{settings, "Rotate secret", hook + "/rotate", []string{"overlap_hours", "0"}, "ManageEndpointSecret ManageEndpoint"},
		{settings, `/expressions"`, hook + "/expressions", []string{"save", "yes", "filter", "true"}, "ManageTransformations ManageEndpoint"},
		{hook, "Send test event", hook + "/test", []string{"type", "order.paid"}, "CreateAttempts"},
		{settings, ">Pause</button>", hook + "/pause", nil, "ManageEndpoint"},
		{"/endpoints", "Create endpoint", "/endpoints/new", nil, "ManageEndpoint"},
		{"/dead-letters", "Discard", "/dead-letters", []string{"action", "discard", "all", "yes", "sure", "yes"}, ""},
		{event, ">Replay</button>", event + "/replay", []string{"webhook_id", w.failing}, "CreateAttempts"},
		{event, "Enable and", event + "/replay", []string{"webhook_id", w.well, "enable", "yes"}, ""},
		{failing, "Send all now", failing + "/undelivered", nil, "CreateAttempts"},
		{"/sentinels/" + w.watch, "/pause", "/sentinels/" + w.watch + "/pause", nil, ""},
	}
	for _, name := range everyCapability {
		b := s.portalWithCapability(name)
		for _, a := range actions {
			want := slices.Contains(strings.Fields(a.needs), string(name))
			page := b.get("/portal" + a.page)
			b.sees(page, http.StatusOK)
			if got := strings.Contains(page.Body, a.button); got != want {
				t.Errorf("%s: %s has %q: %t, want %t", name, a.page, a.button, got, want)
			}
			status := http.StatusForbidden
			if want {
				status = http.StatusOK
			}
			if got := b.post("/portal"+a.target, a.form...).Status; got != status {
				t.Errorf("%s: POST %s got %d, want %d", name, a.target, got, status)
			}
		}
	}
}

func TestALinkToAFormNeedsItsCapability(t *testing.T) {
	s := liteWithAppTokens(t)
	s.rest("PUT", "/v1/tenants/acme", `{"name":"Acme"}`)
	hook := "/portal/endpoints/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`","tenant_id":"acme"}`)
	reader := s.portalWithCapability(operation.ViewBase)
	for path, needs := range map[string]operation.Capability{
		"/portal/endpoints/new": operation.ManageEndpoint,
		hook + "/edit":          operation.ManageEndpoint,
		hook + "/test":          operation.CreateAttempts,
	} {
		reader.sees(reader.get(path), http.StatusForbidden)
		b := s.portalWithCapability(needs)
		b.sees(b.get(path), http.StatusOK)
	}
}

func TestCapabilitiesShowOnlyTheirOwnSettings(t *testing.T) {
	s := liteWithAppTokens(t)
	s.rest("PUT", "/v1/tenants/acme", `{"name":"Acme"}`)
	id := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `/?key=token-in-url","tenant_id":"acme",
		"headers":{"X-Key":"token-in-header"},"transform":"{'key':'token-in-transform'}"}`)
	s.rest("POST", "/v1/webhooks/"+id+"/test", `{}`)
	hook := "/portal/endpoints/" + id
	for _, name := range everyCapability {
		b := s.portalWithCapability(name)
		var pages strings.Builder
		for _, path := range []string{hook, hook + "?tab=settings", hook + "/edit", hook + "/expressions", "/portal" + s.latestAttempt(id)} {
			pages.WriteString(b.get(path).Body)
		}
		pages.WriteString(b.post(hook+"/expressions", "type", "a.b", "data", "{}").Body)
		edits := name == operation.ManageEndpoint
		for text, want := range map[string]bool{"token-in-url": edits, "token-in-header": false, "token-in-transform": edits || name == operation.ManageTransformations} {
			if got := strings.Contains(pages.String(), text); got != want {
				t.Errorf("%s sees %s: %t, want %t", name, text, got, want)
			}
		}
	}
}
