package console_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (b *browser) sees(p answer, status int, texts ...string) {
	b.s.t.Helper()
	for _, text := range texts {
		if _, main, _ := strings.Cut(p.Body, "<main"); !strings.Contains(main, text) {
			b.s.t.Errorf("%s has no %q: %.900s", p.URL, text, main)
		}
	}
	if p.Status != status {
		b.s.t.Errorf("%s: %d", p.URL, p.Status)
	}
}

// watchesNothingOf asks for the sentinels and sessions of another tenant, whose pages
// are known.
func (b *browser) watchesNothingOf(tenant string, pages map[string]string) {
	b.s.t.Helper()
	for _, path := range []string{"/portal/sessions/agent?tenant_id=" + tenant, "/portal/sessions?tenant_id=" + tenant, "/portal/sentinels?tenant_id=" + tenant} {
		if p := b.get(path); p.Status != http.StatusForbidden {
			b.s.t.Errorf("%s: %d", path, p.Status)
		}
	}
	asked := 0
	for path := range pages {
		if m := regexp.MustCompile(`^/portal/t/\w+/sentinels/(sen_[0-9A-Z]+)$`).FindStringSubmatch(path); m != nil {
			for _, action := range []string{"/pause", "/resume", "/secret", "/delete"} {
				asked++
				b.get("/portal/endpoints/new")
				if p := b.post("/portal/sentinels/"+m[1]+action, "sure", "yes", "secret", watchSecret); p.Status != http.StatusNotFound {
					b.s.t.Errorf("%s: %d", action, p.Status)
				}
			}
		}
	}
	if asked == 0 {
		b.s.t.Error("the crawl found no sentinel")
	}
}

// A sentinel's page says what it watches and what became of it; it is paused, gets a
// new secret, and is removed. Who may only read is offered none of that.
func TestSentinels(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		id := s.watchAll("", "order:")
		s.publish(`{"type":"order.paid","subjects":["order:1"],"data":{}}`)
		b := s.signIn(adminKey)
		s.until("it is delivered", func() bool { return strings.Contains(b.get("/console/sentinels").Body, "</span>succeeded") })
		b.sees(b.get("/console/sentinels?status=active"), 200, "all of order:", `href="/console/sessions/agent"`, "steer", "127.0.0.1")
		b.sees(b.get("/console/sentinels?status=expired"), 200, "No matching sentinels")
		path := "/console/sentinels/" + id
		if p := b.get("/console/endpoints/" + id); p.URL.Path != path {
			t.Errorf("%s", p.URL)
		}
		b.sees(b.get(path), 200, "order:*", "All events", "When removed", "Succeeded", "1 event")
		if strings.Contains(b.last, "its-own") {
			t.Error("the page holds what may be the receiver's secret")
		}
		b.sees(b.post(path+"/pause"), 200, "Sentinel paused.", "will not be sent later")
		b.sees(b.post(path+"/resume"), 200, "Sentinel resumed")
		p := b.post(path+"/secret", "secret", "whsec_d3Jvbmc=")
		if b.sees(p, p.Status, `role="alert"`); p.Status < 400 || p.Status >= 500 || strings.Contains(p.Body, "d3Jvbmc") {
			t.Errorf("a wrong secret: %d", p.Status)
		}
		b.sees(b.post(path+"/secret", "secret", strings.Replace(watchSecret, "MDEy", "MDEx", 1)), 200, "Signing secret changed")
		reader := s.signIn(s.key("", "read"))
		reader.lacks(reader.get(path), "Pause", "Remove", "secret", "its-own")
		b.sees(reader.post(path+"/delete", "sure", "yes"), http.StatusForbidden)
		b.get(path)
		b.sees(b.post(path+"/delete"), 400, "Select the checkbox")
		b.sees(b.post(path+"/delete", "sure", "yes"), 200, "Sentinel removed")
		b.sees(b.get(path), 404)
	})
}

// A session's page says what waits, and what feeds it; an inbox is made from the form,
// and its page says how full it is and how to read it.
func TestSessionsAndInboxes(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.watchAll("acme", "order:")
		b := s.signIn(adminKey)
		b.get("/console/endpoints/new")
		b.sees(b.post("/console/endpoints", "scope", "platform", "target", "pull", "session_id", "nobody", "urgency", "fyi", "description", "to a laptop"), 409, `value="nobody"`, `value="fyi"`, `value="to a laptop"`, `value="pull" checked`)
		p := b.post("/console/endpoints", "target", "pull", "tenant_id", "acme", "description", "to a laptop", "url", "left over", "attempts", "3")
		b.sees(p, 200, "0 events", `/events?wait=60&#34;`, "$SUREHOOK_KEY")
		s.publish(`{"type":"order.paid","tenant_id":"acme","subjects":["order:1"],"data":{}}`)
		s.until("both wait", func() bool {
			return strings.Count(b.get("/console/endpoints").Body, "1 pending event") == 1 && strings.Contains(b.get("/console/sessions").Body, `<td class="num">2</td>`)
		})
		b.sees(b.get("/console/sessions?tenant_id=acme"), 200, "alive", "agent", "acme")
		b.sees(b.get("/console/sessions?tenant_id=other"), 200, "No matching sessions")
		path := "/console/sessions/agent"
		b.sees(b.get(path+"?tenant_id=acme"), 200, "2 events", "steer", "fyi", "all of order:", "order.paid", "/v1/sessions/agent/events?tenant_id=acme&amp;wait=60")
		b.sees(b.get(path), 404)
		b.get(path + "?tenant_id=acme")
		b.sees(b.post(path+"/close?tenant_id=acme"), 400, "Select the checkbox")
		b.sees(b.post(path+"/close?tenant_id=acme", "sure", "yes"), 200, "Session closed.", "The session ended")
		b.sees(b.get("/console/sentinels?status=orphaned"), 200, "all of order:")
		if p := s.portal("acme", "read", "webhooks:manage").get("/portal/sessions/agent"); p.Status != 200 || strings.Contains(p.Body, "Close session") {
			t.Errorf("%d %s", p.Status, p.Body)
		}
	})
}

func TestNoPageOffersToEnableTheEndpointOfAnEndedSession(t *testing.T) {
	s := newSite(t, "")
	s.rest("PUT", "/v1/sessions/agent", "")
	id := s.rest("POST", "/v1/webhooks", `{"target":"pull","session_id":"agent"}`)["id"].(string)
	event := s.publish(`{"type":"order.paid","data":{}}`)
	s.until("the event is in the inbox", func() bool {
		return s.rest("GET", "/v1/sessions/agent", "")["inbox"].(map[string]any)["events"] == 1.0
	})
	s.rest("DELETE", "/v1/sessions/agent", "")
	b := s.signIn(adminKey)
	for path, action := range map[string]string{"/console/endpoints/" + id: `/enable"`, "/console/events/" + event: "<button>Replay</button>"} {
		p := b.get(path)
		b.sees(p, 200, "Reopen the session")
		if strings.Contains(p.Body, action) {
			t.Errorf("%s contains %s, want no action that must fail", path, action)
		}
	}
	letter := s.rest("GET", "/v1/dead-letters", "")["items"].([]any)[0].(map[string]any)["id"].(string)
	b.get("/console/dead-letters")
	b.sees(b.post("/console/dead-letters", "action", "replay", "ids", letter), 200, "It cannot be enabled again")
}

// All of it in a real browser: the form shows what belongs to an inbox, a challenge that
// fails says so, and the way leads from a session to what feeds it.
func TestBrowserInboxesSentinelsSessions(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		id := s.watchAll("", "order:")
		b := s.tab(t)
		b.signIn(adminKey)
		b.open("/console/endpoints/new")
		b.tick("#all-tenants")
		b.tick("#to-inbox")
		b.wait(`!document.querySelector("#url").checkVisibility() && document.querySelector("#session_id").checkVisibility()`)
		b.do(chromedp.SendKeys("#session_id", "agent"), chromedp.SendKeys("#urgency", "steer"))
		b.fill("#description", "to my laptop")
		b.press("Create")
		b.see("Inbox of session agent")
		s.publish(`{"type":"order.paid","subjects":["order:1"],"data":{}}`)
		s.until("three wait", func() bool { return s.rest("GET", "/v1/sessions/agent", "")["inbox"].(map[string]any)["events"] == 3.0 })
		b.press("Settings")
		b.press("agent")
		b.see("3 events")
		b.picture("session-waiting")
		b.press("all of order:")
		b.see("When removed")
		b.open("/console/sentinels/" + id)
		b.do(chromedp.SendKeys("#secret", "whsec_short"))
		b.press("Change secret")
		b.wait(`document.querySelector("[role=alert]") && document.querySelector("#secret").value === ""`)
		b.picture("sentinel-secret-refused")
		b.quiet()
	})
}

func TestTheConsoleAndThePortalListAndEndSubscriptions(t *testing.T) {
	s := newSite(t, "")
	s.rest("PUT", "/v1/event-types/order.paid", `{}`)
	for base, b := range map[string]*browser{"/console": s.signIn(adminKey), "/portal": s.portal("acme", "read", "webhooks:manage")} {
		callback := receivertest.New(t, receivertest.EchoChallenge)
		s.rest("POST", "/v1/mcp/forward", `{"tenant_id":"acme","user":"<ann>","identities":["box-1"],"method":"events/subscribe",
			"params":{"name":"order.paid","delivery":{"url":"`+callback.URL+`","secret":"`+watchSecret+`"}}}`)
		event := s.publish(`{"type":"order.paid","tenant_id":"acme","identity_id":"box-1","data":{}}`)
		callback.Wait(t, 2)
		b.sees(b.get(base+"/events/"+event), 200, "order.paid")
		list := b.get(base + "/sentinels")
		b.sees(list, 200, "order.paid", "MCP subscription of &lt;ann&gt;")
		path := regexp.MustCompile(`[\w/]+/sen_\w+`).FindString(list.Body)
		b.sees(b.get(path), 200, "sub_", "box-1", "unless the agent renews it", "End subscription")
		b.sees(b.post(path+"/delete", "sure", "yes"), 200, "No sentinels yet")
		if body := string(callback.Wait(t, 3)[2].Body); !strings.Contains(body, `"terminated"`) {
			t.Errorf("after %s ended the subscription, the agent got %s, want terminated", base, body)
		}
	}
}
