package console_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// hostPage scrolls, has a sticky header, and keeps a router's state in its history.
const hostPage = `<!doctype html><title>Shop</title><meta name="viewport" content="width=device-width">
<body style="margin: 0; font-family: sans-serif">
<header style="position: sticky; top: 0; height: 64px; background: #234; color: white">Shop</header>
<h1 style="height: 200px">Settings</h1><div id="portal"></div><footer style="height: 1500px; background: #ddd">Footer</footer>
<script type="module">
import { mountPortal } from "%s/portal/embed.js";
if (!history.state) history.replaceState({ router: 7 }, "");
window.getUrl = () => fetch("/link").then((response) => response.text());
window.mount = (options) => mountPortal(portal, { getUrl: () => getUrl(), ...options });
%s
</script>`

const (
	mountTwice     = `mount().unmount(); window.mounted = mount();` // as in React's StrictMode
	heightListener = `const frame = document.createElement("iframe");
		frame.style = "width: 100%%; border: 0";
		addEventListener("message", ({ data }) => { if (data.type === %q) frame.height = %s; });
		frame.src = await getUrl();
		portal.append(frame);`
)

// hostApp is an application on http://localhost, which is another site than the portal's 127.0.0.1.
type hostApp struct {
	*tab
	origin string
	links  atomic.Int32
}

func newHostApp(t *testing.T, script string) *hostApp {
	t.Helper()
	findBrowser(t)
	s := lite(t)
	h := &hostApp{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/link" {
			h.links.Add(1)
			tenant := cmp.Or(r.URL.Query().Get("tenant"), "acme")
			link := s.rest("POST", "/v1/portal-links", `{"tenant_id":"`+tenant+`","expires_in":86400,"permissions":["read","webhooks:manage"]}`)
			fmt.Fprint(w, s.srv.URL+mustParse(t, link["url"].(string)).RequestURI())
			return
		}
		fmt.Fprintf(w, hostPage, s.srv.URL, script)
	}))
	t.Cleanup(server.Close)
	h.origin = strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	s.serve(func(o *console.Options) { o.Theme.Frames = []string{h.origin} })
	h.tab = s.tab(t)
	h.do(chromedp.Navigate(h.origin))
	return h
}

func (b *tab) run(script string) {
	b.t.Helper()
	ask[int](b, "{"+script+"}; 0")
}

// use scrolls to an element and clicks it. A mouse's coordinates would race with the parent's scrolling.
func (b *tab) use(selector string) {
	b.t.Helper()
	b.reveal(selector)
	b.run(fmt.Sprintf(`const e = document.querySelector(%q); e.scrollIntoView({block: "center"}); e.click()`, selector))
}

// portal waits until the frame of the nth link is visible.
func (h *hostApp) portal(links int32) *tab {
	h.t.Helper()
	h.s.until("the page asks for a link", func() bool { return h.links.Load() >= links })
	h.wait(`document.querySelector("iframe")?.offsetHeight > 160`)
	if got := h.links.Load(); got != links {
		h.t.Fatalf("the page asked for %d links, want %d", got, links)
	}
	return h.frame()
}

// at waits until the frame shows a page, and the application's history has it.
func (h *hostApp) at(f *tab, page string) {
	h.t.Helper()
	f.wait(fmt.Sprintf(`location.href.endsWith(%q)`, "-embedded"+page))
	h.wait(fmt.Sprintf(`Object.values(history.state).some(saved => saved.page === %q) && history.state.router === 7`, page))
}

// inView waits until an element of the frame is in the window, below the sticky header.
func (h *hostApp) inView(f *tab, selector string) {
	h.t.Helper()
	f.wait(fmt.Sprintf(`document.querySelector(%q) && document.documentElement.scrollHeight <= innerHeight`, selector))
	box := ask[struct{ Top, Bottom float64 }](f, fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().toJSON()`, selector))
	h.wait(fmt.Sprintf(`(top => top + %f >= 64 && top + %f <= innerHeight + 1)(document.querySelector("iframe").getBoundingClientRect().top)`, box.Top, box.Bottom))
}

func TestBrowserFramedResultsAreInView(t *testing.T) {
	findBrowser(t)
	t.Parallel()
	for _, c := range []struct {
		name, script string
		width        int64
	}{
		{"mounted wide", mountTwice, 1280},
		{"mounted narrow", mountTwice, 360},
		{"height listener", fmt.Sprintf(heightListener, "surehook:height", "data.height"), 1280},
		{"Svix listener", fmt.Sprintf(heightListener, "svix.iframe-resizer-height", "data.payload.height"), 360},
	} {
		t.Run(c.name, func(t *testing.T) { checkResultsInView(newHostApp(t, c.script), c.width) })
	}
}

func checkResultsInView(h *hostApp, width int64) {
	h.do(chromedp.EmulateViewport(width, 700))
	f := h.portal(1)
	f.use(`main a[href$="/endpoints/new"]`)
	f.fill("#url", "http://127.0.0.1:9/in", "#timeout", "soon")
	f.use(".actions .main")
	h.inView(f, `.wrong[role="alert"]`)
	f.fill("#timeout", "5")
	f.use(".actions .main")
	first := f.secret("")
	h.inView(f, ".secret")
	f.use("#rotate button")
	f.secret(first)
	h.inView(f, ".secret")
	f.use(`form[action$="/pause"] button`)
	f.see("Endpoint paused")
	h.inView(f, ".note.good")

	h.run(`history.back()`)
	f.see("Your new signing secret")
	f.use(`main a[href$="/expressions"]`)
	f.reveal("#event-data")
	h.inView(f, ".side nav, .side .brand")

	h.run(`scrollTo(0, 800)`)
	f.run(`const link = document.querySelector("main a"); link.href = location.href; link.click(); window.stale = true`)
	f.wait(`!window.stale`)
	h.inView(f, ".side nav, .side .brand") // also when a page leads to its own URL
	f.quiet()
}

func TestBrowserMountedPortalKeepsItsLocation(t *testing.T) {
	t.Parallel()
	h := newHostApp(t, mountTwice)
	page := "/endpoints/" + h.s.hook(`{"tenant_id":"acme","url":"`+receivertest.New(t, nil).URL+`"}`)
	h.portal(1)
	entries := ask[int](h.tab, `history.length`)
	h.run(`mounted.unmount()`)
	h.wait(`!portal.firstChild`)
	h.run(`mount({page: "` + page + `"})`)
	h.at(h.portal(2), page)

	h.do(chromedp.Reload())
	f := h.portal(3)
	for _, to := range []string{"/endpoints", page, page + "/test"} {
		f.use(`a[href$="` + to + `"]`)
		h.at(f, to)
	}
	f.use("main button.main")
	f.see("Test succeeded")
	result := page + ask[string](f, `location.search`)
	h.at(f, result)

	h.do(chromedp.Reload())
	f = h.portal(4)
	f.see("Test succeeded")
	h.run(`history.back()`)
	h.at(f, page+"/test")

	h.s.leap(time.Hour)
	f.use("main button.main")
	f = h.portal(5)
	h.see("no changes were made")
	h.at(f, page+"/test")
	h.run(`history.forward()`)
	h.at(f, result)
	f.wait(`!document.querySelector(".waiting")`)

	h.s.leap(time.Hour)
	f.use(`nav a[href$="/events"]`)
	f = h.portal(6)
	h.at(f, "/events")
	h.run(`history.go(-4)`)
	h.at(f, "/endpoints")
	if added := ask[int](h.tab, `history.length`) - entries; added != 5 {
		t.Errorf("the portal added %d history entries, want one for each of 5 pages", added)
	}

	// Another account starts on the first page.
	h.run(`mounted.unmount(); mount({getUrl: async () => (await fetch("/link?tenant=other")).text()})`)
	h.at(h.portal(8), "/")
}

func TestBrowserMountedPortalExplainsFailures(t *testing.T) {
	t.Parallel()
	h := newHostApp(t, "window.working = getUrl")
	for _, c := range []struct {
		result, message string
		calls           int
	}{
		{`Promise.reject(new Error("offline"))`, "did not provide a portal link", 1},
		{`"<html>Sign in</html>"`, "did not provide a portal link", 1},
		{`"` + h.s.srv.URL + `/portal/open?token=used"`, "link has expired", 2},
		// Without HTTPS, the browser drops the cookie of any host but localhost.
		{`(await working()).replace("127.0.0.1", "hooks.surehook.test")`, "blocks cookies", 2},
	} {
		h.run(`window.mounted?.unmount(); window.calls = 0; getUrl = async () => (calls++, ` + c.result + `); window.mounted = mount()`)
		h.see(c.message)
		if got := ask[int](h.tab, "calls"); got != c.calls {
			t.Errorf("%s: getUrl was called %d times, want %d", c.result, got, c.calls)
		}
	}
	h.run(`getUrl = working`)
	h.use("#portal button")
	f := h.portal(3)

	h.run(`const frame = document.querySelector("iframe");
		const data = {type: "surehook:location", state: "expired"};
		dispatchEvent(new MessageEvent("message", {data, origin: location.origin, source: frame.contentWindow}));
		dispatchEvent(new MessageEvent("message", {data, origin: new URL(frame.src).origin, source: window}));
		if (!frame.isConnected) throw new Error("want messages of another origin or window to be ignored")`)

	f.use(`main a[href$="/endpoints/new"]`)
	f.reveal("#url")
	f.run(`url.value = "http://127.0.0.1:9/in"; fetch = () => Promise.reject(new TypeError("offline"))`)
	f.use(".actions .main")
	h.inView(f, "#unsent")

	h.s.rest("PUT", "/v1/tenants/acme", `{"status":"suspended"}`)
	f.use(`nav a[href$="/events"]`)
	f.see("suspended")
	h.see("Try again")

	h.s.rest("PUT", "/v1/tenants/acme", `{"status":"active"}`)
	h.do(chromedp.Navigate(strings.Replace(h.origin, "localhost", "127.0.0.1", 1)))
	h.run(`mount()`)
	h.see("does not allow embedding in http://127.0.0.1")
}

func TestBrowserBackToAShorterPageStaysInView(t *testing.T) {
	t.Parallel()
	h := newHostApp(t, `mount({page: "/endpoints"})`)
	h.do(chromedp.EmulateViewport(1280, 700))
	f := h.portal(1)
	h.at(f, "/endpoints")
	f.run(`document.querySelector("main").style.height = "3000px"`)
	h.wait(`portal.offsetHeight >= 3000`)
	h.run(`scrollTo(0, 2500)`)
	if top := ask[string](h.tab, `document.elementFromPoint(200, 30).localName`); top != "header" {
		t.Errorf("the topmost element is %s, want the application's sticky header", top)
	}
	f.run(`document.querySelector('nav a[href$="/events"]').click()`)
	h.at(f, "/events")
	h.inView(f, "h1")
	h.run(`history.back()`)
	h.at(f, "/endpoints")
	h.inView(f, "h1")
}
