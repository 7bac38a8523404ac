package engine_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (b *bed) unsentAge() time.Duration {
	b.t.Helper()
	oldest, err := engineparts.Of(b.Engine).Store.OldestUnsent(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	if oldest.IsZero() {
		return 0
	}
	return b.now().Sub(oldest)
}

func (b *bed) stalls() string {
	b.t.Helper()
	b.runJobs("stalled deliveries")
	return engineparts.Of(b.Engine).Background.Stalls()
}

func TestOrderedBacklogKeepsItsAgeButIsNoStall(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, always(receivertest.Answer{Status: 500}))
		b.hook(r, onlyType("held"), func(w *engine.Webhook) { w.Limits.Paused = true })
		b.publishFor("acme", "held")
		if age := b.unsentAge(); age != 0 {
			t.Errorf("a held delivery has the age %s, want none", age)
		}
		b.hook(r, onlyType("ordered"), func(w *engine.Webhook) {
			w.Ordered = true
			w.Limits.Waits = []time.Duration{5 * time.Hour}
		})
		for range 3 {
			b.publishFor("acme", "ordered")
		}
		r.Wait(t, 1)
		enginetest.WaitRecorded(t, b.Engine)
		b.stalls()
		b.leap(time.Hour)
		if age := b.unsentAge(); age < time.Hour {
			t.Errorf("the deliveries behind a retry have the age %s, want an hour", age)
		}
		if got := b.stalls(); got != "" {
			t.Errorf("a paused and a failing endpoint are reported as stalled: %s", got)
		}
	})
}

func TestANegativeCounterDoesNotBlockItsSequence(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		damage := `UPDATE surehook.endpoints SET limits = '{}'`
		receivers := map[string]*receivertest.Receiver{"attempt": receivertest.New(t, nil), "replayed": receivertest.New(t, nil)}
		for column, r := range receivers {
			ep, _ := b.hook(r, func(w *engine.Webhook) {
				w.Ordered = true
				w.Limits.Paused = true
			})
			damage += fmt.Sprintf(`; UPDATE surehook.pending SET %s = -2147483648 WHERE endpoint_key = %d AND sequence = 1`, column, ep.Key)
		}
		events := []string{b.publishFor("acme", "a"), b.publishFor("acme", "a")}
		b.restartAfter(damage)
		b.stalls()
		b.leap(3 * time.Minute)
		b.stalls()
		for column, r := range receivers {
			if got := ids(r.Wait(t, len(events))); !slices.Equal(got, events) {
				t.Errorf("with a negative %s, the receiver got %v, want %v", column, got, events)
			}
		}
	})
}

// blindStore finds no deliveries of one endpoint, and reports no error.
type blindStore struct {
	storage.Store
	endpoint *atomic.Int64
}

func (s blindStore) Claim(ctx context.Context, r storage.ClaimRequest) ([]storage.Claim, error) {
	if r.Endpoint == s.endpoint.Load() {
		return make([]storage.Claim, len(r.Selections)), nil
	}
	return s.Store.Claim(ctx, r)
}

// Append leaves the endpoint's deliveries to a claim, as it does behind others of their sequence.
func (s blindStore) Append(ctx context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	r.Items = slices.Clone(r.Items)
	for i := range r.Items {
		targets := slices.Clone(r.Items[i].Targets)
		for j := range targets {
			targets[j].Owned = targets[j].Owned && targets[j].EndpointKey != s.endpoint.Load()
		}
		r.Items[i].Targets = targets
	}
	return s.Store.Append(ctx, r)
}

func TestSilentStallOfOneEndpointIsReported(t *testing.T) {
	var blind atomic.Int64
	b := prepare(t)
	b.wrap = func(s storage.Store) storage.Store { return blindStore{s, &blind} }
	b.open()
	ordered := func(w *engine.Webhook) { w.Ordered = true } // so that an append need not claim its deliveries
	stalledReceiver := receivertest.New(t, nil)
	stalled, _ := b.hook(stalledReceiver, onlyType("stalled"), ordered)
	blind.Store(stalled.Key)
	gate := make(chan struct{})
	defer close(gate)
	slowReceiver := receivertest.New(t, always(receivertest.Answer{Gate: gate}))
	slow, _ := b.hook(slowReceiver, onlyType("slow"), func(w *engine.Webhook) { w.Limits.Concurrency = 1 })
	b.publishFor("acme", "stalled")
	for range 5 {
		b.publishFor("acme", "slow")
	}
	slowReceiver.Wait(t, 1)
	if got := b.stalls(); got != "" {
		t.Errorf("a new backlog is reported as stalled: %s", got)
	}

	b.leap(3 * time.Minute)
	for request := 2; request <= 3; request++ {
		gate <- struct{}{}
		slowReceiver.Wait(t, request)
	}
	b.until("the slow endpoint's attempts to be recorded", func() bool {
		attempts, err := b.store.EndpointAttempts(t.Context(), slow.Key, surehook.Page{Limit: 2})
		return err == nil && len(attempts) == 2
	})
	if got := b.stalls(); !strings.Contains(got, stalled.ID) || strings.Contains(got, slow.ID) {
		t.Errorf("the stalled endpoints are %q, want only %s", got, stalled.ID)
	}

	blind.Store(0)
	b.publishFor("acme", "stalled")
	b.until("the stall to end", func() bool { return b.stalls() == "" })
}

// rejectOne publishes an event that lateFilter rejects, and waits for that decision.
func (b *bed) rejectOne() {
	b.t.Helper()
	id := b.publish("filtered", `{"wanted":false}`).ID
	b.until("the filter to reject the event", func() bool { return len(b.deliveries(id)) == 0 })
	enginetest.WaitRecorded(b.t, b.Engine)
}

// stuckStore reports a due delivery of one endpoint that never leaves.
type stuckStore struct {
	storage.Store
	endpoint *atomic.Int64
	since    time.Time
}

func (s stuckStore) DueEndpoints(ctx context.Context) ([]storage.EndpointDue, error) {
	due, err := s.Store.DueEndpoints(ctx)
	if key := s.endpoint.Load(); key != 0 {
		due = append(due, storage.EndpointDue{EndpointKey: key, Due: s.since})
	}
	return due, err
}

// startStuck starts a node on which the endpoint that is stored in stuck always has a due delivery.
func startStuck(t *testing.T, dsn string, stuck *atomic.Int64, change ...func(*engine.Options)) *bed {
	b := prepare(t, change...)
	b.dsn = dsn
	b.wrap = func(s storage.Store) storage.Store { return stuckStore{s, stuck, b.now().Add(-time.Hour)} }
	b.open()
	return b
}

func TestAnotherNodesDecisionIsProgressForAWhile(t *testing.T) {
	dsn := enginetest.Database(t)
	var stuck atomic.Int64
	sender := startOn(t, dsn)
	ep, _ := sender.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.Filter = lateFilter })
	stuck.Store(ep.Key)
	observer := startStuck(t, dsn, &stuck, func(o *engine.Options) {
		o.APIOnly = true
		o.Entropy = nil
		o.Now = sender.now
		o.SetMonotonic(sender.now)
	})
	observe := func() string {
		sender.runJobs("node registry")
		observer.runJobs("node registry")
		return observer.stalls()
	}
	observe()

	sender.leap(3 * time.Minute)
	sender.rejectOne()
	if got := observe(); got != "" {
		t.Errorf("after a decision of another node, the stalled endpoints are %q, want none", got)
	}
	sender.leap(3 * time.Minute)
	if got := observe(); !strings.Contains(got, ep.ID) {
		t.Errorf("3 minutes after the last decision, the stalled endpoints are %q, want %s", got, ep.ID)
	}
}

func TestAStallIsReportedAfterTheLastDecision(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		var stuck atomic.Int64
		b := startStuck(t, dsn, &stuck)
		ep, _ := b.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.Filter = lateFilter })
		stuck.Store(ep.Key)
		b.stalls()
		b.leap(3 * time.Minute)
		b.rejectOne()
		if got := b.stalls(); got != "" {
			t.Errorf("after a decision, the stalled endpoints are %q, want none", got)
		}
		b.leap(3 * time.Minute)
		if got := b.stalls(); !strings.Contains(got, ep.ID) {
			t.Errorf("3 minutes after the last decision, the stalled endpoints are %q, want %s", got, ep.ID)
		}
	})
}

func TestASuccessfulTestDoesNotMakeAFailingEndpointStalled(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		var stuck atomic.Int64
		b := startStuck(t, dsn, &stuck)
		r := receivertest.New(t, func(_ int, request receivertest.Request) receivertest.Answer {
			if strings.Contains(string(request.Body), surehook.TypeTest) {
				return receivertest.Answer{Status: 200}
			}
			return receivertest.Answer{Status: 500}
		})
		ep, _ := b.hook(r, func(w *engine.Webhook) { w.Limits.Waits = []time.Duration{5 * time.Hour} })
		b.publish("a", `1`)
		r.Wait(t, 1)
		enginetest.WaitRecorded(t, b.Engine)
		if _, err := b.TestWebhook(t.Context(), ep.ID, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		enginetest.WaitRecorded(t, b.Engine)
		stuck.Store(ep.Key)
		b.stalls()
		b.leap(3 * time.Minute)
		if got := b.stalls(); got != "" {
			t.Errorf("the stalled endpoints are %q, want none", got)
		}
	})
}
