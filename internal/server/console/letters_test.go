package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

var hiddenField = regexp.MustCompile(`<input type="hidden" name="([a-z]+)" value="([^"]*)">`)

// allSteps presses the button with which each step leads to the next, gives the last answer,
// and how many there were. Each but the last says something.
func (b *browser) allSteps(path string, p answer, says string) (last answer, steps int) {
	b.s.t.Helper()
	for steps = 1; strings.Contains(p.Body, "data-submit"); steps++ {
		_, part, _ := strings.Cut(p.Body, "data-submit")
		part, _, _ = strings.Cut(part, "</form>")
		f := url.Values{}
		for _, m := range hiddenField.FindAllStringSubmatch(part, -1) {
			f.Add(m[1], html.UnescapeString(m[2]))
		}
		if !strings.Contains(p.Body, says) || steps > 20 {
			b.s.t.Fatalf("step %d: %.600s", steps, p.Body)
		}
		p = b.do("POST", path, f)
	}
	return p, steps
}

// An endpoint that is disabled takes nothing: that is said at the end, too, whichever
// step found out, with the way to enable it.
func TestDeadLettersOfADisabledEndpoint(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := s.hook(`{"url":"http://127.0.0.1:9/in"}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		s.many(1000, `{"type":"a","data":1}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false,"paused":false}`)
		s.until("all are dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1000.0 })
		b := s.signIn(adminKey)
		const path, none = "/console/dead-letters", "Nothing was replayed: the endpoint is disabled"
		b.get(path)
		p, steps := b.allSteps(path, b.post(path, "action", "replay", "all", "yes"), none)
		b.sees(p, 200, `<section class="card warn" role="status">`, none, "1,000 deliveries were skipped", `<a href="/console/endpoints/`+hook+`">Enable it</a>`)
		if steps < 2 {
			t.Errorf("%d steps", steps)
		}
		one := regexp.MustCompile(`name="ids" value="([^"]*)"`).FindStringSubmatch(p.Body)
		b.sees(b.post(path, "action", "replay", "ids", one[1]), 200, none, "1 delivery was skipped", `">Enable it</a>`)
	})
}

// What ended while it waited says so, and is no attempt in the numbers.
func TestNeverSent(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := s.hook(`{"url":"http://127.0.0.1:9/in"}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		event := s.publish(`{"type":"a","data":1}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false,"paused":false}`)
		s.until("it is dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
		b := s.signIn(adminKey)
		b.sees(b.get("/console/events/"+event), 200, "<b>Not sent</b>: The endpoint was disabled while the delivery was pending.")
		b.sees(b.get("/console/endpoints/"+hook), 200, "Not sent")
		if p := b.getLoaded("/console/chart?endpoint=" + hook); !strings.Contains(p.Body, "No attempts in this period") {
			t.Errorf("%s", p.Body)
		}
	})
}

// What waits when the URL changes is held until a test has passed there.
func TestWaitingForANewURL(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"http://127.0.0.1:9/in"}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		event := s.publish(`{"type":"a","data":1}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"url":"`+r.URL+`/new","paused":false}`)
		b := s.signIn(adminKey)
		b.sees(b.get("/console/events/"+event), 200, "Waiting for a successful test of the endpoint’s new URL")
		b.post("/console/endpoints/" + hook + "/test")
		r.Wait(t, 2)
		enginetest.WaitRecorded(t, s.e)
		b.sees(b.get("/console/events/"+event), 200, "<b>Attempt 1</b>: 200 in")
	})
}

// All of a filter is done step by step, and each step tells how far it is; what can't
// be done says why, and keeps the others from nothing.
func TestAllDeadLettersOfAFilter(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `/in"}`)
		other := s.hook(`{"url":"` + r.URL + `/other","event_types":["b"]}`)
		for _, id := range []string{hook, other} { // what waits there dies when they are disabled
			s.rest("PATCH", "/v1/webhooks/"+id, `{"paused":true}`)
		}
		const n = 1100
		for i := 0; i < n; i += 100 {
			s.rest("POST", "/v1/events/batch", `{"events":[`+strings.TrimSuffix(strings.Repeat(`{"type":"a","data":1},`, 100), ",")+`]}`)
		}
		erased := s.publish(`{"type":"a","data":1}`)
		s.publish(`{"type":"b","data":1}`)
		for _, id := range []string{hook, other} {
			s.rest("PATCH", "/v1/webhooks/"+id, `{"enabled":false,"paused":false}`)
		}
		s.until("all are dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == float64(n+3) })
		s.rest("POST", "/v1/erasures", `{"ids":["`+erased+`"]}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)

		b := s.signIn(adminKey)
		path := "/console/dead-letters?webhook_id=" + hook
		b.get(path)
		if p := b.post(path, "action", "discard", "all", "yes"); p.Status != 400 || !strings.Contains(p.Body, "Select Confirm") {
			t.Errorf("discarded without being sure: %d", p.Status)
		}
		b.get(path)
		if p := b.post(path, "action", "replay"); p.Status != 400 || !strings.Contains(p.Body, "Select at least one") {
			t.Errorf("nothing is ticked: %d", p.Status)
		}
		b.get(path)
		p, steps := b.allSteps(path, b.post(path, "action", "replay", "all", "yes"), "deliveries queued for replay")
		if !strings.Contains(p.Body, fmt.Sprintf("1,%03d deliveries queued for replay", n+1-1000)) || !strings.Contains(p.Body, "1 delivery was skipped") || steps < 3 {
			t.Errorf("after %d steps: %s", steps, p.Body)
		}
		s.until("they are delivered", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 2.0 })
		if p := b.get("/console/dead-letters?webhook_id=" + other); !strings.Contains(p.Body, "ded_") {
			t.Error("another endpoint's went as well")
		}
		b.post("/console/dead-letters?webhook_id="+other, "action", "discard", "sure", "yes", "all", "yes")
		if n := s.rest("GET", "/v1/overview", "")["dead_letters"]; n != 1.0 {
			t.Errorf("%v are left", n)
		}
	})
}

func TestAnEmptyListOfFailedDeliveriesShowsThoseBeingRetried(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		down := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusBadGateway}
		})
		hook := s.hook(`{"url":"` + down.URL + `","tenant_id":"acme","limits":{"waits_ms":[3600000]}}`)
		event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
		s.until("it has failed", func() bool { return s.rest("GET", "/v1/webhooks/"+hook, "")["consecutive_failures"] == 1.0 })

		portal := s.portal("acme", "read")
		p := portal.get("/portal/dead-letters")
		portal.sees(p, http.StatusOK, "The latest attempt failed", "HTTP 502", `/events?status=pending"`)
		portal.lacks(p, "No failed deliveries")
		portal.sees(portal.get("/portal/endpoints/"+hook), http.StatusOK, "The latest attempt failed")
		portal.sees(portal.get("/portal/events?status=pending"), http.StatusOK, event)
		other := s.portal("globex", "read")
		other.sees(other.get("/portal/dead-letters"), http.StatusOK, "No failed deliveries")

		b := s.signIn(adminKey)
		b.sees(b.get("/console/dead-letters?webhook_id="+hook), http.StatusOK, "HTTP 502", "status=pending&amp;webhook_id="+hook)
		b.sees(b.get("/console/dead-letters?tenant_id=globex"), http.StatusOK, "No matching deliveries")
	})
}
