package console_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// An operator makes a key for somebody else, who signs in with it, and has to sign in
// again once it is revoked. The audit log has both of them by name.
func TestBrowserAKeyForSomebodyElse(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("API keys")
		b.fill("#name", "the night shift", "#others", "mail read")
		b.tick(`input[value="read"]`)
		b.tick(`input[name="scope"][value="platform"]`)
		b.press("Create key")
		b.told("Correct the errors below")
		b.see("must be events:write")
		b.holds("#name", "the night shift", "#others", "mail read", `input[value="read"]`, "ticked")
		b.clear("#others")
		b.press("Create key")
		b.see("Your new API key")
		key := b.secret("")
		b.picture("key-made")

		other := s.tab(t)
		other.signIn(key)
		other.see("the night shift")
		b.menu("API keys")
		b.hides(key)
		b.tick(`tr:has([aria-label="Revoke the night shift"]) input[name="sure"]`)
		b.pressAt("the night shift", "Revoke")
		b.told("API key revoked")
		other.do(chromedp.Click(`//nav//a[normalize-space()="Events"]`))
		other.see("Enter an API key")
		if at := ask[string](other, `location.search`); at != "?next=%2Fconsole%2Fevents" {
			t.Errorf("signed in again, it would come to %q", at)
		}

		b.menu("Audit log")
		for did, who := range map[string]string{"key.create": "first admin key", "key.revoke": "first admin key", "session.open": "the night shift"} {
			if !ask[bool](b, `[...document.querySelectorAll("tbody tr")].some(r => r.cells[1].innerText.includes("`+who+`") && r.cells[2].innerText === "`+did+`")`) {
				t.Errorf("it has no %s by %s: %s", did, who, b.where())
			}
		}
		b.picture("audit-names")
		b.quiet()
		other.quiet()
	})
}

// A tenant gets a name, a partner, and links into its portal: by one it may look, by the
// other it makes an endpoint of its own.
func TestBrowserATenantGetsItsPortal(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("Tenants")
		b.click("#form summary")
		b.fill("#id", "acme", "#name", "Acme Ltd", "#events_days", "many")
		b.press("Save")
		b.see("must be a whole number of days")
		b.holds("#id", "acme", "#name", "Acme Ltd", "#events_days", "many")
		b.fill("#events_days", "30")
		b.press("Save")
		b.told("Changes saved")
		b.wait(`document.querySelector("#id") && document.querySelector("#id").value === "acme"`)
		b.fill("#partner_id", "north")
		b.press("Save")
		b.wait(`document.querySelector("[name=old_partner_id]")?.value === "north"`)
		b.holds("#name", "Acme Ltd", "#events_days", "30")

		b.press("Create link")
		look := b.secret("")
		b.see("It can be used once and expires in 5 min")
		b.picture("portal-link")
		b.tick(`input[name="manage"]`)
		b.press("Create link")
		change := b.secret(look)

		reader := s.tab(t)
		reader.enter(look)
		reader.see("Signed in as Acme Ltd")
		reader.menu("Endpoints")
		reader.see("No endpoints yet")
		reader.hides("/endpoints/new")

		theirs := s.tab(t)
		theirs.enter(change)
		theirs.menu("Endpoints")
		theirs.press("Create endpoint")
		theirs.wait(`document.querySelector("#url")`)
		theirs.fill("#url", receivertest.New(t, nil).URL+"/of-acme")
		theirs.press("Create")
		theirs.see("Your signing secret")
		reader.menu("Endpoints")
		reader.see("/of-acme")
		b.menu("Tenants")
		b.hides(strings.TrimPrefix(change, s.srv.URL))
		b.press("Acme Ltd")
		b.see("/of-acme")
		b.quiet()
		reader.quiet()
		theirs.quiet()
	})
}

// While a partner is suspended, what is for its tenants is held, and the pages say so;
// then it arrives.
func TestBrowserASuspendedPartner(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		r := receivertest.New(t, nil)
		s.rest("PUT", "/v1/tenants/acme", `{"partner_id":"north"}`)
		hook := s.hook(`{"url":"` + r.URL + `/in","tenant_id":"acme"}`)
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("Tenants")
		b.press("Group tenants under a partner")
		b.wait(`location.pathname.endsWith("/partners")`)
		b.fill("#id", "north", "#name", "North")
		b.press("Save")
		b.told("Changes saved")
		b.pressAt("north", "Suspend")
		b.wait(`document.querySelector("td .badge.suspended")`)
		s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
		b.menu("Events")
		b.press("order.paid")
		b.see("On hold until the suspended partner is resumed")
		b.picture("event-held")
		b.open("/console/endpoints/" + hook)
		b.see("This endpoint’s partner is suspended")
		b.menu("System")
		b.see("1 (pauses, suspended partners")
		if n := len(r.Requests()); n != 0 {
			t.Errorf("%d requests were sent", n)
		}
		b.menu("Partners")
		b.pressAt("north", "Resume")
		r.Wait(t, 1)
		enginetest.WaitRecorded(t, s.e)
		b.menu("Events")
		b.press("order.paid")
		b.see("Attempt 1: 200")
		b.quiet()
	})
}

// A type is described, once its schema is right; it is among the choices for an endpoint,
// and keeps wrong data out until it is taken out of the catalogue.
func TestBrowserAnEventTypeIsDescribed(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		b := s.tab(t)
		b.signIn(adminKey)
		b.menu("Event types")
		b.fill("#name", "order.paid", "#description", "An order was paid", "#schema", `{"type": object}`)
		b.tick(`input[name="validate"][type="checkbox"]`)
		b.press("Save")
		b.see("must be valid JSON")
		b.holds("#name", "order.paid", "#description", "An order was paid", "#schema", `{"type": object}`, `input[name="validate"][type="checkbox"]`, "ticked")
		b.picture("schema-refused")
		b.fill("#schema", `{"type": "object"}`)
		b.press("Save")
		b.told("Changes saved")
		b.see("Event data is validated against the schema")
		w := s.ask("POST", "/v1/events", `{"type":"order.paid","data":[1]}`)
		if w.Code != 400 {
			t.Errorf("wrong data: %d %s", w.Code, w.Body)
		}
		b.menu("Endpoints")
		b.press("Create endpoint")
		b.see("An order was paid")
		b.tick(`input[name="types"][value="order.paid"]`)
		b.menu("Event types")
		b.press("order.paid")
		b.tick(`input[name="sure"]`)
		b.press("Remove")
		b.see("No event types yet")
		s.publish(`{"type":"order.paid","data":[1]}`)
		b.quiet()
	})
}
