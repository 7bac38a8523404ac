package api_test

import (
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
)

// limitedSite returns a site with limits and a function that advances its clock.
func limitedSite(t *testing.T, limits api.RequestLimits) (*site, func(time.Duration)) {
	s := open(t)
	c := &clock{start: time.Now()}
	s.h = api.New(api.Options{Engine: s.e, Limits: limits, Now: c.now})
	return s, c.move
}

// portalPage makes the calls of one page of a tenant's portal.
func (s *site) portalPage(tenant string) *site {
	hash, page := sha256.Sum256([]byte(adminKey)), *s
	var err error
	page.h, err = api.AsSession(s.t.Context(), s.h, &storage.Session{ID: "ses_1", Kind: storage.SessionPortal, KeyHash: hash[:],
		Tenant: tenant, Permissions: []string{"read", "webhooks:manage"}})
	if err != nil {
		s.t.Fatal(err)
	}
	return &page
}

func (a answer) limited(limit, retryAfter string) {
	a.t.Helper()
	a.refused(429, "rate_limited", "")
	if details, _ := a.field("details").(map[string]any); details["limit"] != limit || a.Header.Get("Retry-After") != retryAfter {
		a.t.Errorf("want %s and Retry-After %s: %v %s", limit, retryAfter, a.Header, a.Raw)
	}
}

func (a answer) succeeded() {
	a.t.Helper()
	if a.Status >= 300 {
		a.t.Errorf("%d %s", a.Status, a.Raw)
	}
}

func TestKeyAndTenantRates(t *testing.T) {
	var refused []string
	s, advance := limitedSite(t, api.RequestLimits{KeyRate: 3, TenantRate: 4, Refused: func(limit string) { refused = append(refused, limit) }})
	a1, a2, b := s.key("a", "events:write"), s.key("a", "read"), s.key("b", "read")
	const event = `{"type":"a","data":1}`
	for range 3 {
		s.do(a1, "POST", "/v1/events", event).succeeded()
	}
	s.do(a1, "POST", "/v1/events", event).limited("key_rate", "1")
	page := s.portalPage("a")
	for range 5 {
		page.do("", "GET", "/v1/events", "").succeeded()
	}
	s.do(a2, "GET", "/v1/events", "").limited("tenant_rate", "1")
	s.do(b, "GET", "/v1/events", "").succeeded()
	advance(time.Second)
	s.do(a1, "POST", "/v1/events", event).succeeded()
	if !slices.Equal(refused, []string{"key_rate", "tenant_rate"}) {
		t.Errorf("counted %v", refused)
	}
}

func TestOutboundCallsAreLimitedPerTenant(t *testing.T) {
	receiver := httptest.NewServer(http.NotFoundHandler())
	defer receiver.Close()
	s, advance := limitedSite(t, api.RequestLimits{TestRate: 1})
	key, target := s.key("a", "webhooks:manage"), `{"url":"`+receiver.URL+`"}`
	hook := "/v1/webhooks/" + s.do(key, "POST", "/v1/webhooks", target).field("id").(string)
	s.do(key, "POST", hook+"/test", "").succeeded()
	s.do(key, "POST", hook+"/test", "").limited("tests", "60")
	s.portalPage("a").do("", "POST", hook+"/test", "").limited("tests", "60")
	s.admin("POST", hook+"/test", "").succeeded()
	for range 10 {
		s.admin("POST", "/v1/check-url", target).succeeded()
	}
	for range 4 {
		s.do(key, "POST", "/v1/check-url", target).succeeded()
	}
	for _, r := range [][3]string{{"POST", "/v1/check-url", target}, {"POST", "/v1/webhooks", target}, {"PATCH", hook, target},
		{"PATCH", hook, `{"oauth2":{"token_url":"` + receiver.URL + `","client_id":"c","client_secret":"s"}}`},
		{"PATCH", hook, `{"destination":{"type":"sqs","role_arn":"arn:aws:iam::123456789012:role/a"}}`},
		{"POST", "/sentinels", `{"target":` + target + `}`}, {"PATCH", "/sentinels/x", `{"secret":"x"}`}, {"POST", "/sentinels/x/poll", ""}} {
		s.do(key, r[0], r[1], r[2]).limited("lookups", "12")
	}
	s.do(key, "PATCH", hook, `{"paused":true}`).succeeded()
	advance(2 * time.Minute)
	s.do(key, "POST", hook+"/test", "").succeeded()
}

func TestConcurrentReadersAreLimited(t *testing.T) {
	s, _ := limitedSite(t, api.RequestLimits{InboxReaders: 1, KeyReaders: 2})
	server := httptest.NewServer(s.h)
	t.Cleanup(server.Close)
	stream := func(path string) func() error {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+path, nil)
		req.Header = http.Header{"Authorization": {"Bearer " + adminKey}, "Accept": {"text/event-stream"}}
		res, err := server.Client().Do(req)
		if err != nil || res.StatusCode != http.StatusOK {
			t.Fatal(res, err)
		}
		t.Cleanup(func() { res.Body.Close() })
		return res.Body.Close
	}
	inbox := "/v1/webhooks/" + s.hook(`{"target":"pull"}`) + "/events"
	s.publish(`{"type":"a","data":1}`)
	disconnect := stream(inbox)
	s.admin("GET", inbox+"?wait=1m", "").limited("inbox_readers", "1")
	s.admin("GET", inbox, "").succeeded()
	stream("/v1/sessions/a/events")
	s.admin("GET", "/v1/sessions/b/events", "", "Accept", "text/event-stream").limited("key_readers", "1")
	if err := disconnect(); err != nil {
		t.Fatal(err)
	}
	s.until("the stream is released", func() bool { return s.admin("GET", inbox+"?wait=1", "").Status == 200 })
	s.admin("GET", inbox+"?wait=1", "").succeeded()
}
