package console_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestATenantFilterIgnoresSpacesAndSuggestsTheIDOfAName(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/tenants/globex", `{"name":"Globex Corp"}`)
	failing := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	id := s.hook(`{"url":"` + failing.URL + `","tenant_id":"globex","limits":{"attempts":1}}`)
	event := s.publish(`{"type":"a","tenant_id":"globex","data":1}`)
	s.until("the delivery has failed", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
	b := s.signIn(adminKey)
	for list, row := range map[string]string{"/console/events": event, "/console/endpoints": id, "/console/dead-letters": event} {
		b.sees(b.get(list+"?tenant_id=+globex+"), http.StatusOK, row)
		byName := b.get(list + "?tenant_id=Globex+Corp")
		b.sees(byName, http.StatusOK, `<a href="?tenant_id=globex">Globex Corp (globex)</a>`)
		b.lacks(byName, "retention period")
	}
	b.lacks(b.get("/console/events?tenant_id=globex&type=other"), "Did you mean")
}

func TestAnImpossibleFilterIsExplainedBesideItsForm(t *testing.T) {
	b := lite(t).signIn(adminKey)
	for _, list := range []string{"/console/events", "/console/dead-letters"} {
		b.sees(b.get(list+"?since=2001-01-02T00:00&until=2001-01-01T00:00"), http.StatusBadRequest, "The From time is after the To time.", `id="f-since"`)
		b.sees(b.get(list+"?webhook_id=whk_mistyped"), http.StatusNotFound, `value="whk_mistyped"`, `role="alert"`)
	}
}

func TestTheHealthyTileOpensTheEndpointsThatItCounts(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		used := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `","event_types":["a"]}`)
		unused := s.hook(`{"url":"` + unusedURL + `","event_types":["b"]}`)
		s.publish(`{"type":"a","data":1}`)
		s.until("the event has arrived", func() bool { return s.rest("GET", "/v1/webhooks/"+used, "")["last_success_at"] != nil })
		b := s.signIn(adminKey)
		b.sees(b.get("/console/"), http.StatusOK, `?state=healthy">1<`)
		list := b.get("/console/endpoints?state=healthy")
		b.sees(list, http.StatusOK, used)
		b.lacks(list, unused)
		if got := s.rest("GET", "/v1/webhooks?state=healthy", "")["items"].([]any); len(got) != 2 {
			t.Errorf("the API lists %d healthy endpoints, want both", len(got))
		}
	})
}
