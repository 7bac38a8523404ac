package console_test

import (
	"html"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// An endpoint's page tells what happened to it, in words, and who did what; a tenant
// sees its own endpoint's, and not whose keys the others are.
func TestHistory(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 410} })
		id := s.hook(`{"url":"` + r.URL + `/in","tenant_id":"acme"}`)
		b := s.signIn(adminKey)
		do := func(action string, pairs ...string) {
			t.Helper()
			b.get("/console/endpoints/" + id)
			if p := b.post("/console/endpoints/"+id+action, pairs...); p.Status >= 300 {
				t.Fatalf("%s: %d %.600s", action, p.Status, p.Body)
			}
		}
		do("/pause")
		do("/resume")
		do("/rotate", "overlap_hours", "2", "once", "x")
		do("/revoke-previous", "sure", "yes")
		s.publish(`{"type":"a","tenant_id":"acme","data":1}`)
		s.until("it is disabled", func() bool { return s.rest("GET", "/v1/webhooks/"+id, "")["enabled"] == false })
		do("/enable")
		do("/disable")
		do("/enable")
		s.rest("PATCH", "/v1/webhooks/"+id, `{"event_types":["a","b"],"limits":{"attempts":2}}`)
		r.Use(nil)
		do("", "url", r.URL+"/other", "other_types", "*")
		do("/test")
		tags := regexp.MustCompile(`<[^>]*>`)
		words := func(page string) string { return html.UnescapeString(tags.ReplaceAllString(page, " ")) }
		page := words(b.get("/console/endpoints/" + id + "/history").Body)
		for _, want := range []string{"Enabled after a successful test.", "URL changed. Deliveries were put on hold", "Changed: event types, limits.", "Disabled.", "Enabled.",
			"The endpoint was disabled because the receiver returned 410 Gone.", "system", "Previous secret revoked.", "Signing secret rotated with an overlap of 2 h.", "Resumed.", "Paused.", "Created.",
			"1 of 1 attempt failed.", "by  first admin key"} {
			i := strings.Index(page, want)
			if i < 0 && want != "1 of 1 attempt failed." || want == "1 of 1 attempt failed." && !regexp.MustCompile(`\d of \d attempts? failed`).MatchString(page) {
				t.Errorf("it lacks %q: %s", want, page)
			}
		}
		if whole := words(b.get("/console/endpoints/" + id + "?tab=history").Body); !strings.Contains(whole, "Previous secret revoked.") {
			t.Error("without JavaScript there is no history")
		}
		p := s.portal("acme", "read")
		if own := words(p.get("/portal/endpoints/" + id + "/history").Body); !strings.Contains(own, "Paused.") || strings.Contains(own, "key_") || strings.Contains(own, "admin key") {
			t.Errorf("the tenant's: %s", own)
		}
		if other := s.portal("globex", "read").get("/portal/endpoints/" + id + "/history"); other.Status != 404 {
			t.Errorf("another tenant's: %d", other.Status)
		}
	})
}

// One replay of many dead letters is one line, and what was before it a page further.
func TestHistoryOfAReplay(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		id := s.hook(`{"url":"` + r.URL + `/in"}`)
		path := "/v1/webhooks/" + id
		for i := range 20 {
			s.rest("PATCH", path, `{"paused":`+strconv.FormatBool(i%2 == 0)+`}`)
		}
		s.publish(`{"type":"a","data":1}`)
		s.publish(`{"type":"a","data":2}`)
		s.until("both arrived", func() bool { return len(r.Requests()) == 2 && s.rest("GET", "/v1/overview", "")["pending"] == 0.0 })
		for range 30 {
			s.rest("POST", path+"/replay", `{"since":"2020-01-01T00:00:00Z"}`)
		}
		b := s.signIn(adminKey)
		newest := b.get("/console/endpoints/" + id + "/history").Body
		if !strings.Contains(newest, "60 past events were replayed.") || strings.Count(newest, " replayed.") != 1 || !strings.Contains(newest, "Resumed.") || strings.Contains(newest, "Created.") {
			t.Errorf("the newest: %s", newest)
		}
		for _, which := range []string{"href", "hx-get"} { // without JavaScript, and with it
			older := regexp.MustCompile(which + `="([^"]*past=[^"]*)"`).FindStringSubmatch(newest)
			if older == nil {
				t.Fatal(newest)
			}
			page := b.getLoaded(html.UnescapeString(older[1])).Body
			if _, page, _ = strings.Cut(page, `<div class="history">`); !strings.Contains(page, "Created.") || strings.Contains(page, " replayed.") || strings.Contains(page, "past=") {
				t.Errorf("%s: %s", which, page)
			}
		}
	})
}

func TestHistoryListsEverythingThatOneSaveChanged(t *testing.T) {
	s := lite(t)
	id := s.hook(`{"url":"` + unusedURL + `"}`)
	b, page := s.signIn(adminKey), "/console/endpoints/"+id
	b.editEndpoint(page).submit("url", unusedURL+"/new", "header_name", "X-A", "header_value", "b")
	s.rest("PATCH", "/v1/webhooks/"+id, `{"enabled":true,"paused":true,"description":"New"}`)
	b.sees(b.get(page+"?tab=history"), 200, "URL changed. Deliveries were put on hold for a test. Also changed: headers.", "Enabled. Paused. Also changed: description.")
}
