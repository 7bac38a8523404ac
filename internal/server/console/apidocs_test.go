package console_test

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit"
)

// The API reference is tested in this package to share its browser. The server responds
// only under a path prefix.
func TestBrowserAPIReference(t *testing.T) {
	t.Parallel()
	s := lite(t)
	server := httptest.NewServer(http.StripPrefix("/hooks", api.New(api.Options{Engine: s.e, Prefix: "/hooks", Version: "test"})))
	t.Cleanup(server.Close)
	b := s.tab(t)
	defer b.quiet() // a request to another host would violate the content security policy

	b.do(chromedp.Navigate(server.URL + "/hooks/docs#create_failed"))
	b.wait(`(r => r.height > 0 && r.top >= 0 && r.bottom <= innerHeight)(document.querySelector("#create_failed").getBoundingClientRect())`)
	b.checkReferenceView("errors")

	b.do(chromedp.SendKeys("#search", "list attempts filters\r"))
	b.see("1 result")
	b.see("Only attempts with this response status")
	b.checkReferenceView("search")

	b.clear("#search")
	b.do(chromedp.SendKeys("#search", "publish\r"))
	b.see("Stores the event durably")
	command := exec.CommandContext(t.Context(), testkit.Program(t, "sh"), "-c", ask[string](b, `document.querySelector("#curl").textContent`))
	command.Env = append(command.Environ(), "SUREHOOK_KEY="+adminKey, "no_proxy=*")
	if out, err := command.Output(); err != nil || !strings.Contains(string(out), `"id":"evt_`) {
		t.Errorf("the curl example returned %s, %v", out, err)
	}
	b.press("Schema")
	b.see("It is delivered byte for byte")
	b.checkReferenceView("operation")

	b.press("Authorize")
	b.do(chromedp.SendKeys(".modal-ux input", adminKey))
	b.accessible("authorize", allRules)
	b.click(".modal-ux .authorize")
	b.click(".close-modal")
	b.press("Try it out")
	b.press("Execute")
	b.see("Server response")
	if got := ask[string](b, `document.querySelector(".live-responses-table").innerText`); !strings.Contains(got, "evt_") {
		t.Errorf("the request from the page returned %s", got)
	}
	b.checkReferenceView("request")

	b.click(`nav a[href="#introduction"]`)
	b.see("Pagination")
	b.checkReferenceView("introduction")
}

// checkReferenceView checks the current view in light, in dark and at 320 px.
func (b *tab) checkReferenceView(name string) {
	b.t.Helper()
	b.dark(true)
	b.accessible(name+" in dark", contrast)
	b.picture("docs-" + name + "-dark")
	b.dark(false)
	b.accessible(name, allRules)
	b.picture("docs-" + name)
	b.do(chromedp.EmulateViewport(320, 700))
	b.wait(`!document.querySelector("#menu").open`)
	if width := ask[int](b, "document.documentElement.scrollWidth"); width > 320 {
		b.t.Errorf("%s is %d px wide", name, width)
	}
	b.picture("docs-" + name + "-320")
	b.do(chromedp.EmulateViewport(1280, 900))
}
