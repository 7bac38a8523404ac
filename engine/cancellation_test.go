package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/postgres"
)

// cancelScene is an engine with the helpers of the tests of cancellations.
type cancelScene struct {
	*engine.Engine
	t *testing.T
}

func newCancelScene(t *testing.T, dsn string) cancelScene {
	return cancelScene{enginetest.Start(t, engine.Options{Store: enginetest.Open(t, dsn), AllowNetworks: enginetest.Loopback(), AllowHTTP: true}), t}
}

func (s cancelScene) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s cancelScene) endpoint(w engine.Webhook) *surehook.Endpoint {
	s.t.Helper()
	if w.Tenant == "" && !w.Platform {
		w.Tenant = "acme"
	}
	ep, _, err := s.CreateWebhook(s.t.Context(), w, engine.Actor{})
	s.check(err)
	return ep
}

// publish sends events of one owner. The part of an ID before its hyphen is the type.
func (s cancelScene) publish(tenant string, ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		eventType, _, _ := strings.Cut(id, "-")
		_, err := s.Publish(s.t.Context(), surehook.Event{ID: id, Type: eventType, Tenant: tenant, Owner: "o", Data: []byte(`{"n":1}`)})
		s.check(err)
	}
}

func (s cancelScene) key(id string) int64 {
	s.t.Helper()
	ev, err := s.Store().Event(s.t.Context(), nil, id)
	s.check(err)
	return ev.Key
}

func (s cancelScene) cancel(req engine.CancelRequest, want engine.CancelReceipt) {
	s.t.Helper()
	got, err := s.CancelDeliveries(s.t.Context(), req, engine.Actor{ID: "key_1"})
	if err != nil || got != want {
		s.t.Fatalf("canceling %+v: %+v, %v; want %+v", req, got, err, want)
	}
}

// ids returns the sorted IDs of the events whose delivery to an endpoint has a status.
func (s cancelScene) ids(ep *surehook.Endpoint, status surehook.DeliveryStatus) (ids []string) {
	s.t.Helper()
	views, err := s.Store().ListDeliveries(s.t.Context(), surehook.DeliveryFilter{Endpoint: ep.Key, Status: status}, surehook.Page{Limit: 1000})
	s.check(err)
	for _, v := range views {
		if v.Status != status || v.CanceledAt.IsZero() == (status == surehook.DeliveryCanceled) {
			s.t.Errorf("a delivery among the %s ones: %+v", status, v)
		}
		ids = append(ids, v.EventID)
	}
	slices.Sort(ids)
	return ids
}

func (s cancelScene) expect(ep *surehook.Endpoint, status surehook.DeliveryStatus, want ...string) {
	s.t.Helper()
	if got := s.ids(ep, status); !slices.Equal(got, want) {
		s.t.Errorf("%s deliveries: %q, want %q", status, got, want)
	}
}

func (s cancelScene) await(ep *surehook.Endpoint, status surehook.DeliveryStatus, want ...string) {
	s.t.Helper()
	testkit.WaitFor(s.t, time.Minute, fmt.Sprintf("%q to be %s", want, status), func() bool { return slices.Equal(s.ids(ep, status), want) })
}

// cancelBehind starts a cancellation, and returns a function that waits for its receipt.
func (s cancelScene) cancelBehind(req engine.CancelRequest) func() engine.CancelReceipt {
	done := make(chan engine.CancelReceipt, 1)
	go func() {
		got, err := s.CancelDeliveries(s.t.Context(), req, engine.Actor{})
		if err != nil {
			s.t.Error(err)
		}
		done <- got
	}()
	return func() engine.CancelReceipt { return <-done }
}

var cancelPaused = surehook.Limits{Paused: true}

func TestACancellationSelectsByAllOfItsFilters(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		url := receivertest.New(t, nil).URL
		acme := s.endpoint(engine.Webhook{URL: url, Limits: cancelPaused})
		other := s.endpoint(engine.Webhook{URL: url, Tenant: "other", Limits: cancelPaused})
		platform := s.endpoint(engine.Webhook{URL: url, Platform: true, Limits: cancelPaused})
		s.publish("acme", "wrong-1", "wrong-2", "good-1")
		s.publish("other", "wrong-3")
		now := time.Now()
		for want, req := range map[int]engine.CancelRequest{
			0: {Until: now.Add(-time.Hour)},
			1: {WebhookID: other.ID},
			2: {EventKeys: []int64{s.key("good-1")}},
			3: {Since: now.Add(-time.Hour), For: surehook.Viewer{Tenant: "acme"}},
			4: {Type: "wrong", Tenant: "acme"},
			6: {Type: "wrong"},
			8: {Since: now.Add(-time.Hour), Until: now.Add(time.Hour)},
		} {
			req.DryRun = true
			s.cancel(req, engine.CancelReceipt{Canceled: want})
		}
		for _, req := range []engine.CancelRequest{{}, {For: surehook.Viewer{Tenant: "acme"}}, {EventKeys: []int64{}, Tenant: "acme"}, {Type: "*"},
			{Tenant: "acme", Unsubscribed: true}, {Since: now, Until: now}, {Tenant: "acme", After: "cancel-0-1"}} {
			if _, err := s.CancelDeliveries(t.Context(), req, engine.Actor{}); surehook.CodeOf(err) != surehook.InvalidRequest {
				t.Errorf("%+v: %v, want an invalid request", req, err)
			}
		}

		asTenant := engine.CancelRequest{Type: "wrong", For: surehook.Viewer{Tenant: "acme"}}
		s.cancel(asTenant, engine.CancelReceipt{Canceled: 2})
		s.cancel(asTenant, engine.CancelReceipt{})
		s.expect(acme, surehook.DeliveryCanceled, "wrong-1", "wrong-2")
		s.expect(acme, surehook.Pending, "good-1")
		s.expect(other, surehook.Pending, "wrong-3")
		s.expect(platform, surehook.DeliveryCanceled)
		fates, err := engineparts.Of(s).Store.CountDeliveries(t.Context(), []int64{s.key("wrong-1")}, surehook.Viewer{}, 10)
		if want := (storage.DeliveryCounts{Pending: count.Exact(1), Canceled: count.Exact(1)}); err != nil || fates[s.key("wrong-1")] != want {
			t.Errorf("fates: %+v, %v; want %+v", fates, err, want)
		}
		audit, err := s.Store().ListAudit(t.Context(), "acme", surehook.Page{Limit: 2})
		s.check(err)
		if a := audit[0]; a.Action != "delivery.cancel" || a.Actor != "key_1" || a.Details != `{"type":"wrong"}` || audit[1].Action == a.Action {
			t.Errorf("the audit log: %+v, want one entry for the cancellation", audit)
		}
	})
}

func TestOnlyAReplayThatNamesItSendsACanceledDelivery(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		receiver := receivertest.New(t, func(n int, _ receivertest.Request) receivertest.Answer {
			if n == 2 {
				return receivertest.Answer{Status: 500}
			}
			return receivertest.Answer{}
		})
		ep := s.endpoint(engine.Webhook{URL: receiver.URL, Limits: surehook.Limits{Waits: []time.Duration{time.Hour}}})
		for i, id := range []string{"wrong-sent", "wrong-retry"} {
			s.publish("acme", id)
			receiver.Wait(t, i+1)
			enginetest.WaitRecorded(t, s.Engine)
		}
		s.cancel(engine.CancelRequest{Type: "wrong"}, engine.CancelReceipt{Canceled: 1, AlreadySent: 1})
		s.expect(ep, surehook.Dead)
		key := s.key("wrong-retry")
		fates, err := engineparts.Of(s).Store.CountDeliveries(t.Context(), []int64{key}, surehook.Viewer{}, 10)
		if err != nil || fates[key] != (storage.DeliveryCounts{Canceled: count.Exact(1)}) {
			t.Errorf("fates: %+v, %v; want only a canceled delivery", fates, err)
		}
		for _, status := range []string{"", "missed", "dead", "failed", storage.StatusUnsent} {
			events, err := engineparts.Of(s).Store.Replayable(t.Context(), ep.Key, storage.ReplayFilter{Status: status}, 0, 10)
			if err != nil || slices.ContainsFunc(events, func(ev *surehook.Event) bool { return ev.Key == key }) {
				t.Errorf("a replay with the status %q selects the canceled delivery, or fails: %v", status, err)
			}
		}
		// As a bulk replay does that has selected the event before its cancellation.
		if queued, err := engineparts.Of(s.Engine).Store.ReplayInBulk(t.Context(), ep.Key, []int64{key}, nil); err != nil || len(queued) > 0 {
			t.Errorf("a bulk replay queued %+v, %v", queued, err)
		}
		s.expect(ep, surehook.DeliveryCanceled, "wrong-retry")

		_, err = s.Replay(t.Context(), ep.ID, engine.ReplayRequest{IDs: []string{"wrong-retry"}}, engine.Actor{})
		s.check(err)
		s.await(ep, surehook.Succeeded, "wrong-retry", "wrong-sent")
		s.expect(ep, surehook.DeliveryCanceled)
	})
}

func TestARequestInFlightDecidesItsCanceledDelivery(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		limits surehook.Limits
		want   engine.CancelReceipt
	}{
		"success":      {200, surehook.Limits{}, engine.CancelReceipt{Canceled: 1, AlreadySent: 1}},
		"failure":      {500, surehook.Limits{}, engine.CancelReceipt{Canceled: 2}},
		"last failure": {500, surehook.Limits{Attempts: 1}, engine.CancelReceipt{Canceled: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				s := newCancelScene(t, dsn)
				gate := make(chan struct{})
				receiver := receivertest.New(t, func(n int, _ receivertest.Request) receivertest.Answer {
					if n == 1 {
						return receivertest.Answer{Status: c.status, Gate: gate}
					}
					return receivertest.Answer{}
				})
				c.limits.Timeout = time.Minute
				ep := s.endpoint(engine.Webhook{URL: receiver.URL, Ordered: true, Limits: c.limits})
				s.publish("acme", "wrong-1", "wrong-2", "good-1")
				receiver.Wait(t, 1)
				receipt := s.cancelBehind(engine.CancelRequest{Type: "wrong"})
				s.await(ep, surehook.DeliveryCanceled, "wrong-1", "wrong-2")
				next, err := s.Store().EventDeliveries(t.Context(), s.key("good-1"), surehook.Page{Limit: 1})
				if err != nil || next[0].Status != surehook.Pending || !next[0].NextAttemptAt.IsZero() {
					t.Errorf("the owner's next delivery: %+v, %v; want it to wait for the request in flight", next, err)
				}
				close(gate)
				// On a slow machine, the call may stop waiting for the request.
				if got := receipt(); got != c.want && (got.InFlight != 1 || got.Canceled != 1) {
					t.Errorf("receipt: %+v, want %+v", got, c.want)
				}
				if got := receiver.Wait(t, 2)[1].ID(); got != "good-1" {
					t.Errorf("the second request has %s, want good-1", got)
				}
				s.await(ep, surehook.Pending)
				s.expect(ep, surehook.Dead)
				if c.status == 200 {
					s.expect(ep, surehook.Succeeded, "good-1", "wrong-1")
					s.expect(ep, surehook.DeliveryCanceled, "wrong-2")
				} else {
					s.expect(ep, surehook.DeliveryCanceled, "wrong-1", "wrong-2")
				}
			})
		})
	}
}

// cancelFromLane has canceler cancel the deliveries that wait in the memory of sender.
func cancelFromLane(t *testing.T, sender, canceler cancelScene) {
	gate := make(chan struct{})
	receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Gate: gate} })
	ep := sender.endpoint(engine.Webhook{URL: receiver.URL, Limits: surehook.Limits{Concurrency: 1, Timeout: time.Minute}})
	sender.publish("acme", "good-1")
	receiver.Wait(t, 1)
	sender.publish("acme", "wrong-1", "wrong-2")
	testkit.WaitFor(t, time.Minute, "the lane to claim the delivery", func() bool {
		views, err := sender.Store().EventDeliveries(t.Context(), sender.key("wrong-1"), surehook.Page{Limit: 1})
		return err == nil && views[0].ClaimedBy != 0
	})
	canceler.cancel(engine.CancelRequest{Type: "wrong"}, engine.CancelReceipt{Canceled: 2})
	sender.publish("acme", "good-2")
	close(gate)
	sender.await(ep, surehook.Pending)
	enginetest.WaitRecorded(t, sender.Engine)
	sender.expect(ep, surehook.DeliveryCanceled, "wrong-1", "wrong-2")
	if n := len(receiver.Requests()); n != 2 {
		t.Errorf("%d requests, want only those of the 2 good events", n)
	}
}

func TestALaneDoesNotSendItsCanceledDeliveries(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		cancelFromLane(t, s, s)
	})
}

func TestAnotherNodeDoesNotSendItsCanceledDeliveries(t *testing.T) {
	t.Parallel()
	dsn := pgserver.Database(t)
	store, err := postgres.Open(t.Context(), dsn, postgres.Options{APIOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	cancelFromLane(t, newCancelScene(t, dsn), cancelScene{enginetest.Start(t, engine.Options{Store: store, APIOnly: true}), t})
}

func TestAnOrderedEndpointContinuesAfterACanceledRetry(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		receiver := receivertest.New(t, func(_ int, r receivertest.Request) receivertest.Answer {
			if r.ID() == "wrong-1" {
				return receivertest.Answer{Status: 500}
			}
			return receivertest.Answer{}
		})
		ep := s.endpoint(engine.Webhook{URL: receiver.URL, Ordered: true, Limits: surehook.Limits{Waits: []time.Duration{time.Hour}}})
		s.publish("acme", "wrong-1", "good-1", "wrong-2", "good-2")
		receiver.Wait(t, 1)
		enginetest.WaitRecorded(t, s.Engine)
		s.cancel(engine.CancelRequest{Type: "wrong"}, engine.CancelReceipt{Canceled: 2})
		if got := receiver.Wait(t, 3); got[1].ID() != "good-1" || got[2].ID() != "good-2" {
			t.Errorf("sent %s and %s, want the good events in order", got[1].ID(), got[2].ID())
		}
		s.expect(ep, surehook.DeliveryCanceled, "wrong-1", "wrong-2")
	})
}

func TestABatchLeavesOutCanceledDeliveries(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		receiver := receivertest.New(t, nil)
		ep := s.endpoint(engine.Webhook{URL: receiver.URL, Batch: surehook.Batch{MaxEvents: 3, MaxWait: time.Minute}})
		s.publish("acme", "good-1", "wrong-1")
		s.cancel(engine.CancelRequest{Type: "wrong"}, engine.CancelReceipt{Canceled: 1})
		s.publish("acme", "good-2", "good-3")
		if body := string(receiver.Wait(t, 1)[0].Body); strings.Contains(body, "wrong") {
			t.Errorf("the batch has the canceled event: %s", body)
		}
		s.await(ep, surehook.Succeeded, "good-1", "good-2", "good-3")
	})
}

func TestACancellationCoversInboxesAndScheduledEvents(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		ep := s.endpoint(engine.Webhook{Pull: true})
		pull := func() (ids []string) {
			page, err := s.Pull(t.Context(), ep.ID, engine.PullRequest{})
			s.check(err)
			for _, ev := range page.Items {
				ids = append(ids, ev.ID)
			}
			return ids
		}
		s.publish("acme", "wrong-read", "good-1")
		pull()
		s.publish("acme", "wrong-unread")
		_, err := s.Publish(t.Context(), surehook.Event{ID: "wrong-later", Type: "wrong", Tenant: "acme", Data: []byte("1"), DeliverAt: time.Now().Add(time.Hour)})
		s.check(err)
		s.cancel(engine.CancelRequest{Type: "wrong", DryRun: true, For: surehook.Viewer{Tenant: "acme", HideScheduled: true}}, engine.CancelReceipt{Canceled: 2})
		s.cancel(engine.CancelRequest{Type: "wrong"}, engine.CancelReceipt{Canceled: 3})
		if got := pull(); !slices.Equal(got, []string{"good-1"}) {
			t.Errorf("the inbox has %q, want good-1", got)
		}
		s.expect(ep, surehook.DeliveryCanceled, "wrong-later", "wrong-read", "wrong-unread")
	})
}

func TestUnsubscribedSelectsDeliveriesThatNoLongerMatch(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		ep := s.endpoint(engine.Webhook{URL: receiver.URL, Limits: surehook.Limits{Waits: []time.Duration{time.Hour}}})
		s.publish("acme", "paid-1", "sent-1")
		receiver.Wait(t, 2)
		enginetest.WaitRecorded(t, s.Engine)
		req := engine.CancelRequest{WebhookID: ep.ID, Unsubscribed: true}
		s.cancel(req, engine.CancelReceipt{})
		for _, p := range []engine.Patch{{EventTypes: &[]string{"paid"}}, {Filter: new("event.data.n > 1")}} {
			_, err := s.UpdateWebhook(t.Context(), ep.ID, p, engine.Actor{})
			s.check(err)
			s.expect(ep, surehook.Dead)
			s.cancel(req, engine.CancelReceipt{Canceled: 1})
		}
		s.expect(ep, surehook.DeliveryCanceled, "paid-1", "sent-1")
	})
}

func TestPylotaAndSentinelProfilesReportACanceledDeliveryAsDead(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		for _, profile := range []string{"pylota", "sentinel"} {
			ep := s.endpoint(engine.Webhook{URL: receivertest.New(t, nil).URL, Tenant: profile, Profile: profile, Limits: cancelPaused})
			s.publish(profile, "wrong-"+profile)
			s.cancel(engine.CancelRequest{Tenant: profile}, engine.CancelReceipt{Canceled: 1})
			attempts, err := s.Store().EndpointAttempts(t.Context(), ep.Key, surehook.Page{Limit: 10})
			if err != nil || len(attempts) != 1 || attempts[0].Status != surehook.AttemptDead || attempts[0].Code != surehook.CanceledDelivery {
				t.Errorf("%s: attempts %+v, %v; want a dead one with the code canceled", profile, attempts, err)
			}
			s.expect(ep, surehook.Dead)
			s.expect(ep, surehook.DeliveryCanceled, "wrong-"+profile)
		}
	})
}

func TestACancellationPagesThroughEveryEndpoint(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		for range 3 {
			s.endpoint(engine.Webhook{Pull: true})
		}
		s.publish("acme", "wrong-1", "good-1", "wrong-2", "wrong-3")
		store := engineparts.Of(s.Engine).Store
		wrong := []int64{s.key("wrong-1"), s.key("wrong-2"), s.key("wrong-3")}
		for _, sel := range []storage.DeliverySelection{{Type: "wrong"}, {Type: "wrong", Tenant: "acme"}, {Events: wrong}} {
			for limit := 1; limit <= 5; limit++ {
				seen := map[storage.DeliveryKey]bool{}
				n := 0
				for after := (storage.DeliveryKey{}); ; {
					rows, next, err := store.PendingDeliveries(t.Context(), sel, after, limit)
					s.check(err)
					for _, d := range rows {
						seen[d.DeliveryKey] = true
						n++
					}
					if after = next; after == (storage.DeliveryKey{}) {
						break
					}
				}
				if n != 9 || len(seen) != 9 {
					t.Errorf("%+v in pages of %d: %d rows of %d deliveries, want 9", sel, limit, n, len(seen))
				}
			}
		}
	})
}

func TestCancellationsAreDeletedWithTheirEvents(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newCancelScene(t, dsn)
		var keys []int64
		for _, tenant := range []string{"acme", "other"} {
			s.endpoint(engine.Webhook{Pull: true, Tenant: tenant})
			s.publish(tenant, "wrong-"+tenant)
			keys = append(keys, s.key("wrong-"+tenant))
		}
		s.cancel(engine.CancelRequest{Type: "wrong"}, engine.CancelReceipt{Canceled: 2})
		expect := func(want int) {
			t.Helper()
			if left, err := engineparts.Of(s.Engine).Store.CancellationsOf(t.Context(), keys); err != nil || len(left) != want {
				t.Errorf("cancellations: %+v, %v; want %d", left, err, want)
			}
		}
		_, err := s.Erase(t.Context(), engine.EraseRequest{Tenant: "acme", Delete: true}, engine.Actor{})
		s.check(err)
		expect(1)
		_, _, err = storetest.PruneCounts(engineparts.Of(s).Store.PruneTenant(t.Context(), "other", storage.PruneRequest{Before: time.Now().Add(time.Minute), Limit: 100}))
		s.check(err)
		expect(0)
	})
}
