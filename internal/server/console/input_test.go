package console_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/console"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// Typed inputs cannot tell a blank or zero value from an absent one, so the console must.
func TestFormsAndFiltersAreCheckedLikeRequests(t *testing.T) {
	s := lite(t)
	page := "/console/endpoints/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	b := s.signIn(adminKey)
	for path, want := range map[string]string{page + "?http_status=0": "must be at least 100", page + "?http_status=x": "invalid integer",
		page + "?http_status=1000": "must be at most 999", "/console/endpoints?state=+": "must be one of", "/console/events?status=x": "must be one of"} {
		b.sees(b.get(path), http.StatusBadRequest, want)
	}
	b.sees(b.get("/console/endpoints?scope=+PLATFORM"), http.StatusOK, page)
	for want, form := range map[string][]string{
		"must not be empty":        {"/console/keys", "permissions", "read", "tenant_id", " "},
		"is invalid":               {"/console/tenants", "id", ".."},
		"a JSON object of strings": {"/console/tenants", "id", "acme", "metadata", `{"a":null}`},
		"is required":              {page + "/authentication", "setting", "oauth2", "client_secret", "s"},
		"must not contain":         {"/console/partners", "id", "north", "name", "a\x00"},
	} {
		b.get(page)
		b.sees(b.post(form[0], form[1:]...), http.StatusBadRequest, want)
	}
	b.get(page)
	b.sees(b.post(page, "url", "http://127.0.0.1:9/x", "timeout", "61", "concurrency", "1000"), http.StatusBadRequest, "must be at most 60<", "must be at most 256<")
	b.post("/console/partners", "id", "north", "name", "a\xffb")
	if name := s.rest("GET", "/v1/partners/north", "")["name"]; name != "a\ufffdb" {
		t.Errorf("stored the name %q", name)
	}
}

func TestPageCountsOnceAndIsAudited(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `"}`)
	page := "/console/endpoints/" + hook
	refused := make(chan string, 10)
	now := time.Now()
	s.serveAPI(api.Options{Limits: api.RequestLimits{KeyRate: 4}, Now: func() time.Time { return now }},
		func(o *console.Options) { o.Refused = func(limit string) { refused <- limit } })
	b := s.signIn(s.key("", "read", "webhooks:manage")) // redirects to the overview
	b.sees(b.get(page), http.StatusOK)
	b.sees(b.post(page+"/pause"), http.StatusOK, "Endpoint paused") // the form and its redirect
	limited := b.get(page)
	b.sees(limited, http.StatusTooManyRequests, "Request ID")
	if after := limited.Header.Get("Retry-After"); after != "1" {
		t.Errorf("Retry-After is %q", after)
	}
	if len(refused) != 1 {
		t.Errorf("counted %d refusals", len(refused))
	}
	entry := s.rest("GET", "/v1/audit-log", "")["items"].([]any)[0].(map[string]any)
	if entry["target"] != hook || entry["request_id"] == nil {
		t.Errorf("the latest audit entry is %v", entry)
	}
}
