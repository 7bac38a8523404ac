package console_test

import (
	"context"
	"crypto/x509"
	"database/sql"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

type loopbackResolver struct{}

func (loopbackResolver) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

// sampleSite delivers to https://*.example.com on a loopback receiver, which rejects euros.
func sampleSite(t *testing.T, path string) *site {
	t.Helper()
	receiver := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"EUR"`) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprint(w, `{"error":"unknown currency: EUR"}`)
		}
	}))
	t.Cleanup(receiver.Close)
	roots := x509.NewCertPool()
	roots.AddCert(receiver.Certificate())
	store, err := sqlite.Open(t.Context(), path, sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	e := enginetest.Start(t, engine.Options{Store: store, AllowNetworks: enginetest.Loopback(), RootCAs: roots, Resolver: loopbackResolver{},
		Dial: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", receiver.Listener.Addr().String())
		}})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, adminKey); err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, e: e, store: store}
	s.serve(func(o *console.Options) { o.Theme = console.Theme{Name: "Example Pay", Accent: "#0f766e"} })
	return s
}

// spreadAttempts moves the events and their successful attempts into the past hour, so that charts have a shape.
func spreadAttempts(t *testing.T, path string) {
	t.Helper()
	db, err := sql.Open("sqlite3", "file:"+path+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	_, err = db.ExecContext(t.Context(), `UPDATE events SET created_at = created_at - 8500 * (SELECT count(*) FROM events later WHERE later.key > events.key);
		UPDATE attempts SET duration_us = 40000 + abs(random() % 30000);
		UPDATE attempts SET key = event_key, created_at = 5 + (SELECT created_at FROM events WHERE key = event_key) WHERE http_status = 200`)
	if err != nil {
		t.Fatal(err)
	}
}

// "make screenshots" copies this test's pictures into the manual.
func TestBrowserManualScreenshots(t *testing.T) {
	t.Parallel()
	sharedBrowser(t)
	path := enginetest.MigratedFile(t, t.TempDir())
	s := sampleSite(t, path)
	const invoice = `{"type":"invoice.paid","tenant_id":%q,"data":{"invoice":"in_1042","amount":4200,"currency":%q}}`
	hooks := map[string]string{}
	for id, name := range map[string]string{"acme": "Acme Ltd", "globex": "Globex", "initech": "Initech", "umbrella": "Umbrella"} {
		s.rest("PUT", "/v1/tenants/"+id, `{"name":"`+name+`"}`)
		hooks[id] = s.hook(`{"url":"https://` + id + `.example.com/webhooks","tenant_id":"` + id + `","limits":{"attempts":2,"waits_ms":[1]}}`)
		s.many(100, fmt.Sprintf(invoice, id, "USD"))
	}
	s.until("the events are delivered", func() bool {
		return len(s.rest("GET", "/v1/events?status=pending", "")["items"].([]any)) == 0
	})
	s.many(2, fmt.Sprintf(invoice, "acme", "EUR"))
	s.until("two deliveries have failed", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 2.0 })
	spreadAttempts(t, path)

	b := s.tab(t)
	b.name = "manual"
	b.dark(false)
	b.signIn(adminKey)
	b.open("/console/?window=hour")
	b.see("Attempts by outcome")
	b.see("acme.example.com")
	b.screenshot("console")
	b.do(chromedp.Navigate(s.portalLink(`"theme":"light"`)))
	b.reveal(".side")
	b.open("/portal" + s.latestAttempt(hooks["acme"]))
	b.see("unknown currency: EUR")
	b.screenshot("portal")
}
