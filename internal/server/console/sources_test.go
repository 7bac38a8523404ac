package console_test

import (
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/broker/outbox"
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

	reader := s.signIn(s.rest("POST", "/v1/keys", `{"platform":true,"name":"reader","permissions":["read"]}`)["key"].(string))
	page := reader.get("/console/sources/orders")
	reader.sees(page, http.StatusOK, "is not valid JSON", "requires the admin permission")
	if strings.Contains(page.Body, "alert(") {
		t.Error("a key without the admin permission sees a body")
	}
	portal := s.portal("acme", "read")
	portal.sees(portal.get("/portal/sources"), http.StatusNotFound)
}

func TestAnOutboxPageOpensWithoutItsDatabase(t *testing.T) {
	s := lite(t)
	table, err := source.ParseOutboxTable("sqlite:///" + filepath.Join(t.TempDir(), "absent.db"))
	if err != nil {
		t.Fatal(err)
	}
	tracker := source.NewTracker(source.TrackerOptions{Store: engineparts.Of(s.e).Store,
		Sources: []source.Config{{Name: "shop", Type: source.TypeOutbox, Outbox: table}}})
	tracker.Statuses()["shop"].SetBacklog(4200, storage.OutboxTableRows{LagMillis: 42_000, Refused: 1234})
	s.serveAPI(api.Options{Sources: tracker, RefusedRows: outbox.NewRefusals(1 << 20)})
	b := s.signIn(adminKey)
	b.sees(b.get("/console/"), http.StatusOK, "1234 events were not sent")
	b.sees(b.get("/console/sources"), http.StatusOK, "Refused rows in the table: 1,234")
	b.sees(b.get("/console/sources/shop"), http.StatusOK, "4,200", "42 s", "1,234", "They cannot be listed", "absent.db does not exist")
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
