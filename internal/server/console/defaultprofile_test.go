package console_test

import (
	"testing"

	"github.com/surehook/surehook/engine"
)

func TestFormsUseTheDefaultProfile(t *testing.T) {
	s, _ := awsSite(t, func(o *engine.Options) { o.DefaultProfile = "pylota" })
	portal := s.portal("acme", "read", "webhooks:manage")
	portal.lacks(portal.get("/portal/endpoints/new"), "batch_max_events")
	console := s.signIn(adminKey)
	console.sees(console.get("/console/endpoints/new"), 200, "batch_max_events")
	for _, c := range []struct {
		browser    *browser
		path, want string
		form       []string
	}{
		{portal, "/portal/endpoints", "pylota", []string{"url", unusedURL}},
		{portal, "/portal/endpoints", "standard", withKeys(destinationForm("sqs", queueURL))},
		{console, "/console/endpoints", "pylota", []string{"url", unusedURL, "tenant_id", "acme"}},
		{console, "/console/endpoints", "standard", []string{"url", unusedURL, "tenant_id", "acme", "profile", "standard"}},
	} {
		c.browser.sees(c.browser.post(c.path, c.form...), 200)
		path := "/v1/webhooks/" + s.onlyEndpoint()
		if got := s.rest("GET", path, "")["profile"]; got != c.want {
			t.Errorf("%s with %v has the profile %s, want %s", c.path, c.form, got, c.want)
		}
		s.ask("DELETE", path, "")
	}
}
