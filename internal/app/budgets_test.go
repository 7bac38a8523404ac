package app

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

const stuckType = "stuck"

// stuckSearches makes a search for stuckType last until its caller leaves.
type stuckSearches struct{ storage.Store }

func (s stuckSearches) ListEvents(ctx context.Context, f surehook.EventFilter, p surehook.Page) ([]*surehook.Event, error) {
	if f.Type == stuckType {
		<-ctx.Done()
	}
	return s.Store.ListEvents(ctx, f, p)
}

// budgetSite is a server with default limits.
type budgetSite struct {
	t           *testing.T
	base, admin string
}

func startBudgetSite(t *testing.T) budgetSite {
	cfg := config.Default()
	cfg.Listen = "127.0.0.1:0"
	cfg.Data = filepath.Join(t.TempDir(), "data")
	cfg.GHCommand = "off"
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard, Engine: func(o *engine.Options) { o.Store = stuckSearches{o.Store.(storage.Store)} }})
	must(t, err)
	t.Cleanup(func() { must(t, a.Stop(context.Background())) })
	return budgetSite{t, "http://" + a.Addr.String(), a.AdminKey}
}

// send takes an API key, or a cookie as the credential. It returns nil if ctx ends first.
func (s budgetSite) send(ctx context.Context, credential, method, path, body string) *http.Response {
	req, err := http.NewRequestWithContext(ctx, method, s.base+path, strings.NewReader(body))
	must(s.t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + credential}, "Cookie": {credential}, "Content-Type": {"application/json"}}
	if strings.HasPrefix(path, "/portal") {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil && ctx.Err() == nil {
		s.t.Errorf("%s %s: %v", method, path, err)
	}
	return res
}

func (s budgetSite) expect(status int, credential, method, path, body string) (http.Header, string) {
	s.t.Helper()
	res := s.send(s.t.Context(), credential, method, path, body)
	if res == nil {
		return nil, ""
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status {
		s.t.Errorf("%s %s: got %d, want %d: %v %.300s", method, path, res.StatusCode, status, err, text)
	}
	return res.Header, string(text)
}

func (s budgetSite) create(path, body, field string) string {
	_, text := s.expect(http.StatusCreated, s.admin, "POST", path, body)
	return gjson.Get(text, field).Str
}

func (s budgetSite) key(tenant string) string {
	return s.create("/v1/keys", `{"tenant_id":"`+tenant+`","permissions":["read","events:write","events:pull"]}`, "key")
}

func (s budgetSite) portalCookie(tenant string) string {
	link, err := url.Parse(s.create("/v1/portal-links", `{"tenant_id":"`+tenant+`"}`, "url"))
	must(s.t, err)
	res := s.send(s.t.Context(), "", "POST", "/portal/open", link.RawQuery)
	defer res.Body.Close()
	return res.Cookies()[0].Name + "=" + res.Cookies()[0].Value
}

// hold starts requests that stay open until the returned function cancels them.
func (s budgetSite) hold(count int, key, path string) (cancel func()) {
	ctx, stop := context.WithCancel(s.t.Context())
	var requests sync.WaitGroup
	for range count {
		requests.Go(func() {
			if res := s.send(ctx, key, "GET", path, ""); res != nil {
				<-ctx.Done()
				_ = res.Body.Close() // unread
			}
		})
	}
	return func() {
		stop()
		requests.Wait()
	}
}

func (s budgetSite) awaitMetrics(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		testkit.WaitFor(s.t, time.Minute, line, func() bool {
			_, text := s.expect(http.StatusOK, s.admin, "GET", "/metrics", "")
			return strings.Contains(text, "\nsurehook_"+line+"\n")
		})
	}
}

func TestExpensiveRequestsShareOneBudgetOnEveryInterface(t *testing.T) {
	t.Parallel()
	s := startBudgetSite(t)
	s.expect(http.StatusOK, s.admin, "PUT", "/v1/tenants/busy", `{}`)
	busy, other, portal := s.key("busy"), s.key("other"), s.portalCookie("busy")
	cancel := s.hold(2, busy, "/v1/events?type="+stuckType)
	s.awaitMetrics(`budget_running{limit="expensive_requests"} 2`)

	refused := map[string]string{
		"/v1/events?search=a":         busy,
		"/v1/stats":                   busy,
		"/v1/dead-letters?data=true":  busy,
		"/api/v1/app/busy/msg":        busy,
		"/portal/events?search=a":     portal,
		"/portal/events?subject=a:42": portal,
	}
	var requests sync.WaitGroup
	for path, credential := range refused {
		requests.Go(func() {
			if header, _ := s.expect(http.StatusTooManyRequests, credential, "GET", path, ""); header.Get("Retry-After") != "1" {
				t.Errorf("%s: Retry-After is %q", path, header.Get("Retry-After"))
			}
		})
	}
	s.expect(http.StatusOK, other, "GET", "/v1/events?search=a", "")
	s.expect(http.StatusOK, busy, "GET", "/v1/events", "")
	s.expect(http.StatusOK, busy, "GET", "/v1/dead-letters", "")
	s.expect(http.StatusOK, portal, "GET", "/portal/endpoints", "")
	s.expect(http.StatusAccepted, busy, "POST", "/v1/events", `{"type":"a","data":1}`)
	requests.Wait()
	s.awaitMetrics(fmt.Sprintf(`requests_limited_total{limit="expensive_requests"} %d`, len(refused)))

	cancel()
	s.awaitMetrics(`budget_running{limit="expensive_requests"} 0`, `budget_bytes{limit="expensive_requests"} 0`)
	for path, credential := range refused {
		s.expect(http.StatusOK, credential, "GET", path, "")
	}
}

func TestIdleReadersHoldNoTurns(t *testing.T) {
	t.Parallel()
	s := startBudgetSite(t)
	inbox := s.create("/v1/webhooks", `{"tenant_id":"a","target":"pull"}`, "id")
	const polls = 40 // more than an account's memory allows at once
	defer s.hold(polls, s.key("a"), "/v1/webhooks/"+inbox+"/events?wait=60")()
	for range 3 {
		live := s.send(t.Context(), s.portalCookie("a"), "GET", "/portal/live", "")
		defer live.Body.Close()
	}
	s.awaitMetrics(fmt.Sprint("pull_readers ", polls), `budget_running{limit="reads"} 0`, `budget_running{limit="expensive_requests"} 0`)
}
