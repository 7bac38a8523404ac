package console_test

import (
	"html"
	"regexp"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// A time that is filtered by is shown in the viewer's zone, and the address that comes
// of it has the instant in UTC, whoever opens it.
func TestBrowserFilterTimes(t *testing.T) {
	t.Parallel()
	s := lite(t)
	b := s.tab(t)
	b.signIn(adminKey)
	const at = "2026-03-01T06:15:00Z" // noon in Kathmandu
	for _, path := range []string{"/console/events", "/console/dead-letters"} {
		b.open(path + "?since=" + at)
		b.wait(`document.querySelector("#f-since").value === "2026-03-01T12:00" && document.querySelector("label[for=f-since]").textContent.includes("local time")`)
		ask[int](b, `document.querySelector("#f-until").value = "2026-03-02T00:30", document.querySelector(".filter button").click(), 0`)
		b.wait(`new URLSearchParams(location.search).get("since") === "` + at + `" && new URLSearchParams(location.search).get("until") === "2026-03-01T18:45:00Z"
			&& document.querySelector("#f-until") && document.querySelector("#f-until").value === "2026-03-02T00:30"`)
	}
	b.quiet()
}

// Without a script the same fields say that they are in UTC, and have it.
func TestFilterTimesWithoutScripts(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for query, want := range map[string]string{"2026-03-01T06:15:00Z": "2026-03-01T06:15", "2026-03-01T12:00:30%2B05:45": "2026-03-01T06:15:30", "2026-03-01T06:15": "2026-03-01T06:15"} {
		b.sees(b.get("/console/events?since="+query), 200, `value="`+want+`"`, "(UTC)</span></label><input id=\"f-since\"")
	}
}

// Pages name endpoints as a person knows them; two at the same place are told apart,
// and a time of failure begins no sooner than the endpoint.
func TestEndpointsHaveNames(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		hook := s.hook(`{"url":"` + r.URL + `/in","description":"the shop","limits":{"attempts":1}}`)
		s.watchAll("", "order:")
		s.rest("POST", "/v1/webhooks", `{"target":"pull","session_id":"agent","subjects":["order:*"]}`)
		event := s.publish(`{"type":"order.paid","subjects":["order:1"],"data":1}`)
		s.until("it is dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
		b := s.signIn(adminKey)
		b.sees(b.get("/console/dead-letters"), 200, "/endpoints/"+hook+`"><b>`, "/in</a><br><span class=\"soft\">the shop</span>", `title="`+event+`"`)
		b.sees(b.get("/console/"), 200, "/in</a></span>")
		page := b.get("/console/events/" + event)
		page.Body = html.UnescapeString(page.Body)
		b.sees(page, 200, "all events, subjects order:*", "order.paid, urgency fyi", "sentinel all of order:")
		made := s.rest("GET", "/v1/webhooks/"+hook, "")["created_at"].(string)
		at, err := time.Parse(time.RFC3339, made)
		if err != nil {
			t.Fatal(err)
		}
		b.get("/console/endpoints/" + hook + "/history")
		from := regexp.MustCompile(`failed\.<br><span class="soft"><time datetime="([^"]*)"`).FindStringSubmatch(b.last)
		if from == nil {
			t.Fatal(b.last)
		}
		if first, err := time.Parse(time.RFC3339, from[1]); err != nil || first.Before(at) {
			t.Errorf("made %s, it failed from %s (%v)", made, from[1], err)
		}
	})
}
