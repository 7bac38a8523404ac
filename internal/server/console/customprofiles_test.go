package console_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/sqlite"
)

const (
	acmeFormat = `"envelope":"payload","secret_prefix":"acme_","headers":{"X-Acme-Event":"{type}","X-Acme-Delivery":"{id}","X-Acme-Note":"<i>note</i>"},
		"signatures":[{"header":"X-Acme-Signature","content":"{timestamp}.{body}","value":"t={timestamp},v1={signature}","separator":",v1="}],
		"limits":{"waits_ms":[60000,600000],"timeout_ms":10000},"success_statuses":[409],"disable":{"failures":7}`
	tokenFormat = `"headers":{"Authorization":"Token {secret}"}`
)

var shownSecret = regexp.MustCompile(`<code id="secret"[^>]*>([^<]+)</code>`)

// secret returns the secret that the last page showed.
func (b *browser) secret() string {
	b.s.t.Helper()
	m := shownSecret.FindStringSubmatch(b.last)
	if m == nil {
		b.s.t.Fatalf("the page shows no secret: %s", b.last)
	}
	return html.UnescapeString(m[1])
}

// acmeSignature returns the header that acmeFormat has at the time in a given one.
func acmeSignature(given string, body []byte, secrets ...string) string {
	at, _, _ := strings.Cut(strings.TrimPrefix(given, "t="), ",")
	want := "t=" + at
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(at + "."))
		mac.Write(body)
		want += ",v1=" + hex.EncodeToString(mac.Sum(nil))
	}
	return want
}

func TestACustomerCreatesAndRotatesUnderADefaultCustomProfile(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		b := s.portal("acme", "read", "webhooks:manage")
		builtInOnly := []string{`name="batch_max_events"`, `name="envelope"`, `name="signature"`}
		b.sees(b.get("/portal/endpoints/new"), 200, builtInOnly...)
		s.rest("PUT", "/v1/profiles/acme", `{"default":true,`+acmeFormat+`}`)
		b.sees(b.get("/portal/endpoints/new"), 200, "Default (3)", "in addition to 2xx, 409")
		b.omits(append(builtInOnly, `name="profile"`)...)

		b.sees(b.post("/portal/endpoints", "url", r.URL, "profile", "standard", "envelope", "thin", "signature", "v1a"), 200,
			"<code>t={timestamp},v1={signature}</code>", "HMAC-SHA256", "joined by <code>,v1=</code>", "without an envelope", "2xx, 409", "&lt;i&gt;note")
		b.omits("Standard Webhooks", "webhook-id", "whsec_", "<i>note", "/profiles/")
		first := b.secret()
		if !strings.HasPrefix(first, "acme_") {
			t.Errorf("the generated secret is %s", first)
		}
		sent := 0
		signsWith := func(secrets ...string) {
			t.Helper()
			s.publish(`{"tenant_id":"acme","type":"a.b","data":{"n":1}}`)
			sent++
			got := r.Wait(t, sent)[sent-1]
			if header := got.Get("X-Acme-Signature"); header != acmeSignature(header, []byte(`{"n":1}`), secrets...) || string(got.Body) != `{"n":1}` {
				t.Errorf("request %d is not signed with %q: %q %s", sent, secrets, got.Header, got.Body)
			}
		}
		signsWith(first)
		page := "/portal/endpoints/" + s.onlyEndpoint()
		const typed = " whsec_ with spaces\u00a0 "
		b.sees(b.post(page+"/rotate", "overlap_hours", "1", "new_secret", typed), 200, "both the new and the previous secret")
		signsWith(typed, first)
		b.sees(b.post(page+"/rotate", "overlap_hours", "0"), 200, "Requests no longer use the previous secret")
		last := b.secret()

		b.sees(b.get(page+"/edit"), 200, "A new URL applies at once")
		b.omits(append(builtInOnly, `value="409"`, "must keep its scheme")...)
		b.sees(b.post(page, "url", r.URL+"/moved", "profile", "standard", "envelope", "thin"), 200, "Changes saved")
		signsWith(last)
	})
}

func TestThePortalIgnoresAProfileThatItDidNotOffer(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/profiles/acme", `{`+acmeFormat+`}`)
	b := s.portal("acme", "read", "webhooks:manage")
	for _, name := range []string{"acme", "svix"} {
		b.sees(b.post("/portal/endpoints", "url", unusedURL, "profile", name), 200)
		path := "/v1/webhooks/" + s.onlyEndpoint()
		if got := s.rest("GET", path, "")["profile"]; got != "standard" {
			t.Errorf("asking for %s gave %s", name, got)
		}
		s.rest("DELETE", path, "")
	}
}

func TestOnlyThePlatformIsOfferedCustomProfiles(t *testing.T) {
	s, _ := awsSite(t)
	s.rest("PUT", "/v1/profiles/legacy", `{`+acmeFormat+`}`)
	tenant := s.signIn(s.key("acme", "read", "webhooks:manage"))
	tenant.lacks(tenant.get("/console/endpoints/new"), "legacy", "/console/profiles")
	tenant.sees(tenant.get("/console/profiles/legacy"), 403)
	tenant.sees(tenant.post("/console/endpoints", "url", unusedURL, "profile", "legacy"), 403)

	b := s.signIn(adminKey)
	b.sees(b.get("/console/endpoints/new"), 200, `custom-profile">legacy</option>`)
	b.sees(b.post("/console/endpoints", "url", unusedURL, "tenant_id", "acme", "profile", "legacy", "signature", "v1a", "batch_max_events", "5"), 200,
		`href="/console/profiles/legacy"`)

	portal := s.portal("acme", "read", "webhooks:manage")
	portal.sees(portal.get("/portal/endpoints/new"), 200, `id="to-sqs"`)
	s.rest("PUT", "/v1/profiles/legacy", `{"default":true,`+acmeFormat+`}`)
	portal.lacks(portal.get("/portal/endpoints/new"), `id="to-sqs"`)
}

func TestTheConsoleShowsCustomProfiles(t *testing.T) {
	s, _ := awsSite(t, func(o *engine.Options) { o.DefaultProfile = "pylota" })
	b := s.signIn(adminKey)
	b.omits(`href="/console/profiles"`)
	s.rest("PUT", "/v1/profiles/acme", `{"default":true,`+acmeFormat+`}`)
	s.rest("PUT", "/v1/profiles/once", `{"limits":{"attempts":1},"disable":{}}`)
	if page := b.get("/console/"); !strings.Contains(page.Body, `href="/console/profiles"`) {
		t.Error("the menu has no link")
	}
	b.sees(b.get("/console/profiles"), 200, "<b>pylota</b>", "default, overridden", "X-Acme-Signature", `href="/console/profiles/once"`)
	b.sees(b.get("/console/profiles/acme"), 200, "overrides it", "<li>1 minute</li><li>10 minutes</li>", "2xx status or 409 within 10 seconds", "after 7 consecutive failures")
	b.omits("<i>note", "410 disables")
	head, body, _ := strings.Cut(b.codeBlock("example-request"), "\n\n")
	header := receivertest.Request{Header: strings.Split(head, "\n")[1:]}.Get("X-Acme-Signature")
	secret := regexp.MustCompile(`fake secret <code>([^<]+)`).FindStringSubmatch(b.last)[1]
	if header != acmeSignature(header, []byte(body), secret) {
		t.Errorf("the example does not verify: %s", head)
	}
	b.sees(b.get("/console/profiles/once"), 200, "not retried", "Failures never disable", "not signed")
	b.sees(b.get("/console/profiles/absent"), 404)
}

func TestAProfileThatSendsTheSecret(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/profiles/token", `{"default":true,`+tokenFormat+`}`)
	b := s.portal("acme", "read", "webhooks:manage")
	b.sees(b.post("/portal/endpoints", "url", "http://127.0.0.1:9/a"), 200, "secret itself", "there is no overlap")
	secret := b.secret()
	page := "/portal/endpoints/" + s.onlyEndpoint()
	b.lacks(b.get(page+"?tab=settings"), secret)
	b.lacks(b.get(page+"/authentication"), "OAuth 2.0", "Basic authentication")
	b.sees(b.get(page+"/edit"), 200, "must keep its scheme, host and port")
	b.sees(b.post(page, "url", "http://127.0.0.1:10/a"), 400, "must keep its scheme, host and port")
	b.sees(b.post(page, "url", "http://127.0.0.1:9/b"), 200, "Changes saved")
}

func TestAnUnsignedProfileShowsNoSecret(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/profiles/plain", `{"default":true}`)
	b := s.portal("acme", "read", "webhooks:manage")
	b.sees(b.post("/portal/endpoints", "url", unusedURL), 200, "Requests are not signed")
	b.omits(`id="secret"`, "Rotate the secret")
}

func TestASecondarySecretIsSavedAsTyped(t *testing.T) {
	s := lite(t)
	r := receivertest.New(t, nil)
	id := s.hook(`{"tenant_id":"acme","url":"` + r.URL + `"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	const typed = " a secret "
	b.sees(b.post("/portal/endpoints/"+id+"/authentication", "setting", "secondary_signature", "format", "stripe", "secret", typed), 200)
	s.rest("POST", "/v1/webhooks/"+id+"/test", "")
	got := r.Wait(t, 1)[0]
	if header := got.Get("Stripe-Signature"); header != acmeSignature(header, got.Body, typed) {
		t.Errorf("not signed with the typed secret: %s", header)
	}
}

func TestAMissingProfileIsExplainedAsAHold(t *testing.T) {
	file := enginetest.MigratedFile(t, t.TempDir())
	store, err := sqlite.Open(t.Context(), file, sqlite.Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	s := open(t, store)
	s.rest("PUT", "/v1/profiles/acme", `{`+acmeFormat+`}`)
	s.rest("PUT", "/v1/event-types/a.b", `{}`)
	page := "/endpoints/" + s.hook(`{"tenant_id":"acme","url":"`+unusedURL+`","profile":"acme"}`)
	b, portal := s.signIn(adminKey), s.portal("acme", "read", "webhooks:manage")
	for _, path := range []string{"/endpoints", page} {
		b.lacks(b.get("/console"+path), "On hold", "missing")
	}

	db, err := sql.Open("sqlite3", "file:"+file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	if _, err := db.ExecContext(t.Context(), `PRAGMA busy_timeout = 60000; DELETE FROM profiles`); err != nil {
		t.Fatal(err)
	}
	b.sees(b.get("/console"+page), 200, "On hold", "<b>acme</b> is missing")
	portal.sees(portal.get("/portal"+page+"?tab=settings"), 200, "On hold", "use no attempts")
	portal.omits("Standard Webhooks", "Retry schedule", "Send test event", "not signed")
	portal.sees(portal.get("/portal"+page+"/edit"), 200)
	portal.sees(portal.get("/portal/event-types/a.b"), 200, "format of new endpoints")
}

func TestATypesPageShowsTheFormatOfTheCustomersOwnEndpoints(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/a.b", `{"example":{"n":1}}`)
	older := s.hook(`{"tenant_id":"acme","url":"` + unusedURL + `"}`)
	s.rest("PUT", "/v1/profiles/acme", `{"default":true,`+acmeFormat+`}`)
	const page = "/portal/event-types/a.b"
	b := s.portal("acme", "read")
	b.sees(b.get(page), 200, "<b>webhook-signature</b>", "format of your endpoint")
	b.omits("X-Acme", "format of new endpoints")

	newer := s.hook(`{"tenant_id":"acme","url":"` + unusedURL + `","event_types":["c.d"]}`)
	b.sees(b.get(page), 200, "<b>webhook-signature</b>", "?endpoint="+newer)
	b.sees(b.get(page+"?endpoint="+newer), 200, "<b>X-Acme-Signature</b>", "?endpoint="+older, "?endpoint="+newer+"&amp;download=body")
	b.omits("webhook-signature")

	other := s.portal("globex", "read")
	other.sees(other.get(page+"?endpoint="+older), 200, "<b>X-Acme-Signature</b>", "format of new endpoints")
}

func TestBrowserShowsCustomProfiles(t *testing.T) {
	t.Parallel()
	s := lite(t)
	b := s.tab(t)
	s.rest("PUT", "/v1/event-types/order.paid", documentedType)
	s.hook(`{"tenant_id":"acme","url":"` + unusedURL + `"}`)
	s.rest("PUT", "/v1/profiles/acme", `{"default":true,`+acmeFormat+`}`)
	long := strings.Repeat("W", 60) // one word that is wider than a phone
	id := s.hook(`{"tenant_id":"acme","uid":"` + long + `","url":"` + unusedURL + "/" + long + `"}`)
	b.dark(false)
	b.signIn(adminKey)
	b.look("/console/profiles", "profiles", false)
	b.look("/console/profiles/acme", "profile", false)
	b.open("/console/endpoints/new")
	b.reveal("#profile")
	const shown = `["envelope", "signature", "batch_max_events"].filter(id => document.getElementById(id).checkVisibility()).length`
	b.wait(shown + ` === 0`)
	b.looks("the form under a custom profile", "profile-form", false)
	ask[string](b, `document.getElementById("profile").value = "standard"`)
	b.wait(shown + ` === 3`)

	b.enter(s.portalLink(`"theme":"light"`))
	b.look("/portal/endpoints/"+id+"?tab=settings", "profile-endpoint", false)
	b.look("/portal/event-types/order.paid?endpoint="+id, "profile-type", false)
	b.quiet()
}
