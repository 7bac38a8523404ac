package console_test

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestTenantsPageFindsRegisteredAndUnregisteredTenants(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.rest("PUT", "/v1/tenants/t1", `{"name":"Globex École"}`)
		s.rest("PUT", "/v1/tenants/t2", `{"name":"Initech"}`)
		for _, tenant := range []string{"t1", "globex-eu", "globex-eu"} {
			s.hook(`{"target":"pull","tenant_id":"` + tenant + `"}`)
		}
		for i := range 70 {
			s.hook(fmt.Sprintf(`{"target":"pull","tenant_id":"shop%02d"}`, i))
		}
		b := s.signIn(adminKey)
		found := b.get("/console/tenants?search=GLOBEX")
		b.sees(found, 200, "Globex École", `action="/console/tenants/globex-eu/portal"`)
		b.lacks(found, "Initech", "shop")
		b.sees(b.get("/console/tenants?search=shop69"), 200, `/tenants/shop69"`)
		b.sees(b.get("/console/tenants?search=nobody"), 200, "No matching tenants")
		b.sees(b.get("/console/tenants?show=other"), 400, "registered or unregistered")

		next := regexp.MustCompile(`href="([^"]*)">More unregistered`).FindStringSubmatch(b.get("/console/tenants?show=unregistered").Body)
		if next == nil {
			t.Fatal(b.last)
		}
		pages := b.last
		pages += b.get("/console/tenants" + html.UnescapeString(next[1])).Body
		if n := strings.Count(pages, ">Open portal<"); n != 71 {
			t.Errorf("two pages list %d of 71 unregistered tenants", n)
		}
	})
}

func TestTenantPage(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		w := s.worldOf("acme")
		b := s.signIn(adminKey)
		for _, path := range []string{"/", "/endpoints", "/endpoints/" + w.well, "/events", "/events/" + w.event, "/dead-letters",
			"/sentinels", "/sentinels/" + w.watch, "/sessions", "/sessions/agent?tenant_id=acme", "/audit"} {
			b.sees(b.get("/console"+path), 200, `<a href="/console/tenants/acme">Acme Ltd</a>`)
		}
		own := s.signIn(s.key("acme", "read"))
		own.sees(own.get("/console/tenants/acme"), 403)
		b.sees(b.get("/console/keys"), 200, `<a href="/console/tenants/acme">Acme Ltd</a>`)

		partner := s.signIn(s.rest("POST", "/v1/keys", `{"permissions":["read"],"partner_id":"north"}`)["key"].(string))
		partner.sees(partner.get("/console/tenants/acme"), 200, "orders to the shop", "Event retention")
		partner.sees(partner.get("/console/tenants/other"), 404)
		b.sees(b.get("/console/tenants/other"), 200, "is not registered", "Open portal")

		b.sees(b.get("/console/tenants/acme"), 200, "orders to the shop", "Email is not set up")
		letter := regexp.MustCompile(`name="ids" value="([^"]*)"`).FindStringSubmatch(b.last)
		if letter == nil {
			t.Fatal(b.last)
		}
		b.sees(b.post("/console/dead-letters?tenant_id=acme", "action", "replay", "ids", letter[1]), 200, "1 delivery queued for replay")

		opened := b.post("/console/tenants/acme/portal", "open", "yes")
		if opened.URL.Path != "/portal/open" {
			t.Fatalf("Open portal led to %s", opened.URL.Path)
		}
		if p := b.do("POST", "/portal/open", opened.URL.Query()); !strings.Contains(p.Body, "Signed in as <b>Acme Ltd</b>") {
			t.Errorf("the portal does not name the tenant: %s", p.Body)
		}
	})
}

func TestTenantContactsForm(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/tenants/acme", `{"name":"Acme Ltd","metadata":{"svix.email":"c@example.com"}}`)
	b := s.signIn(adminKey)
	save := func(typed string) answer {
		return b.formIn(b.get("/console/tenants/acme"), "contact_emails").submit("contact_emails", typed)
	}
	b.sees(save("a@example.com\r\nb@example.com\r\n"), 200, "a@example.com, b@example.com, c@example.com", "<h1>Acme Ltd")
	b.sees(save("nobody"), 400, `id="contact_emails-error"`, "nobody</textarea>", `value="Acme Ltd"`)
	b.sees(save(""), 200, ">c@example.com<")
}

func TestEmailFailuresAreShown(t *testing.T) {
	s := lite(t)
	ctx := t.Context()
	queue := engineparts.Of(s.e).Store
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(queue.ActivateMail(ctx, time.Hour, time.Hour))
	s.rest("PUT", "/v1/tenants/acme", `{"name":"Acme Ltd"}`)
	gone := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 410} })
	s.hook(`{"url":"` + gone.URL + `","tenant_id":"acme"}`)
	s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
	policy := storage.MailPolicy{Burst: 1, Interval: time.Hour, MaxItems: 1, Recipients: func(*surehook.Tenant) []string { return []string{"ops@example.com"} }}
	var message *storage.MailMessage
	s.until("a message is due", func() bool {
		_, err := queue.ComposeMail(ctx, policy)
		check(err)
		message, err = queue.ClaimMail(ctx, time.Hour)
		check(err)
		return message != nil
	})
	check(queue.RejectMail(ctx, message.ID, "550 <unknown> user"))

	b := s.signIn(adminKey)
	b.sees(b.get("/console/system"), 200, "550 &lt;unknown&gt; user", "not sent", ">Acme Ltd</a>")
	b.sees(b.get("/console/tenants/acme"), 200, "550 &lt;unknown&gt; user", "<td class=\"types\">ops@example.com")
	if strings.Contains(b.get("/console/tenants/other").Body, "Email failures") {
		t.Error("another tenant's page shows the failure")
	}
}
