package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
)

var openGroup = regexp.MustCompile(`id="([a-z]+)-group" open`)

func TestAnErrorOpensOnlyItsGroup(t *testing.T) {
	b := lite(t).portal("acme", "read", "webhooks:manage")
	for _, c := range []struct{ field, value, group string }{
		{"subjects", ",", "subjects"},
		{"header_name", "X-Token", "headers"},
		{"envelope", "unknown", "format"},
		{"batch_max_events", "5000", "format"},
		{"http_method", "GET", "format"},
		{"ordering", "unknown", "delivery"},
		{"success_statuses", "ok", "delivery"},
		{"timeout", "soon", "limits"},
		{"initial_concurrency", "5000", "limits"},
		{"metadata", "[", "metadata"},
	} {
		p := b.post("/portal/endpoints", "url", unusedURL, c.field, c.value)
		b.sees(p, http.StatusBadRequest, `class="more" open`, `class="wrong" role="alert"`)
		var opened []string
		for _, match := range openGroup.FindAllStringSubmatch(p.Body, -1) {
			opened = append(opened, match[1])
		}
		if !slices.Equal(opened, []string{c.group}) {
			t.Errorf("an error in %s opens %v, want %s", c.field, opened, c.group)
		}
	}
}

func TestBrowserEveryGroupOfTheFormIsAccessible(t *testing.T) {
	t.Parallel()
	b := lite(t).tab(t)
	b.signIn(adminKey)
	b.open("/console/endpoints/new?tenant_id=acme&url=http://10.0.0.8/")
	b.press("Create")
	b.see("surehook serve --allow-networks")
	b.run(`for (const group of document.querySelectorAll("main details")) group.open = true`)
	b.looks("the form with every group open", "form-groups", true)
	b.quiet()
}

func TestAPortalWithoutLimitsAndFormatsKeepsThem(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme","envelope":"thin","method":"PUT","batch":{},"limits":{"waits_ms":[5],"concurrency":2}}`)
	settings := func() string {
		saved := s.rest("GET", "/v1/webhooks/"+hook, "")
		return fmt.Sprint(saved["envelope"], saved["method"], saved["batch"], saved["limits"])
	}
	before := settings()
	b := s.browser()
	home := b.follow(s.portalLink(`"disabled_features":["limits","formats"]`)).URL.Path
	page := home + "endpoints/" + hook
	for _, form := range []string{home + "endpoints/new", page + "/edit"} {
		b.sees(b.get(form), http.StatusOK, "Custom headers")
		b.omits(`name="envelope"`, `name="signature"`, `name="http_method"`, `name="batch_max_events"`, "limits-group")
	}
	b.sees(b.post(page, "url", unusedURL, "description", "edited"), http.StatusOK, "Changes saved")
	b.omits("<dt>Body format", "<dt>Concurrency")
	b.sees(b.post(page, "url", unusedURL, "timeout", "5"), http.StatusForbidden, "delivery limits are turned off")
	b.sees(b.post(page, "url", unusedURL, "envelope", "payload"), http.StatusForbidden, "request format settings are turned off")
	if after := settings(); after != before {
		t.Errorf("the settings are %s, want %s as before", after, before)
	}
	b.sees(b.post(home+"endpoints", "url", unusedURL), http.StatusOK, "Endpoint created")
}

func TestBrowserARefusedFormOpensAtItsError(t *testing.T) {
	t.Parallel()
	s := lite(t)
	id := s.hook(`{"url":"` + unusedURL + `","description":"Two\nlines"}`)
	b := s.tab(t)
	b.signIn(adminKey)
	b.do(chromedp.EmulateViewport(375, 600))
	b.open("/console/endpoints/" + id + "/edit")
	s.rest("PATCH", "/v1/webhooks/"+id, `{"limits":{"attempts":3}}`)
	b.run(`document.querySelector("#attempts").value = "4"`)
	b.press("Save")
	b.wait(`document.activeElement.id === "attempts" && document.querySelector("form .wrong").getBoundingClientRect().bottom < innerHeight`)
	b.looks("a form with a conflict", "form-conflict", true)
	b.quiet()
}
