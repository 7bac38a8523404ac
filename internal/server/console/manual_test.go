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
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/buildinfo"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/sqlite"
)

type loopbackResolver struct{}

func (loopbackResolver) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

// sampleReceiver rejects euros and one request in 60, and is unavailable for refunds.
func sampleReceiver() http.HandlerFunc {
	var requests atomic.Int64
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch {
		case strings.Contains(string(body), `"EUR"`):
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprint(w, `{"error":"unknown currency: EUR"}`)
		case strings.Contains(string(body), "refund"):
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Header.Get("Surehook-Attempt") == "1" && requests.Add(1)%60 == 0:
			w.WriteHeader(http.StatusInternalServerError)
		}
	}
}

// sampleSite delivers to https://*.example.com on a loopback receiver.
func sampleSite(t *testing.T, path string) *site {
	t.Helper()
	receiver := httptest.NewTLSServer(sampleReceiver())
	t.Cleanup(receiver.Close)
	roots := x509.NewCertPool()
	roots.AddCert(receiver.Certificate())
	store, err := sqlite.Open(t.Context(), path, sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	e := enginetest.Start(t, engine.Options{Store: store, Version: buildinfo.Release, AllowNetworks: enginetest.Loopback(), RootCAs: roots, Resolver: loopbackResolver{},
		Dial: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", receiver.Listener.Addr().String())
		}})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, adminKey); err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, e: e, store: store}
	s.serve(func(o *console.Options) {
		o.Version = buildinfo.Release
		o.Theme = console.Theme{Name: "Example Pay", Accent: "#0f766e"}
	})
	return s
}

// spreadAttempts moves the invoices in dollars and their attempts into the past hour. It gives them an uneven rate,
// and response times with a long tail, so that the charts look like those of real traffic.
func spreadAttempts(t *testing.T, path string, events int) {
	t.Helper()
	db, err := sql.Open("sqlite3", "file:"+path+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	_, err = db.ExecContext(t.Context(), fmt.Sprintf(`
		CREATE TEMP TABLE earlier AS SELECT key, 1 - 1.0 * row_number() OVER (ORDER BY key) / %[1]d AS age FROM events ORDER BY key LIMIT %[1]d;
		UPDATE events SET created_at = created_at - CAST(3590000 * (age + sin(age * 6 * pi()) / 70 + sin(age * 46 * pi()) / 600) AS INTEGER)
			FROM earlier WHERE earlier.key = events.key;
		UPDATE attempts SET duration_us = CAST(45000 / pow((key * 7919 %% 1000 + 10) / 1010.0, 0.45) AS INTEGER);
		UPDATE attempts SET wait_us = duration_us - 300;
		UPDATE attempts SET key = event_key + number - 1, created_at = events.created_at + 2 * number
			FROM events JOIN earlier USING (key) WHERE events.key = event_key`, events))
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
	tenants := []string{"Acme Ltd", "Globex", "Initech", "Umbrella", "Northwind", "Contoso", "Fabrikam", "Tailspin", "Wingtip", "Litware", "Proseware", "Lucerne"}
	hooks := map[string]string{}
	var round []string
	for _, name := range tenants {
		id := strings.ToLower(strings.Fields(name)[0])
		s.rest("PUT", "/v1/tenants/"+id, `{"name":"`+name+`"}`)
		limits := `{"attempts":2,"waits_ms":[1]}`
		if id == "globex" {
			limits = `{"attempts":3,"waits_ms":[1,600000]}`
		}
		hooks[id] = s.hook(`{"url":"https://` + id + `.example.com/webhooks","tenant_id":"` + id + `","limits":` + limits + `}`)
		round = append(round, fmt.Sprintf(invoice, id, "USD"))
	}
	const rounds = 200
	for range rounds / 8 {
		s.many(8, strings.Join(round, ","))
	}
	s.until("the events are delivered", func() bool {
		return len(s.rest("GET", "/v1/events?status=pending", "")["items"].([]any)) == 0
	})
	s.many(2, fmt.Sprintf(invoice, "acme", "EUR"))
	s.many(3, `{"type":"refund.created","tenant_id":"globex","data":{"invoice":"in_1042"}}`)
	s.until("two deliveries have failed, and two endpoints are failing", func() bool {
		overview := s.rest("GET", "/v1/overview", "")
		return overview["dead_letters"] == 2.0 && overview["webhooks"].(map[string]any)["failing"] == 2.0
	})
	spreadAttempts(t, path, rounds*len(tenants))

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
