package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/server/console"
)

var linkField = regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`)

// portalLink creates a link for acme with more members in the request.
func (s *site) portalLink(options string) string {
	s.t.Helper()
	return s.rest("POST", "/v1/portal-links", `{"tenant_id":"acme","permissions":["read","webhooks:manage"],`+options+`}`)["url"].(string)
}

// follow opens a portal link and submits its form.
func (b *browser) follow(link string) answer {
	b.s.t.Helper()
	form := url.Values{}
	for _, field := range linkField.FindAllStringSubmatch(b.get(strings.TrimPrefix(link, b.s.srv.URL)).Body, -1) {
		form.Set(field[1], html.UnescapeString(field[2]))
	}
	return b.do("POST", "/portal/open", form)
}

// holds is sees for the whole document, including its head and sidebar.
func (b *browser) holds(p answer, status int, texts ...string) {
	b.s.t.Helper()
	p.Body = "<main" + p.Body
	b.sees(p, status, texts...)
}

// brand gives the portal a name and two logos of 200 × 40 px.
func brand(t *testing.T) func(*console.Options) {
	t.Helper()
	logo := func(color string) string {
		path := filepath.Join(t.TempDir(), "logo.svg")
		svg := `<svg xmlns="http://www.w3.org/2000/svg" width="200" height="40"><circle cx="20" cy="20" r="18" fill="#0f766e"/>` +
			`<text x="46" y="30" font-family="sans-serif" font-size="28" textLength="152" fill="` + color + `">Example Pay</text></svg>`
		if err := os.WriteFile(path, []byte(svg), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	theme := console.Theme{Name: "Example Pay Developers", Logo: logo("#111"), DarkLogo: logo("#fff"), Accent: "#0f766e"}
	return func(o *console.Options) { o.Theme = theme }
}

func TestPortalLookLastsBeyondTheSession(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme"}`)
	b := s.browser()
	home := b.follow(s.portalLink(`"theme":"dark","layout":"embedded"`)).URL.Path
	const dark = `name="color-scheme" content="dark"`
	b.get(home + "endpoints/" + hook + "?tab=settings")
	p := b.post(home + "endpoints/" + hook + "/pause")
	b.holds(p, http.StatusOK, dark, `class="embedded"`, "Endpoint paused", `href="`+home+`events"`)
	b.lacks(p, "Sign out", `class="brand"`)

	p = b.follow(s.portalLink(`"theme":"light"`))
	b.holds(p, http.StatusOK, `name="color-scheme" content="light"`, "Sign out")
	b.lacks(p, "dark.css")
	b.holds(b.get(home), http.StatusOK, dark)
	s.leap(time.Hour)
	b.holds(b.get(home), http.StatusUnauthorized, dark, "Your session has expired")

	svix := s.portalLink(`"expires_in":7200`) + "&darkMode=true&hideNavigation=true"
	b.holds(b.follow(svix), http.StatusOK, dark, `class="embedded"`)
}

func TestPortalReturnURL(t *testing.T) {
	s := lite(t)
	const back = `href="https://app.example.com/settings?a=1&amp;b=2"`
	options := `"return_url":"https://app.example.com/settings?a=1&b=2"`
	link := s.portalLink(options)
	b := s.browser()
	p := b.follow(link)
	b.holds(p, http.StatusOK, back, "Back to the application")
	b.holds(b.post(p.URL.Path+"logout"), http.StatusUnauthorized, back, "You have signed out")
	b.holds(s.browser().follow(link), http.StatusUnauthorized, back)

	_, sealed, _ := strings.Cut(link, "&return=")
	for _, forged := range []string{"", "&return=" + sealed, "&return=https://app.example.com/", "&return_url=https://app.example.com/"} {
		p = b.follow(s.portalLink(`"theme":"system"`) + forged)
		b.holds(p, http.StatusOK, "Sign out")
		b.lacks(p, "app.example.com")
	}

	home := b.follow(s.portalLink(options)).URL.Path
	s.leap(9 * time.Hour)
	b.holds(b.get(home+"events"), http.StatusUnauthorized, back)
}

func TestPortalLinkOptionsAreValidated(t *testing.T) {
	s := lite(t)
	for field, values := range map[string][]string{
		"theme":  {"blue"},
		"layout": {"wide"},
		"return_url": {"javascript:alert(1)", "/settings", "//example.com", "https://", "https://user:pw@example.com", "https://example.com/a b",
			"https://example.com/" + strings.Repeat("é", 500)},
	} {
		for _, value := range values {
			w := s.ask("POST", "/v1/portal-links", fmt.Sprintf(`{"tenant_id":"acme",%q:%q}`, field, value))
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), field) {
				t.Errorf("%s %.40s: %d %s", field, value, w.Code, w.Body)
			}
		}
	}
}

func TestPortalOffersInboxesOnlyWithPull(t *testing.T) {
	s := lite(t)
	b := s.portal("acme", "read", "webhooks:manage")
	b.lacks(b.get("/portal/endpoints/new"), "to-inbox")
	b = s.portal("acme", "read", "webhooks:manage", "events:pull")
	b.holds(b.get("/portal/endpoints/new"), http.StatusOK, "to-inbox")
	b.holds(b.post("/portal/endpoints", "target", "pull"), http.StatusOK, "Inbox")
}

func TestBrowserPortalLogosFit(t *testing.T) {
	t.Parallel()
	s := lite(t, brand(t))
	b := s.tab(t)
	b.name = "pages"
	b.dark(true)
	const logo = `document.querySelector(".brand img")?.naturalWidth && document.querySelector(".side img")?.currentSrc`
	b.do(chromedp.Navigate(s.portalLink(`"theme":"light"`)))
	b.wait(logo + `.endsWith("/logo") && getComputedStyle(document.body).color === "rgb(25, 28, 38)"`)
	b.do(chromedp.Navigate(s.portalLink(`"return_url":"https://app.example.com/"`)))
	b.wait(logo + `.endsWith("/logo-dark")`)
	const box = `(s => document.querySelector(s).getBoundingClientRect())`
	b.wait(box + `(".brand span").right <= ` + box + `(".side").right`)
	b.picture("portal-logo")
	b.do(chromedp.EmulateViewport(360, 700))
	b.wait(box + `(".brand span").right <= ` + box + `("#menu summary").left`)
	b.picture("portal-logo-narrow")
	b.quiet()
}

func TestBrowserEmbeddedLayout(t *testing.T) {
	t.Parallel()
	s := lite(t)
	w := s.worldOf("acme")
	p := newPlatform(t, s)
	b := s.tab(t)
	b.name = "pages"
	b.dark(true)
	b.do(chromedp.Navigate(p.app + "/webhooks"))
	f := b.frame()
	f.see("Sign out")
	ask[string](b, `document.querySelector("iframe").src = "`+s.portalLink(`"theme":"light","layout":"embedded"`)+`"`)
	const embedded = `document.querySelector("body.embedded") && getComputedStyle(document.body).backgroundColor === "rgb(255, 255, 255)"`
	f.wait(embedded)
	f.click(`//header//a[.="Endpoints"]`)
	f.click(`main a[href$="/endpoints/` + w.failing + `"]`)
	f.see("Latest error")
	f.accessible("the embedded layout", allRules)
	b.picture("portal-embedded")
	f.press("Replay this event")
	f.see("The retry ")
	f.wait(embedded)
	f.quiet()
}
