package api_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/postgres"
)

func (s *site) retry(hook, event string) (q client.Queued) {
	s.t.Helper()
	a := s.admin("POST", "/v1/webhooks/"+hook+"/deliveries/"+event+"/replay", "")
	if a.Status != http.StatusAccepted {
		s.t.Fatalf("%d %s", a.Status, a.Raw)
	}
	a.into(&q)
	return q
}

// retryWaits retries a delivery that must wait for a reason, and returns the end of the wait.
func (s *site) retryWaits(hook, event, reason string) (*client.RetryWait, time.Time) {
	s.t.Helper()
	q := s.retry(hook, event)
	if q.Queued != 1 || q.Waiting == nil || q.Waiting.Reason != reason || q.Waiting.Message == "" {
		s.t.Fatalf("got %+v waiting for %+v, want %s", q, q.Waiting, reason)
	}
	if q.Waiting.Until == nil {
		return q.Waiting, time.Time{}
	}
	until, err := time.Parse(time.RFC3339, *q.Waiting.Until)
	if err != nil {
		s.t.Fatal(err)
	}
	return q.Waiting, until
}

func (s *site) publishMany(n int) (ids []string) {
	s.t.Helper()
	for i := range n {
		ids = append(ids, s.publish(fmt.Sprintf(`{"type":"a.b","data":%d}`, i)))
	}
	return ids
}

// gated returns a receiver that responds to one request per value sent on the channel.
func gated(t *testing.T) (*receivertest.Receiver, chan struct{}) {
	gate := make(chan struct{})
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: gate} })
	t.Cleanup(func() { close(gate) })
	return r, gate
}

func TestARetryTakesTheNextRequestInABacklog(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r, gate := gated(t)
		hook := s.hook(`{"url":"` + r.URL + `","limits":{"concurrency":1,"timeout_ms":60000}}`)
		ids := s.publishMany(60)
		r.Wait(t, 1)
		if q := s.retry(hook, ids[0]); q.InProgress != 1 || q.Waiting != nil {
			t.Errorf("the running request: %+v", q)
		}
		for n, i := range []int{45, 20, 59} { // in the store, in memory, and last
			s.retryWaits(hook, ids[i], "concurrency")
			gate <- struct{}{}
			if got := r.Wait(t, n+2)[n+1].ID(); got != ids[i] {
				t.Fatalf("event %d was retried, but %s was sent next", i, got)
			}
		}
	})
}

func TestARetryOnOneNodeGoesFirstOnAnother(t *testing.T) {
	dsn := pgserver.Database(t)
	start := func(apiOnly bool) *site {
		store, err := postgres.Open(t.Context(), dsn, postgres.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return openOn(t, store, func(o *engine.Options) { o.APIOnly = apiOnly })
	}
	sender := start(false)
	front := start(true)
	r := receivertest.New(t, nil)
	hook := sender.hook(`{"url":"` + r.URL + `","limits":{"rate_per_second":0.5}}`)
	ids := sender.publishMany(100) // the last ones are minutes away
	for _, i := range []int{30, 99} {
		if q := front.retry(hook, ids[i]); q.Queued+q.InProgress != 1 {
			t.Errorf("%+v", q)
		}
		front.status(ids[i], "succeeded")
	}
	if n := len(r.Requests()); n > 25 {
		t.Errorf("the retries waited for %d requests", n)
	}
}

func TestARetryGoesThroughAnOpenBreaker(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const wanted = "wanted"
		r := receivertest.New(t, func(_ int, req receivertest.Request) receivertest.Answer {
			if req.ID() == wanted {
				return receivertest.Answer{}
			}
			return receivertest.Answer{Status: http.StatusBadGateway}
		})
		hook := s.hook(`{"url":"` + r.URL + `","limits":{"concurrency":1}}`)
		s.publishMany(15)
		s.until("the breaker opens", func() bool { return s.admin("GET", "/v1/webhooks/"+hook+"/lane", "").field("breaker") != "closed" })
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		s.publishMany(30)
		s.publish(`{"id":"` + wanted + `","type":"a.b","data":0}`)
		s.publishMany(30) // probes take the newest events, and then the oldest
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"paused":false}`)
		s.retry(hook, wanted)
		before := len(r.Requests())
		s.status(wanted, "succeeded")
		at := slices.IndexFunc(r.Requests(), func(req receivertest.Request) bool { return req.ID() == wanted })
		if at > before+1 { // one probe may have been on its way
			t.Errorf("the retry waited for %d probes", at-before)
		}
	})
}

func TestARetrySaysWhatDelaysIt(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		hook := s.hook(`{"url":"` + r.URL + `","ordering":"sequence","limits":{"waits_ms":[3600000]}}`)
		first := s.publish(`{"type":"a.b","owner":"o","data":1}`)
		s.awaitReason(hook, first, "scheduled")
		second := s.publish(`{"type":"a.b","owner":"o","data":2}`)
		wait, until := s.retryWaits(hook, second, "sequence")
		if wait.AfterEventID != first || time.Until(until) < 30*time.Minute || !strings.Contains(wait.Message, first) {
			t.Errorf("%+v until %s", wait, until)
		}
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		s.retryWaits(hook, first, "paused")
		if n := len(r.Requests()); n != 1 {
			t.Errorf("%d requests", n)
		}
	})
}

func TestARetryWaitsForRetryAfter(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusTooManyRequests, Header: []string{"Retry-After: 600"}}
		})
		hook := s.hook(`{"url":"` + r.URL + `","limits":{"waits_ms":[7200000]}}`)
		event := s.publish(`{"type":"a.b","data":1}`)
		s.awaitReason(hook, event, "scheduled")
		wait, until := s.retryWaits(hook, event, "retry_after")
		if late := until.Sub(r.Requests()[0].At) - 10*time.Minute; late.Abs() > time.Minute {
			t.Errorf("the wait ends %s after the time in Retry-After", late)
		}
		if next := s.admin("GET", "/v1/webhooks/"+hook+"/deliveries/"+event, "").field("next_attempt_at"); next != *wait.Until {
			t.Errorf("the next attempt is at %v, and the response said %s", next, *wait.Until)
		}

		repaired := receivertest.New(t, nil)
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"url":"`+repaired.URL+`","enabled":true}`)
		s.retry(hook, event)
		s.status(event, "succeeded")
	})
}

func TestPriorityRetriesAreLimited(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r, gate := gated(t)
		hook := s.hook(`{"url":"` + r.URL + `","limits":{"concurrency":1,"timeout_ms":60000}}`)
		ids := s.publishMany(50)
		r.Wait(t, 1)
		const limit = storage.MaxPriorityRetries
		for _, id := range ids[10 : 10+limit] {
			s.retryWaits(hook, id, "concurrency")
		}
		if _, until := s.retryWaits(hook, ids[45], "retry_limit"); until.IsZero() {
			t.Error("the limit has no end")
		}
		for range len(ids) - 1 {
			gate <- struct{}{}
		}
		got := r.Wait(t, len(ids))
		if got[1].ID() != ids[10] || got[limit].ID() != ids[9+limit] || got[limit+1].ID() != ids[1] {
			t.Errorf("the priority retries were not sent first, in their order")
		}
		if got[45].ID() != ids[45] {
			t.Errorf("the delivery over the limit has lost its place to %s", got[45].ID())
		}
	})
}
