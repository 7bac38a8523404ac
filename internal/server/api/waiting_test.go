package api_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (s *site) awaitReason(hook, event string, want any) {
	s.t.Helper()
	s.until(event+" has the expected waiting_reason", func() bool {
		a := s.admin("GET", "/v1/webhooks/"+hook+"/deliveries/"+event, "")
		return a.Status == http.StatusOK && a.field("waiting_reason") == want
	})
}

func TestWaitingBehindTheConcurrencyLimit(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		gate := make(chan struct{})
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: gate} })
		defer close(gate)
		hook := s.hook(`{"url":"` + r.URL + `","limits":{"concurrency":1,"timeout_ms":60000}}`)
		first := s.publish(`{"type":"a.b","data":1}`)
		s.awaitReason(hook, first, "in_flight")
		s.awaitReason(hook, s.publish(`{"type":"a.b","data":2}`), "concurrency")
		if a := s.admin("GET", "/v1/webhooks/"+hook+"/lane", ""); a.field("concurrency_limit") != 1.0 || a.field("adaptive_concurrency") != false {
			t.Errorf("lane: %s", a.Raw)
		}
		gate <- struct{}{}
		s.awaitReason(hook, first, nil)
	})
}

func TestWaitingForStoredReasons(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		hook := s.hook(`{"url":"` + r.URL + `","ordering":"sequence","limits":{"waits_ms":[3600000]}}`)
		inbox := s.hook(`{"target":"pull"}`)
		first := s.publish(`{"type":"a.b","owner":"o","data":1}`)
		s.awaitReason(hook, first, "scheduled")
		s.awaitReason(inbox, first, "pull")
		s.awaitReason(hook, s.publish(`{"type":"a.b","owner":"o","data":2}`), "sequence")
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		s.awaitReason(hook, first, "paused")
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"url":"`+r.URL+`/new"}`)
		s.awaitReason(hook, first, "held")
	})
}

func TestWaitingWithoutADeliveringNode(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn, func(o *engine.Options) { o.APIOnly = true })
		hook := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `"}`)
		s.awaitReason(hook, s.publish(`{"type":"a.b","data":1}`), "no_node")
		if a := s.admin("GET", "/v1/webhooks/"+hook+"/lane", ""); a.field("concurrency_limit") != 0.0 {
			t.Errorf("lane: %s", a.Raw)
		}
	})
}

func TestFixedDefaultConcurrency(t *testing.T) {
	s := open(t, func(o *engine.Options) { o.DefaultConcurrency = 20 })
	path := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	if a := s.admin("GET", path, ""); a.field("adaptive_concurrency") != false || a.field("effective_limits").(map[string]any)["concurrency"] != 20.0 {
		t.Errorf("endpoint: %s", a.Raw)
	}
	for _, body := range []string{`{"concurrency":257}`, `{"concurrency":-1}`, `{"concurrency":0,"limits":{"concurrency":4}}`} {
		s.admin("PATCH", path, body).refused(http.StatusBadRequest, surehook.InvalidRequest, "concurrency")
	}
}
