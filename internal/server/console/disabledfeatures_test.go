package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestPortalLinkTurnsFeaturesOff(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme","filter":"true","basic_auth":{"username":"a","password":"b"}}`)
		b := s.browser()
		home := b.follow(s.portalLink(`"disabled_features":["transforms","authentication","operational_events","destinations"]`)).URL.Path
		b.sees(b.post(home+"endpoints/"+hook+"/pause"), http.StatusOK, "Endpoint paused")

		p := b.post(home+"endpoints", "url", "http://127.0.0.1:9/other", "other_types", "surehook:endpoint.created")
		b.sees(p, http.StatusForbidden, "turned off in this portal")

		b.post(home+"endpoints/"+hook, "url", "http://127.0.0.1:9/in", "description", "Edited")
		if saved := s.rest("GET", "/v1/webhooks/"+hook, ""); saved["description"] != "Edited" || saved["filter"] != "true" || saved["basic_auth"] == nil {
			t.Errorf("after the customer's edit: %v", saved)
		}

		removal := b.post(home+"endpoints/"+hook+"/authentication", "setting", "basic_auth", "remove", "yes", "sure", "yes")
		b.sees(removal, http.StatusNotFound)
		b.sees(b.post(home+"endpoints/"+hook+"/expressions", "old_filter", "true", "filter", "", "save", "yes"), http.StatusNotFound)
		b.sees(b.post(home+"destination-policies", "target", "sqs"), http.StatusNotFound)

		typo := s.ask("POST", "/v1/portal-links", `{"tenant_id":"acme","disabled_features":["transform"]}`)
		if typo.Code/100 != 4 || !strings.Contains(typo.Body.String(), "operational_events") {
			t.Errorf("an unknown feature: %d %s", typo.Code, typo.Body)
		}
	})
}
