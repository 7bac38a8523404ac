package console_test

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// certificate is the hash of the key that httptest's servers have. The browser trusts it
// under any name, and no other that it wouldn't trust anyway.
func certificate() string {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	sum := sha256.Sum256(s.Certificate().RawSubjectPublicKeyInfo)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// platform is a site that shows a tenant's portal in a frame. The portal's server is
// another site, and so is one that may not frame it.
type platform struct {
	*site
	app, hooks, other string      // origins
	third             atomic.Bool // a cookie without a partition went along from app to hooks
}

func newPlatform(t *testing.T, s *site) *platform {
	t.Helper()
	p := &platform{site: s}
	server := func(name string, origin *string) *httptest.Server {
		srv := httptest.NewUnstartedServer(p)
		_, port, _ := strings.Cut(srv.Listener.Addr().String(), ":")
		*origin = "https://" + name + ":" + port
		return srv
	}
	app, hooks, other := server("app.platform.test", &p.app), server("hooks.surehook.test", &p.hooks), server("app.other.test", &p.other)
	s.serveAPI(api.Options{Portal: p.hooks + "/portal/open"}, func(o *console.Options) {
		o.Public, o.Refresh = mustParse(t, p.hooks), 200*time.Millisecond
		o.Theme = console.Theme{Name: "Acme", Frames: []string{p.app}}
	})
	inner := s.srv.Config.Handler
	hooks.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("done") == "signed-out" {
			// A slow response, during which the chart's refresh finds that the session has ended.
			time.Sleep(time.Second) //nolint:forbidigo // the test passes with any delay
		}
		if r.URL.Path != "/third" {
			inner.ServeHTTP(w, r)
			return
		}
		if _, err := r.Cookie("third"); err == nil {
			p.third.Store(true)
		}
		http.SetCookie(w, &http.Cookie{Name: "third", Value: "party", Secure: true, SameSite: http.SameSiteNoneMode})
	})
	for _, srv := range []*httptest.Server{app, hooks, other} {
		srv.StartTLS()
		t.Cleanup(func() {
			s.pages.Close() // its streams
			srv.Close()
		})
	}
	return p
}

// ServeHTTP answers with the page that docs/console.md has: each time it asks for a link.
func (p *platform) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	src := p.hooks + "/console/login"
	if r.URL.Path == "/webhooks" {
		src = p.link()
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Security-Policy", "frame-src "+p.hooks)
	fmt.Fprintf(w, `<!doctype html><title>Your platform</title><h1>Your platform</h1><iframe src="%s" title="Webhooks" allow="clipboard-write" width="1100" height="700"></iframe>`, html.EscapeString(src))
}

func (p *platform) link() string {
	return p.rest("POST", "/v1/portal-links", `{"tenant_id":"acme","expires_in":7200,"permissions":["read","webhooks:manage"]}`)["url"].(string)
}

// frame gives the frame in a page, which another site's process shows, as a tab.
func (b *tab) frame() *tab {
	b.t.Helper()
	f := &tab{t: b.t, s: b.s, name: b.name}
	b.s.until("the page has a frame", func() bool {
		all, err := chromedp.Targets(b.ctx)
		if err != nil {
			b.t.Fatal(err)
		}
		for _, x := range all {
			if x.Type == "iframe" && x.ParentID == chromedp.FromContext(b.ctx).Target.TargetID {
				f.ctx, _ = chromedp.NewContext(b.ctx, chromedp.WithTargetID(x.TargetID)) // ends with the page's
				return true
			}
		}
		return false
	})
	f.do()
	f.listen()
	return f
}

// allowCopying grants the permission that a full browser has by default and the headless
// shell lacks. A frame still needs its allow attribute.
func (b *tab) allowCopying() {
	b.t.Helper()
	c := chromedp.FromContext(b.ctx)
	_, err := cdp.Call(b.ctx, c.Browser, cdpbrowser.SetPermission, cdpbrowser.SetPermissionParams{
		Permission:       &cdpbrowser.PermissionDescriptor{Name: "clipboard-write"},
		Setting:          cdpbrowser.PermissionSettingGranted,
		BrowserContextID: c.BrowserContextID,
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

// A tenant uses the portal in a frame of the platform's page, which is another site, in a
// browser that blocks the cookies of third parties. When the session ends, the frame says
// so, and a new link, or the page that is loaded anew, brings the next.
func TestBrowserPortalInAFrame(t *testing.T) {
	stories(t, func(t *testing.T, s *site) {
		p := newPlatform(t, s)
		r := receivertest.New(t, nil)
		b := s.tab(t)
		b.allowCopying()
		b.do(func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
			_, err := cdp.Call(ctx, at, network.SetCookieControls, network.SetCookieControlsParams{EnableThirdPartyCookieRestriction: true})
			return chromedp.Void{}, err
		}, chromedp.Navigate(p.app+"/webhooks"))
		ask[int](b, `(async function () { for (let i = 0; i < 2; i++) await fetch("`+p.hooks+`/third", {mode: "no-cors", credentials: "include"}); return 0; })()`)
		if p.third.Load() {
			t.Error("the browser doesn't block the cookies of third parties")
		}
		f := b.frame()
		f.see("Signed in as acme")
		f.press("Create endpoint")
		f.see("Event types")
		f.do(chromedp.SendKeys("#url", r.URL+"/in"))
		f.wait(`document.querySelector("#url-verdict .right")`)
		f.press("Create")
		f.see("Your signing secret")
		f.press("Copy")
		f.see("Copied")
		f.press("Send test event")
		f.see("Test succeeded")
		r.Use(func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusGone}
		})
		f.do(chromedp.Click(`//nav//a[.="Overview"]`))
		f.wait(`document.querySelector("#numbers")`)
		s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
		f.wait(`document.querySelector("#numbers .alert a")`)
		b.picture("framed")
		f.quiet()

		s.leap(time.Hour) // nobody touched it
		f.see("Reload the page to continue")
		b.picture("framed-over")
		ask[string](b, `document.querySelector("iframe").src = "`+p.link()+`"`)
		f.see("Signed in as acme")
		f.do(chromedp.Click(`//header//button[.="Sign out"]`))
		f.see("You have signed out")
		b.do(chromedp.Reload())
		b.frame().see("Signed in as acme")
		b.quiet()
	})
}

func TestBrowserFrameShowsCreateAndReportsItsHeight(t *testing.T) {
	t.Parallel()
	s := lite(t)
	for i := range 14 {
		s.rest("PUT", fmt.Sprintf("/v1/event-types/group%d.type%d", i/2, i), `{"description":"Sent when it is **created**. <b>Plain</b>"}`)
	}
	p := newPlatform(t, s)
	b := s.tab(t)
	b.do(chromedp.Navigate(p.app + "/webhooks"))
	f := b.frame()
	f.see("Sign out")
	ask[int](b, `addEventListener("message", e => { if (e.data.type === "surehook:height") window.reported = e.data.height; }), 0`)
	ask[string](b, `document.querySelector("iframe").src = "`+s.portalLink(`"layout":"embedded"`)+`"`)
	f.wait(`document.querySelector("body.embedded")`)
	f.press("Create endpoint")
	f.see("Sent when it is created. <b>Plain</b>")
	f.wait(`document.querySelector(".actions .main").getBoundingClientRect().bottom <= innerHeight`)
	f.wait(`document.querySelector("#url").offsetTop < document.querySelector(".choice").offsetTop`)
	b.wait(`window.reported > 700`)

	ask[int](b, `document.querySelector("iframe").height = reported`)
	f.wait(`innerHeight > 700 && document.documentElement.scrollHeight === innerHeight`)
	f.press("Cancel")
	b.wait(`window.reported < 700`)
	f.quiet()
}

// Pages of other origins get no portal into a frame, and nobody gets the console.
func TestBrowserRefusesFrames(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, lite(t))
	for address, rule := range map[string]string{p.other + "/webhooks": "frame-ancestors " + p.app, p.app + "/console": "frame-ancestors 'none'"} {
		b := p.tab(t)
		b.do(chromedp.Navigate(address))
		if shown := b.frame().where(); !strings.HasPrefix(shown, "chrome-error://") {
			t.Errorf("%s shows %s", address, shown)
		}
		b.mu.Lock()
		if said := strings.Join(b.said, ""); !strings.Contains(said, rule) {
			t.Errorf("%s: the browser says %q, not %s", address, said, rule)
		}
		b.mu.Unlock()
	}
}

// Without TLS, and at an address that isn't the machine's own, browsers say less about
// where a form comes from.
func TestBrowserWithoutTLS(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.srv.URL = strings.Replace(s.srv.URL, "127.0.0.1", "hooks.surehook.test", 1)
	b := s.tab(t)
	b.signIn(adminKey)
	b.press("Create endpoint") // the guide fills in the form
	b.press("Create")
	secret := b.secret("")
	b.press("Copy") // which browsers allow with TLS alone
	b.see("Press Ctrl+C")
	if got := ask[string](b, `String(getSelection())`); got != secret {
		t.Errorf("%q is selected", got)
	}
}
