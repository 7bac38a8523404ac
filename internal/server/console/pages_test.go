package console_test

import (
	"html"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// Every page answers on both stores, small, inert to frames, and without anything
// inline that its policy would have to let run.
func TestPages(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		w := s.world()
		b := s.signIn(adminKey)
		for _, path := range w.paths("/console") {
			p := b.get(path)
			want := http.StatusOK
			if strings.HasSuffix(path, "/nothing") {
				want = http.StatusNotFound
			}
			if p.Status != want || len(p.Body) > 100<<10 {
				t.Errorf("%s: %d, %d bytes: %.300s", path, p.Status, len(p.Body), p.Body)
			}
			for _, forbidden := range []string{" style=", "<style", " onclick", "javascript:", "<script>", "ZgotmplZ", "<no value>", "%!"} {
				if strings.Contains(p.Body, forbidden) {
					t.Errorf("%s holds %q", path, forbidden)
				}
			}
			csp := p.Header.Get("Content-Security-Policy")
			if !strings.Contains(csp, "default-src 'none'") || strings.Contains(csp, "unsafe") || !strings.Contains(csp, "frame-ancestors 'none'") || p.Header.Get("Cache-Control") != "no-store" {
				t.Errorf("%s: %v", path, p.Header)
			}
		}
	})
}

// A name with what URLs are made of comes through a link as it is.
func TestLinksKeepNames(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/tenants/a%2Fb%3Fc=d&e+f%25", `{}`)
	b := s.signIn(adminKey)
	page := regexp.MustCompile(`href="(/console/tenants/[^"]*)"`).FindStringSubmatch(b.get("/console/tenants").Body)
	if page == nil {
		t.Fatal(b.last)
	}
	link := regexp.MustCompile(`href="([^"]*/endpoints\?tenant_id=[^"]*)"`).FindStringSubmatch(b.get(html.UnescapeString(page[1])).Body)
	if link == nil {
		t.Fatal(b.last)
	}
	if p := b.get(html.UnescapeString(link[1])); !strings.Contains(html.UnescapeString(p.Body), `name="tenant_id" value="a/b?c=d&e+f%"`) {
		t.Errorf("%s: %s", link[1], p.Body)
	}
}

// A search that finds nothing among the newest events leads on to older ones, and
// finds them there.
func TestSearchGoesOn(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		rare := s.publish(`{"type":"rare.one","tenant_id":"acme","subjects":["s:1"],"data":1}`)
		for range 7 {
			s.publish(`{"type":"order.paid","data":1}`)
		}
		s.serveAPI(api.Options{LookThrough: 3})
		b := s.signIn(adminKey)
		for _, q := range []string{"type=rare.*", "type=rare.one&since=2026-01-01T00:00", "subject=s:1", "type=rare.one&status=succeeded"} {
			p, steps := b.get("/console/events?"+q), 1
			for ; strings.Contains(p.Body, "Search older events"); steps++ {
				link := regexp.MustCompile(`href="([^"]*cursor=[^"]*)"`).FindStringSubmatch(p.Body)
				p = b.get("/console/events" + html.UnescapeString(link[1]))
			}
			if found := strings.Contains(p.Body, rare); steps != 3 || found == strings.Contains(q, "succeeded") {
				t.Errorf("%s: found %t after %d steps: %s", q, found, steps, p.Body)
			}
		}
		if p := b.get("/console/events?tenant_id=acme&type=rare.*"); !strings.Contains(p.Body, rare) {
			t.Error("a tenant's search looks through others' events")
		}
	})
}

// An id that no event has stays in the form, with how long events are kept.
func TestNoSuchEvent(t *testing.T) {
	s := lite(t)
	s.serve(func(o *console.Options) { o.Retain = func() time.Duration { return 30 * 24 * time.Hour } })
	s.rest("PUT", "/v1/tenants/acme", `{"events_days":7}`)
	b := s.signIn(adminKey)
	b.sees(b.get("/console/events?id=+evt_1&status=dead"), http.StatusNotFound, `value="evt_1"`, "Event not found", "Events are kept for 30 days")
	b.sees(b.get("/console/events?id=evt_1&tenant_id=acme"), http.StatusNotFound, `value="evt_1"`, `value="acme"`, "Events are kept for 7 days")
	acme := s.portal("acme", "read")
	if acme.sees(acme.get("/portal/events?id=evt_1"), http.StatusNotFound, `value="evt_1"`, "Event not found"); strings.Contains(acme.last, "30 days") {
		t.Error("a tenant is told a time that isn't its own")
	}
}

// Why an endpoint fails is shown while its latest attempt failed, and not after a test has
// passed at one that is disabled.
func TestWhyItFailed(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		start := time.Now()
		hook := s.hook(`{"url":"` + r.URL + `/in","limits":{"attempts":1}}`)
		s.publish(`{"type":"order.paid","data":1}`)
		s.until("it is dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
		b := s.signIn(adminKey)
		since := func(why string) {
			t.Helper()
			m := regexp.MustCompile(`id="r-since" name="since" type="datetime-local" value="([^"]*)"`).FindStringSubmatch(b.get("/console/endpoints/" + hook + "?tab=replay").Body)
			if m == nil {
				t.Fatal(b.last)
			}
			if at, err := time.Parse("2006-01-02T15:04", m[1]); err != nil || time.Since(at) < time.Minute || start.Sub(at) > 5*time.Minute {
				t.Errorf("%s: past events are asked for since %q", why, m[1])
			}
		}
		since("it fails")
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`) // forgets its failures
		since("it was disabled")
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
		b.sees(b.get("/console/endpoints/"+hook), http.StatusOK, "Latest error", "disabled manually")
		r.Use(nil)
		s.rest("POST", "/v1/webhooks/"+hook+"/test", "")
		if b.sees(b.get("/console/endpoints/"+hook), http.StatusOK, "disabled manually"); strings.Contains(b.last, "Latest error") {
			t.Error("an old failure is shown, though the latest attempt succeeded")
		}
	})
}

// What is due and waits for a breaker says so, and when that is over.
func TestDueBehindABreaker(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		s.hook(`{"url":"` + r.URL + `/in","limits":{"waits_ms":[1],"attempts":100}}`)
		event := s.publish(`{"type":"order.paid","data":1}`)
		s.many(20, `{"type":"order.paid","data":1}`)
		b := s.signIn(adminKey)
		due := regexp.MustCompile(`Due since <time [^>]*>[^<]*</time>; delayed by repeated failures until <time`)
		s.until("it waits for the breaker", func() bool { return due.MatchString(b.get("/console/events/" + event).Body) })
	})
}

// A listing of events says what became of each, as far as its reader sees it.
func TestWhatBecameOfEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		good := receivertest.New(t, nil)
		bad := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		s.publish(`{"type":"order.lost","data":1}`)
		for _, of := range []string{`"url":"` + good.URL + `/one"`, `"url":"` + good.URL + `/two","tenant_id":"acme"`, `"target":"pull"`} {
			s.hook(`{` + of + `,"event_types":["order.*"]}`)
		}
		s.hook(`{"url":"` + bad.URL + `/in","event_types":["order.*"],"limits":{"attempts":1}}`)
		s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
		s.publish(`{"type":"invoice.paid","tenant_id":"acme","data":1}`)
		b := s.signIn(adminKey)
		s.until("it is known", func() bool {
			p := b.get("/console/events").Body
			return strings.Contains(p, "2 succeeded") && strings.Contains(p, "1 pending") && strings.Contains(p, "1 failed")
		})
		if n := strings.Count(b.last, "Not sent"); n != 2 {
			t.Errorf("nobody asked for %d: %s", n, b.last)
		}
		acme := s.portal("acme", "read")
		acme.sees(acme.get("/portal/events"), http.StatusOK, "1 succeeded", "Not sent")
		for _, others := range []string{"pending</span>", "failed</span>"} {
			if strings.Contains(acme.last, others) {
				t.Errorf("a tenant is told of others' endpoints: %s", others)
			}
		}
	})
}

// An endpoint's page says how much waits for it, wherever that is held, and leads there.
func TestWhatWaits(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 503} })
		hook := s.hook(`{"url":"` + r.URL + `/in","limits":{"waits_ms":[3600000]}}`)
		other := s.publish(`{"type":"order.sent","tenant_id":"acme","data":1}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"event_types":["order.paid"]}`)
		s.many(12, `{"type":"order.paid","data":1}`)
		s.until("they wait for an hour", func() bool {
			return s.rest("GET", "/v1/system", "")["pending"].(map[string]any)["waiting"] == 13.0
		})
		b := s.signIn(adminKey)
		b.sees(b.get("/console/endpoints/"+hook), http.StatusOK, "status=pending&amp;webhook_id="+hook+`">13 pending deliveries</a>, next attempt <time`)
		p := b.get("/console/events?status=pending&webhook_id=" + hook)
		b.sees(p, http.StatusOK, `name="webhook_id" value="`+hook, other)
		if rows := strings.Count(p.Body, "<tr>"); rows != 14 {
			t.Errorf("%d rows: %s", rows, p.Body)
		}
		b.sees(b.get("/console/events?webhook_id=whk_none"), http.StatusNotFound, `name="webhook_id" value="whk_none"`, "no such endpoint")
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		if b.sees(b.get("/console/endpoints/"+hook), http.StatusOK, "13 pending deliveries"); strings.Contains(b.last, "the next at") {
			t.Error("something is to go to an endpoint that is paused")
		}
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
		acme := s.portal("acme", "read")
		acme.sees(acme.get("/portal/events?webhook_id="+hook), http.StatusNotFound, "no such endpoint")
	})
}

// What the overview counts, a click lists: each endpoint has one state, and those that
// fail are found among hundreds that don't.
func TestEndpointsByState(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		w := s.world()
		b := s.signIn(adminKey)
		links := regexp.MustCompile(`<a href="(/console/endpoints\?state=[a-z]+)">(\d+)</a>`).FindAllStringSubmatch(b.last, -1)
		if len(links) != 4 {
			t.Fatalf("%d states: %s", len(links), b.last)
		}
		row := regexp.MustCompile(`(?m)^<tr>$`)
		for _, l := range links {
			if rows := len(row.FindAllString(b.get(l[1]).Body, -1)); strconv.Itoa(rows) != l[2] {
				t.Errorf("%s lists %d, and the overview counts %s", l[1], rows, l[2])
			}
		}
		b.sees(b.get("/console/audit"), http.StatusOK, ">first admin key</span>", "changed: paused · paused: true", "job: rpl_")
		for range 201 {
			s.hook(`{"url":"http://127.0.0.1:9/later"}`)
		}
		const why = "HTTP 500 Internal Server Error</span>"
		b.sees(b.get("/console/"), http.StatusOK, "/endpoints/"+w.failing, "Needs attention", "</time></span><br><span class=\"soft\">"+why)
		b.sees(b.get("/console/endpoints?search=HOOKS/IN&state=failing"), http.StatusOK, "/endpoints/"+w.failing, `value="HOOKS/IN"`, why)
		b.sees(b.get("/console/endpoints?search=shop&state=failing"), http.StatusOK, "No matching endpoints")
		b.sees(b.get("/console/system"), http.StatusOK, ">this node<", "Busiest endpoints", "/endpoints/"+w.failing, "open</b> since <time")
		b.sees(b.get("/console/endpoints/"+w.failing+"?tab=settings"), http.StatusOK, "the circuit breaker is", "since <time", "probe")
	})
}
