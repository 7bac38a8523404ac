package console_test

import (
	"context"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// troubled is a store that takes no tenants, and holds those who look up keys, while it
// is told to.
type troubled struct {
	storage.Store
	full atomic.Bool
	down atomic.Bool // sessions cannot be read
	hold atomic.Pointer[chan struct{}]
}

func (s *troubled) UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error) {
	if s.full.Load() {
		return nil, surehook.Errorf(surehook.Unavailable, "the disk is full")
	}
	return s.Store.UpdateTenant(ctx, id, change, a)
}

func (s *troubled) Session(ctx context.Context, hash []byte) (*storage.Session, error) {
	if s.down.Load() {
		return nil, surehook.Errorf(surehook.Unavailable, "the database is unreachable")
	}
	return s.Store.Session(ctx, hash)
}

func (s *troubled) KeyByHash(ctx context.Context, hash []byte) (*storage.APIKey, error) {
	if c := s.hold.Load(); c != nil {
		<-*c
	}
	return s.Store.KeyByHash(ctx, hash)
}

var (
	keptForm  = regexp.MustCompile(`(?s)<form method="post" action="([^"]+)"><input type="hidden" name="form".*?</form>`)
	keptInput = regexp.MustCompile(`<input type="hidden" name="([^"]+)" value="([^"]*)">`)
)

// again presses the button of a page that kept a form.
func (b *browser) again(p answer) answer {
	b.s.t.Helper()
	_, main, _ := strings.Cut(p.Body, "<main")
	m := keptForm.FindStringSubmatch(main)
	if m == nil {
		b.s.t.Fatalf("%s kept no form: %s", p.URL, main)
	}
	f := url.Values{}
	for _, in := range keptInput.FindAllStringSubmatch(m[0], -1) {
		f.Add(in[1], html.UnescapeString(in[2]))
	}
	return b.do("POST", html.UnescapeString(m[1]), f)
}

// What was typed outlives the session under which it was typed.
func TestFormsOutliveTheirSession(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		b := s.signIn(adminKey)
		s.leap(time.Hour)
		p := b.post("/console/tenants", "id", "acme", "name", `"A" & <b>`)
		b.sees(p, 401, "Your session has expired", `value="&#34;A&#34; &amp; &lt;b&gt;"`, `href="/console/login" target="_blank"`)
		b.do("POST", "/console/login", url.Values{"key": {adminKey}}) // in another tab
		p = b.again(p)
		b.sees(p, 403, "in a different session", "No changes were made")
		b.sees(b.again(p), 200, "acme")
		if got := s.rest("GET", "/v1/tenants/acme", "")["name"]; got != `"A" & <b>` {
			t.Errorf("the name is %v", got)
		}
		// Nobody else's pages have somebody send what they wrote, and no page holds secrets.
		for name, p := range map[string]answer{
			"from elsewhere": b.do("POST", "/console/tenants", url.Values{"id": {"evil"}}, "Origin", "https://evil.example"),
			"from nowhere":   b.do("POST", "/console/tenants", url.Values{"id": {"evil"}}, "Origin", ""),
			"a secret":       b.do("POST", "/console/sentinels/sen_1/secret", url.Values{"secret": {"evil"}}),
		} {
			b.lacks(p, "evil")
			if p.Status != 403 {
				t.Errorf("%s: %d %s", name, p.Status, p.Body)
			}
		}
		// In a portal the next session may be another tenant's.
		s.leap(-time.Hour)
		acme := s.portal("acme", "read", "webhooks:manage")
		if p := acme.do("POST", "/portal/endpoints", url.Values{"form": {"another's"}, "url": {"https://typed.example/"}}); p.Status != 403 || strings.Contains(p.Body, "typed.example") {
			t.Errorf("a form of another portal: %d %s", p.Status, p.Body)
		}
	})
}

func trouble(t *testing.T) (*troubled, *site) {
	t.Helper()
	store := &troubled{Store: enginetest.SQLite(t)}
	return store, open(t, store)
}

// A form that the store can't take is kept until it can.
func TestFormsOutliveTrouble(t *testing.T) {
	store, s := trouble(t)
	b := s.signIn(adminKey)
	store.full.Store(true)
	p := b.post("/console/tenants", "id", "acme", "name", "Acme Ltd")
	b.sees(p, http.StatusServiceUnavailable, "the disk is full", `value="Acme Ltd"`)
	store.full.Store(false)
	b.sees(b.again(p), 200, "Acme Ltd")
}

func TestAFormKeptDuringAnOutageIsAcceptedAtOnce(t *testing.T) {
	store, s := trouble(t)
	b := s.signIn(adminKey)
	store.down.Store(true)
	p := b.post("/console/tenants", "id", "acme", "name", "Acme Ltd")
	stranger := b.do("POST", "/console/tenants", url.Values{"form": {"of another session"}, "id": {"other"}})
	b.sees(p, http.StatusServiceUnavailable, "Resubmit")
	store.down.Store(false)
	b.sees(b.again(p), http.StatusOK, "Acme Ltd")
	b.sees(b.again(stranger), http.StatusForbidden, "in a different session")
}

// Keys that are tried at once are as many as those that are tried one by one.
func TestWrongKeysAtOnce(t *testing.T) {
	store, s := trouble(t)
	hold := make(chan struct{})
	store.hold.Store(&hold)
	const tries, allowed = 25, 10
	got := make(chan int, tries)
	for range tries {
		go func() { got <- s.browser().do("POST", "/console/login", url.Values{"key": {"wrong"}}).Status }()
	}
	for range tries - allowed { // while the others are still looked up
		if status := <-got; status != http.StatusTooManyRequests {
			t.Errorf("%d", status)
		}
	}
	close(hold)
	for range allowed {
		if status := <-got; status != http.StatusUnauthorized {
			t.Errorf("%d", status)
		}
	}
	// A form without a key is no try.
	s.leap(time.Minute)
	for range allowed + 1 {
		if p := s.browser().do("POST", "/console/login", url.Values{"key": {" "}}); p.Status != http.StatusBadRequest {
			t.Errorf("no key: %d", p.Status)
		}
	}
	s.signIn(adminKey)
}
