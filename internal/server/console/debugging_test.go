package console_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// latestAttempt waits for an endpoint's first attempt and returns the page of its latest.
func (s *site) latestAttempt(hook string) string {
	s.t.Helper()
	var items []any
	s.until("an attempt is recorded", func() bool {
		items, _ = s.rest("GET", "/v1/webhooks/"+hook+"/attempts", "")["items"].([]any)
		return len(items) > 0
	})
	a := items[0].(map[string]any)
	return fmt.Sprintf("/endpoints/%s/events/%s/attempts/%s", hook, url.PathEscape(a["event_id"].(string)), a["id"])
}

func TestCustomerInspectsAndRetriesAnAttempt(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: 500, Header: []string{"X-Trace: <i>7"}, Body: "<i>bad header-token\u202e"}
		})
		hook := s.hook(`{"tenant_id":"acme","url":"` + r.URL + `/in?key=query-token","headers":{"X-Key":"header-token"},"limits":{"waits_ms":[3600000]}}`)
		event := s.publish(`{"tenant_id":"acme","type":"order.paid","data":"` + strings.Repeat("x", 30_000) + `the-end"}`)
		b, failed := s.portal("acme", "read", "webhooks:manage"), "/portal"+s.latestAttempt(hook)
		b.sees(b.get(failed), 200, "X-Key:</span> [hidden]", "&lt;i&gt;7", "&lt;i&gt;bad [hidden]", "too large to copy")
		b.omits("query-token", "header-token", "\u202e", "the-end")
		if p := b.get(failed + "/curl"); len(p.Body) < 30_000 || !strings.HasPrefix(p.Header.Get("Content-Disposition"), "attachment") {
			t.Errorf("download: %v, %d bytes", p.Header, len(p.Body))
		}
		b.omits("query-token", "header-token")
		other := s.portal("other", "read")
		other.sees(other.get(failed), 404)
		other.sees(other.get(failed+"/curl"), 404)

		r.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Body: "thanks"} })
		b.sees(b.get("/portal/events/"+event), 200, "Retry now", strings.TrimPrefix(failed, "/portal"))
		b.sees(b.post("/portal/events/"+event+"/replay", "webhook_id", hook), 200, `role="status"`)
		s.until("the retry is recorded", func() bool { return "/portal"+s.latestAttempt(hook) != failed })
		b.sees(b.get("/portal"+s.latestAttempt(hook)), 200, "thanks")
		for query, want := range map[string]int{"outcome=": 2, "outcome=failed": 1, "http_status=200": 1, "event_type=order.*": 2, "event_type=user.*": 0,
			"event_id=+" + event: 2, "event_id=unknown": 0, "until=2020-01-01T00:00": 0} {
			if p := b.get("/portal/endpoints/" + hook + "?" + query); p.Status != 200 || strings.Count(p.Body, `<td class="outcome `) != want {
				t.Errorf("%s: status %d, want %d attempts", query, p.Status, want)
			}
		}
		b.sees(b.get("/portal/endpoints/"+hook+"?http_status=abc"), 400, `value="abc"`, `role="alert"`)
		b.sees(b.get("/portal/endpoints/"+hook+"?since=soon"), 400, "must be a date")
	})
}

func TestAttemptPagesTellTenantsWithTheSameEventIDApart(t *testing.T) {
	s := lite(t)
	b, hook := s.signIn(adminKey), s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	previous := ""
	for _, tenant := range []string{"acme", "globex"} {
		s.publish(`{"id":"order-1","tenant_id":"` + tenant + `","type":"order.paid","data":"data of ` + tenant + `"}`)
		s.until("it is delivered", func() bool { return s.latestAttempt(hook) != previous })
		previous = s.latestAttempt(hook)
		b.sees(b.get("/console/endpoints/"+hook), 200, previous+"?tenant_id="+tenant)
		b.sees(b.get("/console"+previous+"?tenant_id="+tenant), 200, "data of "+tenant)
	}
}

func TestEditingHeadersKeepsTheOthersAndShowsNoValue(t *testing.T) {
	s, target := lite(t), receivertest.New(t, nil).URL+"/in"
	hook := s.hook(`{"tenant_id":"acme","url":"` + target + `","headers":{"A":"value-a\u200b\t<é>","B":"value-b","C":""}}`)
	b := s.portal("acme", "read", "webhooks:manage")
	b.sees(b.get("/portal/endpoints/"+hook+"/edit"), 200, `value="A" readonly`)
	b.omits("value-")
	const a, edited = "map[A:value-a\u200b\t<é> ", "C: D:value-d]"
	for _, c := range []struct{ form, says, want string }{
		{"name=&value=", "saved", "B:value-b C:]"},
		{"saved=yes&name=A&value=&saved=yes&name=B&value=value-new", "saved", "B:value-new C:]"},
		{"saved=yes&name=B&value=&remove=B&name=D&value=value-d", "saved", edited},
		{"name=E&value=", "Enter a value for E", edited},
		{"name=&value=value-e", "Enter a name", edited},
		{"name=A&value=value-e", "A is already set", edited},
		{"name=webhook-id&value=value-e", `role="alert">webhook-id `, edited},
		{"saved=yes&name=D&value=value-e&name=a&value=value-e", `Enter the value again" required`, edited},
	} {
		form := []string{"url", target}
		for pair := range strings.SplitSeq(c.form, "&") {
			form = append(form, strings.Split("header_"+pair, "=")...)
		}
		status := 400
		if c.says == "saved" {
			status = 200
		}
		b.sees(b.post("/portal/endpoints/"+hook, form...), status, c.says)
		b.omits("value-")
		if got := fmt.Sprint(s.rest("GET", "/v1/webhooks/"+hook, "")["headers"]); got != a+c.want {
			t.Errorf("%s: %q", c.form, got)
		}
	}
	expired := s.browser()
	expired.do("POST", "/console/endpoints", url.Values{"header_name": {"A"}, "header_value": {"value-a"}})
	expired.omits("value-")
}

func TestBrowserSendsCatalogTestEventWithCustomHeaders(t *testing.T) {
	t.Parallel()
	s, r := lite(t), receivertest.New(t, nil)
	s.rest("PUT", "/v1/event-types/order.paid", `{"example":{"amount":9007199254740993,"note":"`+"\u202e"+`"}}`)
	b := s.tab(t)
	b.signIn(adminKey)
	b.open("/console/endpoints/new")
	b.tick("#all-tenants")
	b.fill("#url", r.URL)
	for _, name := range []string{"X-One", "X-Two"} {
		b.fill(".header-row:last-of-type [name=header_name]", name)
		b.fill(".header-row:last-of-type [name=header_value]", name+" value")
		b.press("Add another header")
	}
	b.press("Create")
	b.press("choose an event type")
	b.wait(`document.querySelector("#data")`)
	b.fill("#data", "{broken")
	b.press("Send")
	b.see("must be valid JSON")
	b.wait(`document.querySelector("#data").value.includes("{broken")`)
	ask[bool](b, `document.querySelector("#type").value = "order.paid", document.querySelector("#type").dispatchEvent(new Event("change"))`)
	b.wait(`document.querySelector("#data").value.includes("amount")`)
	b.press("Send")
	b.press("View request and response")
	b.see("Copy as curl")
	got := r.Wait(t, 1)[0]
	if body := string(got.Body); !strings.Contains(body, `"order.paid"`) || !strings.Contains(body, `{"amount":9007199254740993,"note":"\u202e"}`) ||
		got.Get("X-One") != "X-One value" || got.Get("X-Two") != "X-Two value" {
		t.Errorf("%q %s", got.Header, body)
	}
	b.quiet()
}

func TestEventPageExplainsWhyNothingWasSent(t *testing.T) {
	s, target := lite(t), receivertest.New(t, nil).URL
	b := s.portal("acme", "read")
	publish := func() string {
		return "/portal/events/" + s.publish(`{"tenant_id":"acme","type":"order.paid","data":1}`)
	}
	first := publish()
	b.sees(b.get(first), 200, "Not delivered: you have no endpoints")
	for setting, want := range map[string]string{`"event_types":["user.*"]`: "not subscribed to order.paid", `"subjects":["a"]`: "subject filter",
		`"identity_ids":["a"]`: "identity filter", `"enabled":false`: "has been disabled since"} {
		b.omits(want)
		s.hook(`{"tenant_id":"acme","url":"` + target + `",` + setting + `}`)
		b.sees(b.get(publish()), 200, want)
	}
	b.sees(b.get(first), 200, "created after this event")
}

func TestPortalMenuHidesUnusedSections(t *testing.T) {
	s := lite(t)
	b := s.portal("acme", "read")
	links := []string{`/sentinels"`, `/sessions"`, `/replays"`, `/event-types"`}
	b.omits(append(links, "publish", "Dead letters")...)
	s.worldOf("acme")
	for _, link := range links {
		if !strings.Contains(b.get("/portal/").Body, link) {
			t.Errorf("no link to %s", link)
		}
	}
	s.portal("other", "read").omits(links[:3]...)
}
