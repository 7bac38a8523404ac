package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const secretGone = "is no longer shown"

// cookiesFor returns the cookies that the browser sends to a page.
func (b *browser) cookiesFor(page answer) []*http.Cookie { return b.client.Jar.Cookies(page.URL) }

func TestAFormRedirectsToItsSecretWhichAnyNodeShowsForTenMinutes(t *testing.T) {
	s := lite(t)
	hook := "/endpoints/" + s.hook(`{"url":"`+unusedURL+`","tenant_id":"acme"}`)
	for name, c := range map[string]struct {
		b    *browser
		path string
		form []string
	}{
		"an endpoint":       {s.signIn(adminKey), "/console/endpoints", []string{"url", unusedURL, "tenant_id", "acme"}},
		"a portal endpoint": {s.portal("acme", "read", "webhooks:manage"), "/portal/endpoints", []string{"url", unusedURL}},
		"a rotation":        {s.portal("acme", "read", "webhooks:manage"), "/portal" + hook + "/rotate", []string{"overlap_hours", "1"}},
		"a revealed secret": {s.portal("acme", "read", "webhooks:reveal"), "/portal" + hook + "/secret", nil},
		"an API key":        {s.signIn(adminKey), "/console/keys", []string{"scope", "platform", "permissions", "read"}},
	} {
		b := c.b
		page := b.post(c.path, c.form...)
		secret := b.secret()
		if !page.URL.Query().Has("receipt") {
			t.Fatalf("%s: the form led to %s, want a redirect with a receipt", name, page.URL)
		}
		if got := page.Header.Get("Cache-Control"); got != "no-store" {
			t.Errorf("%s: Cache-Control is %q, want no-store", name, got)
		}
		for _, cookie := range b.cookiesFor(page) {
			if strings.Contains(cookie.Value, secret) {
				t.Errorf("%s: the cookie %s has the secret in plain text", name, cookie.Name)
			}
		}

		s.serve() // another node
		b.get(page.URL.RequestURI())
		if b.secret() != secret {
			t.Errorf("%s: another node shows a different secret", name)
		}
		b.lacks(b.get(page.URL.Path), `id="secret"`, secretGone)

		s.leap(11 * time.Minute) // the browser still sends the cookie
		b.sees(b.get(page.URL.RequestURI()), http.StatusOK, secretGone)
		b.omits(`id="secret"`)
		s.leap(-11 * time.Minute)
	}
}

func TestAnotherSessionCannotOpenANewSecret(t *testing.T) {
	s := lite(t)
	for site, sessions := range map[string][2]*browser{
		"/console": {s.signIn(adminKey), s.signIn(adminKey)},
		"/portal":  {s.portal("acme", "read", "webhooks:manage"), s.portal("acme", "read", "webhooks:manage")},
	} {
		creator, other := sessions[0], sessions[1]
		page := creator.post(site+"/endpoints", "url", unusedURL, "tenant_id", "acme")
		for _, cookie := range creator.cookiesFor(page) {
			if cookie.Name == "surehook_secret" {
				other.client.Jar.SetCookies(page.URL, []*http.Cookie{cookie})
			}
		}
		other.sees(other.get(page.URL.RequestURI()), http.StatusOK, secretGone)
		other.omits(`id="secret"`)
	}
}

func TestANewPortalLinkKeepsASecretOnlyWithTheSameRights(t *testing.T) {
	s := lite(t)
	b := s.browser()
	home := b.follow(s.portalLink(`"expires_in":300`)).URL.Path
	page := b.post(home+"endpoints", "url", unusedURL).URL.RequestURI()
	b.follow(s.portalLink(`"expires_in":300`))
	b.sees(b.get(page), http.StatusOK, `id="secret"`)
	b.follow(s.rest("POST", "/v1/portal-links", `{"tenant_id":"acme"}`)["url"].(string))
	b.sees(b.get(page), http.StatusOK, secretGone)
}

func TestARotationHidesThePreviousSecret(t *testing.T) {
	b := lite(t).portal("acme", "read", "webhooks:manage")
	created := b.post("/portal/endpoints", "url", unusedURL).URL
	b.post(created.Path+"/rotate", "overlap_hours", "0", "new_secret", repeatedSecret("C"))
	b.sees(b.get(created.RequestURI()), http.StatusOK, secretGone)
}

func TestATestWithoutJavaScriptReturnsToTheSecret(t *testing.T) {
	b := lite(t).portal("acme", "read", "webhooks:manage")
	created := b.post("/portal/endpoints", "url", receivertest.New(t, nil).URL).URL
	secret := b.secret()
	b.sees(b.post(created.Path+"/test?"+created.RawQuery), http.StatusOK, "Test succeeded")
	if b.secret() != secret {
		t.Error("the page with the test's result shows a different secret")
	}
}

func TestASecretThatIsTooLongForACookieIsStillRevealed(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/profiles/acme", `{`+acmeFormat+`}`)
	secret := strings.Repeat("long", 4000)
	hook := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme","profile":"acme","secret":"` + secret + `"}`)
	b := s.portal("acme", "read", "webhooks:reveal")
	b.sees(b.post("/portal/endpoints/"+hook+"/secret"), http.StatusOK, secret)
}

func TestTheOperatorLearnsHowToStartALocalReceiver(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	create := func(target string) answer { return b.post("/console/endpoints", "url", target, "tenant_id", "acme") }
	b.sees(create("http://127.0.0.1:9/in"), http.StatusOK, "export SUREHOOK_SECRET; surehook listen --addr 127.0.0.1:9</pre>", `<a href="/console/">Next`)
	b.lacks(create("https://127.0.0.1:9/in"), "surehook listen")

	customer := s.portal("acme", "read", "webhooks:manage")
	customer.lacks(customer.post("/portal/endpoints", "url", "http://127.0.0.1:9/in"), "surehook listen", "Next: ")
}

func TestBrowserANewSecretSurvivesATestAndBack(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		r := receivertest.New(t, nil)
		b := s.tab(t)
		b.signIn(adminKey)
		b.open("/console/endpoints/new?" + url.Values{"tenant_id": {"acme"}, "url": {r.URL}}.Encode())
		b.press("Create")
		secret := b.secret("")
		stillShown := func(after string) {
			t.Helper()
			if b.secret("") != secret {
				t.Errorf("after %s, the page shows a different secret", after)
			}
		}

		b.press("Send test event")
		b.see("Test succeeded")
		stillShown("a test")
		b.press("View request and response")
		b.see("Copy as curl")
		b.run(`history.back()`)
		stillShown("Back")
		b.do(chromedp.Reload())
		stillShown("a reload")
		if stored := ask[string](b, `JSON.stringify([location.href, history.state, localStorage, sessionStorage, document.cookie])`); strings.Contains(stored, "whsec_") {
			t.Errorf("the browser stores the secret: %s", stored)
		}
		if n := len(s.rest("GET", "/v1/webhooks", "")["items"].([]any)); n != 1 {
			t.Errorf("there are %d endpoints, want 1", n)
		}

		s.leap(11 * time.Minute)
		b.press("Send test event")
		b.see("Test succeeded")
		stillShown("a test that was sent later than the cookie lasts")
		b.quiet()

		s.rest("DELETE", "/v1/webhooks/"+ask[string](b, `location.pathname.split("/").pop()`), "")
		b.press("Send test event")
		b.see("This item does not exist")
		stillShown("a refused test")
	})
}

func TestBrowserAMountedPortalKeepsANewSecret(t *testing.T) {
	t.Parallel()
	h := newHostApp(t, mountTwice)
	f := h.portal(1)
	f.use(`main a[href$="/endpoints/new"]`)
	f.fill("#url", receivertest.New(t, nil).URL)
	f.use(".actions .main")
	secret := f.secret("")
	f.use("#send-test")
	f.see("Test succeeded")
	h.inView(f, "#test-result")
	f.use("#test-result a")
	f.see("Copy as curl")
	h.wait(`Object.values(history.state).some(saved => saved.page?.includes("/attempts/"))`)
	h.run(`history.back()`)
	if f.secret("") != secret {
		t.Error("after Back, the frame shows a different secret")
	}
	h.do(chromedp.Reload())
	if h.portal(2).secret("") != secret {
		t.Error("after a reload of the application, the frame shows a different secret")
	}
	if state := ask[string](h.tab, `JSON.stringify(history.state)`); strings.Contains(state, "whsec_") {
		t.Errorf("the application's history has the secret: %s", state)
	}
}
