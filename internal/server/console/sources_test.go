package console_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// withSource restarts a site with a disconnected source that has refused three messages.
func (s *site) withSource() {
	tracker := enginetest.Sources(s.t, s.e, `<script>alert("body")</script>`, "\xff\x00", strings.Repeat("é", 3000))
	status := tracker.Statuses()["orders"]
	status.Count(source.Counts{Accepted: 120345, Duplicate: 12})
	status.SetLag(4200)
	status.Warn("the source has no dead_letter_topic, so refused messages are only listed")
	status.Set(source.Disconnected, errors.New("connecting to <kafka>: dial tcp 10.0.0.7:9092: connection refused"))
	s.serveAPI(api.Options{Sources: tracker})
}

func TestSourcesPages(t *testing.T) {
	s := lite(t)
	const link = `href="/console/sources"`
	if strings.Contains(s.signIn(adminKey).get("/console/").Body, link) {
		t.Error("the menu links to sources although there are none")
	}
	s.withSource()
	b := s.signIn(adminKey)
	if !strings.Contains(b.get("/console/").Body, link) {
		t.Error("the menu does not link to the sources")
	}
	b.sees(b.get("/console/sources"), http.StatusOK, ">disconnected<", "120,345", "4,200", "connecting to &lt;kafka&gt;", "no dead_letter_topic")
	b.sees(b.get("/console/sources/orders"), http.StatusOK, "orders/0/7", "&lt;script&gt;alert(", "in base64", "/wA=", "truncated", ">this node<")
	b.sees(b.get("/console/sources/absent"), http.StatusNotFound)

	reader := s.signIn(s.rest("POST", "/v1/keys", `{"name":"reader","permissions":["read"]}`)["key"].(string))
	page := reader.get("/console/sources/orders")
	reader.sees(page, http.StatusOK, "is not valid JSON", "requires the admin permission")
	if strings.Contains(page.Body, "alert(") {
		t.Error("a key without the admin permission sees a body")
	}
	portal := s.portal("acme", "read")
	portal.sees(portal.get("/portal/sources"), http.StatusNotFound)
}

func TestBrowserSourcesAreAccessible(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.withSource()
	b := s.tab(t)
	b.signIn(adminKey)
	b.look("/console/sources", "console-sources", false)
	b.open("/console/sources/orders")
	b.click(".refusal summary")
	b.looks("a source", "console-source", false)
}
