package console_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// A sentinel is paused and resumed, its callback passes the challenge with a new secret,
// and it is removed.
func TestBrowserASentinelsLife(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		s.watchAll("", "order:")
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("Sentinels")
		b.pressAt("127.0.0.1", "all of order:")
		b.press("Pause")
		b.told("Sentinel paused.")
		b.see("will not be sent later")
		b.press("Resume")
		b.told("Sentinel resumed")
		b.fill("#secret", "whsec_short")
		b.press("Change secret")
		b.wait(`document.querySelector("[role=alert]")`)
		b.hides("whsec_short")
		b.fill("#secret", "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY4")
		b.press("Change secret")
		b.told("Signing secret changed")
		b.tick(`input[name="sure"]`)
		b.press("Remove")
		b.told("Sentinel removed")
		b.hides("127.0.0.1")
		b.see("session agent") // the other one watches on
		b.quiet()
	})
}

// An inbox is made by the form, and shows what waits in it; a session that is closed
// says what that ended.
func TestBrowserAnInboxAndAClosedSession(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		s.watchAll("", "order:")
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("Endpoints")
		b.press("Create endpoint")
		b.wait(`document.querySelector("#to-inbox")`)
		b.tick("#to-inbox", "#all-tenants")
		b.fill("#description", "to my laptop", "#other_types", "order.*")
		b.press("Create")
		b.see("Last pulled")
		b.see("0 events")
		s.publish(`{"type":"order.paid","subjects":["order:1"],"data":{}}`)
		s.publish(`{"type":"order.sent","subjects":["order:1"],"data":{}}`)
		s.until("both wait", func() bool {
			newest := s.rest("GET", "/v1/webhooks?limit=1", "")["items"].([]any)[0].(map[string]any)
			return newest["inbox"].(map[string]any)["events"] == 2.0
		})
		b.menu("Endpoints")
		b.see("2 pending events, oldest queued")
		b.menu("Sessions")
		b.press("agent")
		b.see("3 events")
		b.tick(`input[name="sure"]`)
		b.press("Close session")
		b.told("Session closed.")
		b.see("The session ended")
		b.menu("Failed deliveries")
		b.see("The session ended before the event was pulled")
		b.menu("Sentinels")
		b.see("orphaned")
		b.quiet()
	})
}

// Every page of a tenant's portal is as accessible as those of the console.
func TestBrowserPortalIsAccessible(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.lookAtAll(t, "/portal", s.worldOf("acme"), func(b *tab, _ int) {
		b.enter(s.rest("POST", "/v1/portal-links", `{"tenant_id":"acme","permissions":["read","webhooks:manage"]}`)["url"].(string))
	})
}

// So are pages in states that only the answer to a form has.
func TestBrowserAnswersAreAccessible(t *testing.T) {
	t.Parallel()
	s := lite(t)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: 410, Body: "gone for good"}
	})
	b := s.tab(t)
	b.bring()
	b.signIn(adminKey)
	b.open("/console/endpoints/new")
	b.tick("#all-tenants")
	b.fill("#url", r.URL+"/in", "#other_types", "not a type!")
	b.press("Create")
	b.see("must be")
	b.looks("a form that was refused", "answer-refused", true)
	b.clear("#other_types")
	b.press("Create")
	b.see("Your signing secret")
	b.looks("a secret that is shown", "answer-secret", true)
	b.press("Send test event")
	b.see("Test failed")
	b.looks("a test that failed", "answer-test", true)
	s.many(2, `{"type":"order.paid","data":1}`) // at once: the first answer disables the endpoint
	s.until("both are dead", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 2.0 })
	b.menu("Failed deliveries")
	b.tick(`input[data-all="ids"]`)
	b.press("Discard")
	b.told("Select Confirm to discard")
	b.looks("a choice that was refused", "answer-unsure", false)
	b.press("Replay")
	b.see("2 deliveries were skipped")
	b.looks("what became of dead letters", "answer-letters", true)
	b.menu("API keys")
	b.fill("#name", "the night shift")
	b.tick(`input[value="read"]`)
	b.tick(`input[name="scope"][value="platform"]`)
	b.press("Create key")
	b.secret("")
	b.looks("a key that is shown", "answer-key", false)
	b.quiet()
}
