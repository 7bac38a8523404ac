package console_test

import (
	"html"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// Who has to register the URL that a redirect leads to reads it on the page.
func TestARedirectSaysWhereItLeads(t *testing.T) {
	s := lite(t)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusMovedPermanently, Header: []string{"Location: https://new.example/hook?token=secret"}}
	})
	hook := s.hook(`{"url":"` + r.URL + `/in"}`)
	b := s.signIn(adminKey)
	b.get("/console/endpoints/" + hook)
	b.sees(b.post("/console/endpoints/"+hook+"/test"), http.StatusOK, "redirect target: <code>https://new.example/hook</code></p>")
	b.lacks(b.get("/console/endpoints/"+hook), "token=secret")
}

// What can't be undone asks first, also whom no script and no browser keeps from sending
// the form as it is.
func TestFinalActionsAsk(t *testing.T) {
	s := lite(t)
	w := s.world()
	s.rest("POST", "/v1/webhooks/"+w.well+"/rotate-secret", `{"overlap_hours":2}`)
	key := s.rest("POST", "/v1/keys", `{"platform":true,"permissions":["read"],"name":"the night shift"}`)["id"].(string)
	s.rest("PUT", "/v1/partners/south", `{}`)
	s.rest("PUT", "/v1/tenants/leaving", `{}`)
	b := s.signIn(adminKey)
	for page, actions := range map[string][]string{"/keys": {"/" + key + "/revoke"}, "/tenants/leaving": {"/offboard", "/erase", "/delete"}, "/partners": {"/south/delete"}, "/event-types/order.paid": {"/delete"},
		"/endpoints/" + w.well + "?tab=signing": {"/revoke-previous"}, "/endpoints/" + w.failing + "?tab=settings": {"/delete"}, "/sentinels/" + w.watch: {"/delete"}, "/sessions/agent": {"/close"}} {
		tab := "/console" + page
		page, _, _ = strings.Cut(tab, "?")
		for _, action := range actions {
			_, form, _ := strings.Cut(b.get(tab).Body, page+action+`"`)
			if form, _, _ = strings.Cut(form, "</form>"); !strings.Contains(form, `name="sure" value="yes" required`) {
				t.Errorf("%s%s has no box to tick: %s", page, action, form)
			}
			b.sees(b.post(page+action), http.StatusBadRequest, "checkbox")
			b.get(page)
			if p := b.post(page+action, "sure", "yes"); p.Status != http.StatusOK || !strings.Contains(p.Body, `class="note good"`) {
				t.Errorf("%s%s: %d %.900s", page, action, p.Status, p.Body)
			}
		}
	}
}

// What a page without anything on it says to type does what it says, on a server that is
// as new as its reader.
func TestCommandsOfEmptyPages(t *testing.T) {
	testkit.Program(t, "curl")
	for page, then := range map[string]string{"sentinels": "github:octocat/hello-world#7", "sessions": "agent-1"} {
		s := lite(t)
		b := s.signIn(adminKey)
		_, command, _ := strings.Cut(b.get("/console/"+page).Body, "<pre")
		_, command, _ = strings.Cut(command, ">")
		command, _, _ = strings.Cut(command, "</pre>")
		sh := exec.CommandContext(t.Context(), "sh", "-ec", `curl() { command curl -sS --fail-with-body "$@"; }`+"\n"+html.UnescapeString(command))
		sh.Env = append(os.Environ(), "SUREHOOK_URL="+s.srv.URL, "SUREHOOK_KEY="+adminKey)
		if out, err := sh.CombinedOutput(); err != nil || len(out) == 0 {
			t.Errorf("%s: %v: %s", page, err, out)
		}
		b.sees(b.get("/console/"+page), http.StatusOK, "<table>", then)
	}
}

// A form says what is wrong in words, where it is wrong, and never in a schema's.
func TestFormsSpeakPlainly(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for _, x := range []struct {
		page, form, want string
		fields           []string
	}{
		{"/keys", "/keys", `</div><span class="wrong" role="alert">Select at least one permission.</span>`, []string{"name", "x"}},
		{"/keys", "/keys", "must be at most 200 characters", []string{"name", strings.Repeat("x", 201), "scope", "platform", "permissions", "read"}},
		{"/endpoints/new", "/endpoints", "must be at most 60<", []string{"scope", "platform", "url", "http://127.0.0.1:9/x", "timeout", "61"}},
		{"/endpoints/new", "/endpoints", "must be at most 256<", []string{"scope", "platform", "url", "http://127.0.0.1:9/x", "concurrency", "1000"}},
		{"/endpoints/new", "/endpoints", "must be a whole number", []string{"scope", "platform", "url", "http://127.0.0.1:9/x", "attempts", "2.5"}},
		{"/endpoints/new", "/endpoints", "must be one of", []string{"scope", "platform", "url", "http://127.0.0.1:9/x", "envelope", "x"}},
		{"/tenants", "/tenants", "must be at least 0", []string{"id", "acme", "events_days", "-1"}},
	} {
		b.get("/console" + x.page)
		p := b.post("/console"+x.form, x.fields...)
		b.sees(p, http.StatusBadRequest, x.want)
		b.lacks(p, "expected ")
	}
	b.get("/console/endpoints/new")
	b.sees(b.post("/console/endpoints", "scope", "platform", "url", "http://127.0.0.1:9/x", "timeout", "4.35"), http.StatusOK, "<dt>Timeout</dt><dd>4.35 s")
}

// The form makes a partner's endpoint, too, an inbox or not; who isn't the platform can't
// choose whose it is.
func TestAPartnersEndpoint(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for _, more := range [][]string{{"url", "http://127.0.0.1:9/x"}, {"target", "pull"}} {
		b.sees(b.get("/console/endpoints/new"), http.StatusOK, `name="partner_id"`)
		b.sees(b.post("/console/endpoints", append(more, "partner_id", "north")...), http.StatusOK)
		b.sees(b.get(settingsTab.FindString(b.last)), http.StatusOK, "<dt>Scope</dt><dd>partner north</dd>")
	}
	b.get("/console/endpoints/new")
	b.sees(b.post("/console/endpoints", "url", "http://127.0.0.1:9/x", "partner_id", "north", "tenant_id", "acme"), http.StatusBadRequest, "not to both", `name="partner_id" maxlength="200" spellcheck="false" value="north"`)
	b.lacks(s.signIn(s.key("acme", "read", "webhooks:manage")).get("/console/endpoints/new"), `name="partner_id"`)
}

// A tenant reads nothing on its pages that only the platform has or knows of.
func TestPortalKeepsThePlatformOut(t *testing.T) {
	s := lite(t, func(o *console.Options) { o.Theme.Name = "Acme Hooks" })
	s.worldOf("acme")
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusInternalServerError}
	})
	hook := s.hook(`{"url":"` + r.URL + `/in","tenant_id":"acme","limits":{"attempts":12,"waits_ms":[1]},"event_types":["b"]}`)
	s.publish(`{"type":"b","tenant_id":"acme","data":1}`)
	s.until("its breaker is open", func() bool { return s.rest("GET", "/v1/webhooks/"+hook, "")["consecutive_failures"].(float64) >= 10 })
	b, tags := s.portal("acme", "read", "webhooks:manage"), regexp.MustCompile(`(?s)<pre id="(?:curl|verify-).*?</pre>|Copy as curl|<[^>]*>`) // these concern the receiver
	page := "/portal/endpoints/" + hook
	b.get(page)
	b.post(page, "url", r.URL+"/in", "description", "the shop", "other_types", "b")
	b.sees(b.get(page+"?chart=1"), http.StatusOK, "are slowed after repeated failures")
	b.sees(b.get(page+"?tab=history"), http.StatusOK, "in the portal")
	b.get("/portal/endpoints/new")
	b.lacks(b.post("/portal/check-url", "url", "http://10.0.0.1/x"), "--allow")
	empty := s.portal("globex", "read", "webhooks:manage")
	b.sees(empty.get("/portal/sessions"), http.StatusOK, "an API key from Acme Hooks")
	for _, of := range []*browser{b, empty} {
		for path, body := range of.crawl("/portal") {
			_, main, _ := strings.Cut(body, "<main")
			text := tags.ReplaceAllString(main, " ")
			for _, word := range []string{"SUREHOOK_", "curl", "Lane", "breaker", "ses_", "--", "admin key", "server", "node", "purple-wolf"} {
				if strings.Contains(text, word) {
					t.Errorf("%s has %q: %.900s", path, word, text)
				}
			}
		}
	}
}
