package console_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEndpointPageHasOnePrimaryAction(t *testing.T) {
	s := lite(t)
	down := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusInternalServerError}
	})
	hook := s.hook(`{"url":"` + down.URL + `","tenant_id":"acme","limits":{"waits_ms":[3600000]}}`)
	b, page := s.portal("acme", "read", "webhooks:manage"), "/portal/endpoints/"+hook
	expect := func(p answer, action string) {
		t.Helper()
		parts := strings.Split(strings.ReplaceAll(p.Body, `class="button main"`, `class="main"`), `class="main"`)
		if len(parts) != 2 {
			t.Fatalf("%d primary actions, want only %q", len(parts)-1, action)
		}
		if _, text, _ := strings.Cut(parts[1], ">"); !strings.HasPrefix(text, action+"<") {
			t.Errorf("the primary action is %.30q, want %q", text, action)
		}
	}
	expect(b.get(page), "Send test event")
	expect(b.get(page+"?tab=settings"), "Send test event")
	expect(b.post(page+"/pause"), "Resume")
	b.post(page + "/resume")
	s.many(3, `{"type":"order.paid","tenant_id":"acme","data":1}`)
	s.until("all three have failed", func() bool { return s.rest("GET", "/v1/webhooks/"+hook, "")["consecutive_failures"] == 3.0 })
	p := b.get(page)
	expect(p, "Send all now")
	b.sees(p, http.StatusOK, "3 undelivered events")
	expect(b.post(page+"/disable"), "Enable")
}

func TestAFailingEndpointHasOneNoticeAboveItsAttempts(t *testing.T) {
	s := lite(t)
	down := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusBadGateway}
	})
	hook := s.hook(`{"url":"` + down.URL + `","tenant_id":"acme","limits":{"waits_ms":[3600000]}}`)
	s.many(10, `{"type":"order.paid","tenant_id":"acme","data":1}`)
	s.until("all have failed", func() bool { return s.rest("GET", "/v1/webhooks/"+hook, "")["consecutive_failures"] == 10.0 })
	b, page := s.portal("acme", "read", "webhooks:manage"), "/portal/endpoints/"+hook
	expect := func(p answer, texts ...string) {
		t.Helper()
		above, below, _ := strings.Cut(p.Body, `<section class="card" id="attempts">`)
		if n := strings.Count(above, `class="card`); n != 1 {
			t.Errorf("%s: %d cards are above the attempts, want 1", texts[0], n)
		}
		if !strings.Contains(below, "Attempts over time") {
			t.Errorf("%s: the charts do not follow the attempts", texts[0])
		}
		p.Body = above
		b.sees(p, http.StatusOK, texts...)
	}
	expect(b.get(page), "Deliveries are failing", "HTTP 502", "10 undelivered events", "Send all now")
	expect(b.get(page+"?outcome=succeeded"), "Deliveries are failing", "10 consecutive failures")
	expect(b.post(page+"/pause"), "Paused", "HTTP 502", "Resume")
	expect(b.post(page+"/disable"), "Disabled", "HTTP 502", "Enable")
}

func TestBrowserResultsIgnoreTheAccentAndIDsStayWhole(t *testing.T) {
	t.Parallel()
	s := lite(t, brand(t))
	w := s.worldOf("acme")
	b := s.tab(t)
	b.do(chromedp.EmulateViewport(360, 700))
	b.enter(s.portalLink(`"layout":"embedded"`))
	const accented = `(accent => [...document.querySelectorAll("#notice a, td.outcome a")].filter(a => getComputedStyle(a).color === accent).map(a => a.textContent))(getComputedStyle(document.querySelector(".side [aria-current]")).color)`
	const cutOff = `[...document.querySelectorAll("td .id")].filter(id => id.scrollWidth > id.clientWidth || id.getBoundingClientRect().right > innerWidth).map(id => id.textContent)`
	for _, path := range []string{"/endpoints/" + w.failing, "/endpoints/" + w.well, "/events", "/dead-letters"} {
		b.open("/portal" + path)
		b.wait(`document.querySelector("td .id")`)
		if got := ask[[]string](b, accented); len(got) > 0 {
			t.Errorf("%s: %q have the accent's color", path, got)
		}
		if got := ask[[]string](b, cutOff); len(got) > 0 {
			t.Errorf("%s: %q are cut off", path, got)
		}
	}
}

func TestPortalHidesDisabledFeatures(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme","event_types":["surehook:endpoint.disabled"],"filter":"event.id != 'mine'"}`)
	b := s.browser()
	home := b.follow(s.portalLink(`"disabled_features":["transforms","authentication","destinations","operational_events"]`)).URL.Path
	page := home + "endpoints/" + hook
	b.sees(b.get(page+"/expressions"), http.StatusNotFound)
	b.sees(b.get(page+"/authentication"), http.StatusNotFound)
	b.lacks(b.get(page+"?tab=settings"), "/expressions", "/authentication", "mine")
	for _, path := range []string{home + "endpoints/new", home + "endpoints/new?target=sqs", page + "/test", page + "/edit"} {
		p := b.get(path)
		b.sees(p, http.StatusOK)
		b.lacks(p, "surehook:", "AWS", "preset")
	}
	b.sees(b.post(page, "url", "http://127.0.0.1:9/in", "description", "mine now"), http.StatusOK, "Changes saved")
	if saved := s.rest("GET", "/v1/webhooks/"+hook, ""); fmt.Sprint(saved["event_types"], saved["filter"]) != "[surehook:endpoint.disabled]event.id != 'mine'" {
		t.Errorf("editing changed the hidden settings: %v", saved)
	}
}

func TestTypePickerOffersOnlyUsableTypes(t *testing.T) {
	s := lite(t)
	for _, name := range []string{"mail.sent", "mail.bounced", "order.paid", "order.lost"} {
		s.rest("PUT", "/v1/event-types/"+name, `{}`)
	}
	s.rest("PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	p := b.get("/portal/endpoints/new")
	b.sees(p, http.StatusOK, `value="mail.sent"`, `value="order.*"`, "Select all")
	b.lacks(p, "mail.received", `value="mail.*"`, "Leave empty to receive all")
	b = s.portal("acme", "read", "webhooks:manage", "mail:read")
	b.sees(b.get("/portal/endpoints/new"), http.StatusOK, `value="mail.received"`, `value="mail.*"`, "Leave empty to receive all")
}

func TestEndpointListShortensALongSubscription(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme","event_types":["order.a","order.b","order.c","order.d","order.e"]}`)
	b := s.portal("acme", "read")
	b.sees(b.get("/portal/endpoints"), http.StatusOK, "order.a, order.b, order.c and 2 more")
	b.sees(b.get("/portal/endpoints/"+hook+"?tab=settings"), http.StatusOK, "order.d, order.e")
}

func TestEventListShowsTheOutcomeOfTests(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		b := s.portal("acme", "read")
		for url, want := range map[string]string{receivertest.New(t, nil).URL: "test succeeded", "http://127.0.0.1:9/in": "test failed"} {
			s.rest("POST", "/v1/webhooks/"+s.hook(`{"url":"`+url+`","tenant_id":"acme"}`)+"/test", `{}`)
			p := b.get("/portal/events")
			b.sees(p, http.StatusOK, want)
			b.lacks(p, "Not sent", "owner", "identity")
		}
	})
}

func TestOverviewLinksToAllEndpointsThatNeedAttention(t *testing.T) {
	s := lite(t)
	for range 7 {
		s.rest("PATCH", "/v1/webhooks/"+s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme"}`), `{"url":"http://127.0.0.1:9/untested"}`)
	}
	b := s.portal("acme", "read")
	b.sees(b.get("/portal/"), http.StatusOK, "More endpoints need attention", `endpoints?state=disabled">View 7 disabled`)
}

func TestConsoleMenuGrowsWithTheInstallation(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	optional := []string{">Sentinels</a>", ">Sessions</a>", ">Partners</a>"}
	b.lacks(b.get("/console/"), append(optional, ">Sources</a>")...)
	s.world()
	s.rest("PUT", "/v1/partners/north", `{}`)
	b.holds(b.get("/console/"), http.StatusOK, optional...)
}

func TestBrowserFirstEndpointForm(t *testing.T) {
	t.Parallel()
	s := lite(t, brand(t))
	s.worldOf("acme")
	b := s.tab(t)
	b.dark(false)
	b.do(chromedp.EmulateViewport(360, 700))
	b.enter(s.portalLink(`"layout":"embedded"`))
	b.wait(`[...document.querySelectorAll(".side a")].every(a => a.getBoundingClientRect().right <= innerWidth)`)
	b.click(`//header//a[.="Endpoints"]`)
	b.wait(`(a => a && getComputedStyle(a).color === "rgb(15, 116, 108)")(document.querySelector("main td a"))`) // the accent, not blue
	b.press("Create endpoint")
	b.see("Advanced settings")
	controls := ask[[]string](b, `[...document.querySelectorAll("main :is(input, select, textarea, button)")].filter(c => c.checkVisibility()).map(c => c.name || c.textContent)`)
	if got := slices.Compact(controls); !slices.Equal(got, []string{"url", "description", "types", "Create"}) {
		t.Errorf("a new customer sees %q", got)
	}
	b.quiet()
}

func TestBrowserEventDataAndTimes(t *testing.T) {
	t.Parallel()
	s := lite(t)
	const data = `{"n":12345678901234567890,"a":[1.50,{},"<b>\"],"],"a":{"k":null}}`
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: 200, Body: data}
	})
	hook := s.hook(`{"url":"` + r.URL + `"}`)
	event := s.publish(`{"type":"order.paid","data":` + data + `}`)
	s.until("it is delivered", func() bool { return len(s.rest("GET", "/v1/webhooks/"+hook+"/attempts", "")["items"].([]any)) == 1 })
	b := s.tab(t)
	b.signIn(adminKey)
	b.open("/console/events/" + event)
	b.wait(`[...document.querySelectorAll(".time time")].some(t => /just now| ago/.test(t.textContent) && /GMT\+5:45\n.* UTC$/.test(t.title))`)
	b.wait(`document.querySelectorAll("pre").length === 2`) // the script indents as the server does, so it adds no raw copy

	b.open("/console" + s.latestAttempt(hook))
	const response = `[...document.querySelectorAll("pre.json")].at(-1)`
	b.wait(response + `?.nextElementSibling.matches(".raw")`)
	const indented = "{\n  \"n\": 12345678901234567890,\n  \"a\": [\n    1.50,\n    {},\n    \"<b>\\\"],\"\n  ],\n  \"a\": {\n    \"k\": null\n  }\n}"
	if got := ask[[]string](b, `(p => [p.textContent, p.nextElementSibling.lastChild.textContent])(`+response+`)`); !slices.Equal(got, []string{indented, data}) {
		t.Errorf("the response is shown as %q", got)
	}
	ask[bool](b, response+`.querySelectorAll(".fold")[1].click(), true`)
	b.wait(`(p => !p.innerText.includes("1.50") && p.innerText.includes("null") && p.querySelector(".folded").dataset.summary === "3 items")(` + response + `)`)
	b.quiet()
}
