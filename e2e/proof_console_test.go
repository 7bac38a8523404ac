package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/sqlite"
)

// pageBytes is how large a page may be. Its time depends on the machine, so only the benchmark
// reports it. Among the tests, growthtest limits the SQL work of each page instead.
const pageBytes = 100 << 10

const fullPageEvents = 1_000_000

// pageStores open a store that holds n events.
var pageStores = []struct {
	name string
	open func(t testing.TB, n int) storage.Store
}{
	{"SQLite", filledSQLite},
	{"PostgreSQL", filledPostgres},
}

// The console's and the portal's pages load and are small, with a million events in the
// store.
func TestProofConsolePages(t *testing.T) {
	testkit.Slow(t)
	n := 50_000
	if full() {
		n = fullPageEvents
	}
	for _, store := range pageStores {
		t.Run(store.name, func(t *testing.T) {
			visit(t, store.open(t, n), n, 1)
		})
	}
}

// BenchmarkConsolePages reports the slowest page's median time.
func BenchmarkConsolePages(b *testing.B) {
	for _, store := range pageStores {
		b.Run(store.name, func(b *testing.B) {
			slowest := visit(b, store.open(b, fullPageEvents), fullPageEvents, 5)
			b.ReportMetric(float64(slowest.Nanoseconds()), "ns/op")
		})
	}
}

func filledSQLite(t testing.TB, n int) storage.Store {
	t.Helper()
	path := filepath.Join(t.TempDir(), "surehook.db")
	s, err := sqlite.Open(t.Context(), path, sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	who := newCast(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	fillFile(t, path, who, n)
	if s, err = sqlite.Open(t.Context(), path, sqlite.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func filledPostgres(t testing.TB, n int) storage.Store {
	t.Helper()
	dsn := pgserver.Database(t)
	s := enginetest.Postgres(t, dsn)
	fillDatabase(t, dsn, newCast(t, s), n)
	return s
}

// pages measures what it asks for.
type pages struct {
	t       testing.TB
	c       *console.Console
	events  int // in the store
	repeats int // requests for each page after the first
	worst   time.Duration
}

// visit opens every kind of page, checks its size, and returns the highest median time of a page's repeats.
func visit(t testing.TB, store storage.Store, n, repeats int) time.Duration {
	t.Helper()
	e := enginetest.Start(t, engine.Options{Store: store})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, "console-proof-key"); err != nil {
		t.Fatal(err)
	}
	h := api.New(api.Options{Engine: e})
	c, err := console.New(console.Options{Service: h.Service(), Sessions: store, NewID: e.NewID})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p := &pages{t: t, c: c, events: n, repeats: repeats}
	newest := func(tenant string) string {
		evs, err := store.ListEvents(t.Context(), surehook.EventFilter{Tenant: tenant, For: surehook.Viewer{Tenant: tenant}}, surehook.Page{Limit: 1})
		if err != nil || len(evs) != 1 {
			t.Fatal(evs, err)
		}
		return "/events/" + evs[0].ID
	}
	cookie := p.open("/console/login", url.Values{"key": {"console-proof-key"}})
	p.measure(cookie, "/console", append(common("whk_3"), newest(""), newest("acme")+"?tenant_id=acme", "/sessions/agent?tenant_id=acme", "/endpoints/whk_inbox", "/sentinels/sen_watch", "/replays/rpl_1",
		"/dead-letters?webhook_id=whk_0", "/events?webhook_id=whk_idle", "/events?webhook_id=whk_idle&status=succeeded", "/events?webhook_id=whk_idle&status=pending", "/events?webhook_id=whk_inbox", "/events?webhook_id=whk_inbox&status=pending", "/events?tenant_id=acme&type=nothing", "/tenants", "/tenants?search=nobody", "/tenants/acme", "/partners", "/keys", "/audit", "/system"))
	for tenant, own := range map[string][]string{"acme": append(common("whk_1"), "/sessions/agent", "/endpoints/whk_inbox", "/sentinels/sen_watch", "/replays/rpl_1"), "quiet": common("whk_quiet")} {
		t.Logf("the portal of %s", tenant)
		p.measure(p.open("/portal/open", url.Values{"token": {link(t, h, tenant)}}), "/portal", append(own, newest(tenant), "/report"))
	}
	return p.worst
}

// common are the pages that the console and a portal have, and an endpoint's.
func common(hook string) []string {
	hour := time.Now().UTC().Add(-time.Hour).Format("2006-01-02T15:04")
	return []string{"/", "/chart", "/chart?window=hour", "/chart?window=week", "/endpoints", "/endpoints/" + hook, "/endpoints/" + hook + "/history", "/endpoints/" + hook + "?tab=history", "/endpoints/" + hook + "?tab=replay", "/chart?endpoint=" + hook, "/chart?window=week&endpoint=" + hook,
		"/events", "/events?type=order.*", "/events?type=nothing.*", "/events?subject=nothing", "/events?type=nothing&status=succeeded", "/events?type=nothing.*&since=" + hour,
		"/endpoints?state=healthy", "/events?status=skipped", "/events?status=scheduled", "/events?status=dead", "/events?status=pending", "/events?status=succeeded", "/events?webhook_id=" + hook,
		"/events?webhook_id=" + hook + "&status=pending", "/events?webhook_id=" + hook + "&status=succeeded", "/dead-letters", "/replays", "/event-types", "/event-types/order.paid", "/sentinels", "/sessions"}
}

// link makes one into a tenant's portal, and gives its token.
func link(t testing.TB, h http.Handler, tenant string) string {
	t.Helper()
	req := httptest.NewRequestWithContext(t.Context(), "POST", "/v1/portal-links", strings.NewReader(`{"tenant_id":"`+tenant+`","permissions":["read","webhooks:manage"]}`))
	req.Header.Set("Authorization", "Bearer console-proof-key")
	req.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, req)
	_, token, ok := strings.Cut(w.Body.String(), "token=")
	if !ok {
		t.Fatal(w.Code, w.Body)
	}
	token, _, _ = strings.Cut(token, `"`)
	return token
}

func (p *pages) do(method, path, cookie string, form url.Values) *httptest.ResponseRecorder {
	req := httptest.NewRequestWithContext(p.t.Context(), method, path, strings.NewReader(form.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Cookie", cookie)
	w := httptest.NewRecorder()
	p.c.ServeHTTP(w, req)
	return w
}

// open begins a session, and gives its cookie.
func (p *pages) open(path string, form url.Values) string {
	cookie, _, _ := strings.Cut(p.do("POST", path, "", form).Header().Get("Set-Cookie"), ";")
	return cookie
}

func (p *pages) measure(cookie, base string, paths []string) {
	p.t.Helper()
	for _, path := range paths {
		path = base + path
		var took []time.Duration
		var size int
		first := time.Duration(0)
		for i := range 1 + p.repeats {
			start := time.Now()
			w := p.do("GET", path, cookie, nil)
			if d := time.Since(start); i == 0 {
				first = d
			} else {
				took = append(took, d)
			}
			if size = w.Body.Len(); w.Code != http.StatusOK {
				p.t.Fatalf("%s: %d %s", path, w.Code, w.Body)
			}
		}
		slices.Sort(took)
		median := took[len(took)/2]
		p.t.Logf("%-68s first %8s then %8s %6d bytes", path, first.Round(time.Microsecond*100), median.Round(time.Microsecond*100), size)
		if size > pageBytes {
			p.t.Errorf("%s has %d bytes at %d events, want at most %d", path, size, p.events, pageBytes)
		}
		p.worst = max(p.worst, median)
	}
}
