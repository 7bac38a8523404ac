package api_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// latestAttempt waits for an attempt at an endpoint and returns its path.
func (s *site) latestAttempt(hook string) string {
	s.t.Helper()
	var page struct{ Items []client.Attempt }
	s.until("an attempt", func() bool {
		s.admin("GET", "/v1/webhooks/"+hook+"/attempts", "").into(&page)
		return len(page.Items) > 0
	})
	return "/v1/events/" + page.Items[0].EventID + "/attempts/" + page.Items[0].ID
}

// echoReceiver repeats the request in its response after calling before.
func echoReceiver(t *testing.T, status int, before func()) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before()
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Set-Cookie", "id=s3cr3t-cookie")
		w.Header().Set("Location", "https://u:s3cr3t@example.com/login?s3cr3t")
		w.Header().Set("X-Echo", r.Header.Get("X-Custom")+" "+string(body))
		w.Header().Set("X-Big", strings.Repeat("x", 5000))
		w.WriteHeader(status)
		fmt.Fprintf(w, "%s %s %s %s", r.URL, r.Header.Get("Webhook-Signature"), body, strings.Repeat("€", 500))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestAttemptShowsTheRequestAsSentAfterTheEndpointChanged(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for i, setting := range []string{`"envelope":"standard"`, `"envelope":"cloudevents"`, `"envelope":"payload"`, `"profile":"pylota"`, `"profile":"purple-wolf"`} {
			r, tenant := receivertest.New(t, nil), fmt.Sprintf(`"tenant_id":"t%d"`, i)
			hook := s.hook(`{"url":"` + r.URL + `/in?k=v","event_types":["a.b"],"headers":{"X-Custom":"v"},` + tenant + `,` + setting + `}`)
			s.publish(`{"id":"shared","type":"a.b","owner":"o","data":{"a": "<é>"},` + tenant + `}`)
			paths := []string{s.latestAttempt(hook)}
			s.admin("POST", "/v1/webhooks/"+hook+"/test", `{"type":"c.d","data":[1, 2]}`)
			paths = append(paths, s.latestAttempt(hook))
			if a := s.admin("PATCH", "/v1/webhooks/"+hook, `{"url":"`+r.URL+`/new","headers":{"X-New":"v"}}`); a.Status != 200 {
				t.Fatalf("%s", a.Raw)
			}
			s.admin("PATCH", "/v1/webhooks/"+hook, `{"envelope":"thin"}`) // not every profile allows it
			for n, want := range r.Wait(t, 2)[:2] {
				var detail client.AttemptDetail
				s.admin("GET", paths[n]+"?webhook_id="+hook, "").into(&detail)
				got := detail.HTTPRequest
				if got == nil || detail.TenantID != fmt.Sprint("t", i) || got.URL != r.URL+"/in?[hidden]" || got.Body != string(want.Body) || len(got.Headers) != len(want.Header)-2 {
					t.Fatalf("%s: got %+v, sent %s %s", setting, got, want.Header, want.Body)
				}
				for _, h := range got.Headers {
					value := want.Get(h.Name)
					if h.Name == "X-Custom" || strings.HasSuffix(strings.ToLower(h.Name), "signature") {
						value = "[hidden]"
					}
					if h.Value != value {
						t.Errorf("%s: %s is %q, want %q", setting, h.Name, h.Value, value)
					}
				}
			}
		}
	})
}

func TestAttemptResponseIsMaskedAndLimited(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for status, limit := range map[int]int{200: 256, 500: 1024} {
			hook := s.hook(`{"url":"` + echoReceiver(t, status, func() {}) + `/in?k=s3cr3t-query","envelope":"payload","headers":{"X-Custom":"s3cr3t-header"}}`)
			s.admin("POST", "/v1/webhooks/"+hook+"/test", `{"data":7}`)
			s.admin("PATCH", "/v1/webhooks/"+hook, `{"headers":{}}`)
			a := s.admin("GET", s.latestAttempt(hook), "")
			var detail client.AttemptDetail
			a.into(&detail)
			got := detail.HTTPResponse
			if strings.Contains(string(a.Raw), "s3cr3t") || got.Status != status || !got.BodyTruncated || !got.HeadersTruncated || len(got.Body) > limit ||
				!strings.HasPrefix(got.Body, "/in?k=[hidden] v1,[hidden] 7 €") || !slices.Contains(got.Headers, client.Header{Name: "x-echo", Value: "[hidden] 7"}) {
				t.Errorf("%s", a.Raw)
			}
		}
	})
}

func TestAttemptRespectsScopeAndRequiredPermissions(t *testing.T) {
	s := open(t)
	endpoint := `{"envelope":"payload","url":"` + echoReceiver(t, 200, func() {}) + `"`
	own, platform := s.hook(endpoint+`,"tenant_id":"acme"}`), s.hook(endpoint+`}`)
	s.publish(`{"type":"a","tenant_id":"acme","data":"private"}`)
	key, path := s.key("acme", "read"), s.latestAttempt(own)
	s.do(key, "GET", s.latestAttempt(platform), "").refused(404, surehook.NotFound, "")
	s.do(s.key("other", "read"), "GET", path, "").refused(404, surehook.NotFound, "")
	for _, visible := range []bool{true, false} {
		for _, path := range []string{path, "/v1/webhooks/" + own + "/attempts"} {
			if a := s.do(key, "GET", path, ""); a.Status != 200 || strings.Contains(string(a.Raw), "private") != visible {
				t.Errorf("visible %t: %s", visible, a.Raw)
			}
		}
		s.admin("PUT", "/v1/event-types/a", `{"requires":"mail:read"}`)
	}
}

func TestErasureRemovesRecordedAndInFlightResponses(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		arrived, release := make(chan struct{}), make(chan struct{})
		fast := s.hook(`{"url":"` + echoReceiver(t, 200, func() {}) + `"}`)
		slow := s.hook(`{"url":"` + echoReceiver(t, 200, func() { close(arrived); <-release }) + `"}`)
		id := s.publish(`{"type":"a","data":"private"}`)
		s.latestAttempt(fast)
		<-arrived
		s.admin("POST", "/v1/erasures", `{"ids":["`+id+`"]}`)
		close(release)
		if a := s.admin("GET", s.latestAttempt(slow), ""); strings.Count(string(a.Raw), `"body_unavailable":"erased"`) != 2 {
			t.Errorf("%s", a.Raw)
		}
		event, err := s.store.Event(t.Context(), nil, id)
		if err != nil {
			t.Fatal(err)
		}
		rows, err := s.store.EventAttempts(t.Context(), event.Key, 0, surehook.Page{Limit: 10})
		if err != nil || len(rows) != 2 || slices.ContainsFunc(rows, func(a surehook.Attempt) bool { return len(a.Response)+len(a.ResponseRecord) > 0 }) {
			t.Errorf("%+v, %v", rows, err)
		}
	})
}

func TestAttemptFiltersContinuePastTheScanLimit(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(_ int, r receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: map[string]int{"a": 500, "b": 200, "c": 404}[r.Get("webhook-id")]}
		})
		hook := s.hook(`{"url":"` + r.URL + `","limits":{"attempts":2,"waits_ms":[1]}}`)
		for _, e := range [][3]string{{"a", "order.paid", "dead"}, {"b", "order.sent", "succeeded"}, {"c", "orders", "dead"}} {
			s.status(s.publish(`{"id":"`+e[0]+`","type":"`+e[1]+`","data":1}`), e[2])
		}
		server := httptest.NewServer(api.New(api.Options{Engine: s.e, LookThrough: 2}))
		defer server.Close()
		c, err := client.New(server.URL, adminKey)
		if err != nil {
			t.Fatal(err)
		}
		past, future := time.Now().Add(-time.Hour), time.Now().Add(time.Minute)
		for f, want := range map[client.AttemptFilter]string{
			{}: "ccbaa", {Outcome: "failed"}: "ccaa", {Outcome: "succeeded"}: "b", {Status: "dead"}: "ca", {Error: "status_5xx"}: "aa",
			{HTTPStatus: 404}: "cc", {EventType: "order.*"}: "baa", {EventType: "orders"}: "cc", {EventID: "a", Status: "failed"}: "a",
			{EventID: "unknown"}: "", {Since: past, Until: future}: "ccbaa", {Since: future}: "", {Until: past}: "",
		} {
			got := ""
			for a, err := range c.SearchAttempts(t.Context(), hook, f) {
				if err != nil {
					t.Fatal(err)
				}
				detail, err := c.Attempt(t.Context(), a.EventID, a.ID)
				if err != nil {
					t.Fatal(err)
				}
				got += detail.EventID
			}
			if got != want {
				t.Errorf("%+v: got %q, want %q", f, got, want)
			}
		}
	})
}
