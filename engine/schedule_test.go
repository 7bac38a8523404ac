package engine_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/sqlite"
)

// scheduling is an engine with a receiver, and one tenant.
type scheduling struct {
	*testing.T
	e        *engine.Engine
	receiver *receivertest.Receiver
}

func newScheduling(t *testing.T, dsn string, opt engine.Options) scheduling {
	opt.Store = enginetest.Open(t, dsn)
	opt.AllowNetworks = enginetest.Loopback()
	return scheduling{T: t, e: enginetest.Start(t, opt), receiver: receivertest.New(t, nil)}
}

func (s scheduling) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s scheduling) endpoint(w engine.Webhook) *surehook.Endpoint {
	s.Helper()
	w.Tenant = "acme"
	if !w.Pull {
		w.URL = s.receiver.URL
	}
	ep, _, err := s.e.CreateWebhook(s.Context(), enginetest.Scoped(w), engine.Actor{})
	s.check(err)
	return ep
}

func (s scheduling) publish(id string, delay time.Duration) time.Time {
	s.Helper()
	at := time.Now().Add(delay).Round(0)
	_, err := s.e.Publish(s.Context(), surehook.Event{ID: id, Tenant: "acme", Owner: "ann", Type: "a", Data: []byte("1"), DeliverAt: at})
	s.check(err)
	return at
}

func (s scheduling) cancel(id string) error {
	_, err := s.e.CancelEvent(s.Context(), "acme", id, engine.Actor{})
	return err
}

func (s scheduling) event(id string) *surehook.Event {
	s.Helper()
	ev, err := s.e.Store().Event(s.Context(), new("acme"), id)
	s.check(err)
	return ev
}

func (s scheduling) pending() storage.PendingCount {
	s.Helper()
	n, err := engineparts.Of(s.e).Store.PendingCount(s.Context())
	s.check(err)
	return n
}

func (s scheduling) awaitIdle() {
	s.Helper()
	testkit.WaitFor(s, time.Minute, "all deliveries", func() bool { return s.pending() == storage.PendingCount{} })
}

// Cancellations race with the delivery time. Each event is either canceled or delivered, and never early.
func TestAScheduledEventIsDeliveredOnTimeOrCanceled(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScheduling(t, dsn, engine.Options{})
		s.endpoint(engine.Webhook{})
		random := rand.New(rand.NewPCG(1, 2))
		due := make(map[string]time.Time)
		var canceled sync.Map
		var racers sync.WaitGroup
		for i := range 60 {
			id := fmt.Sprint("e", i)
			due[id] = s.publish(id, time.Duration(random.IntN(600)-50)*time.Millisecond)
			if i%3 == 0 {
				continue
			}
			turn := time.After(time.Until(due[id]) - time.Duration(random.IntN(30)-5)*time.Millisecond)
			racers.Go(func() {
				<-turn
				switch err := s.cancel(id); {
				case err == nil:
					canceled.Store(id, true)
				case surehook.CodeOf(err) != surehook.Conflict:
					s.Error(err)
				}
			})
		}
		racers.Wait()
		s.awaitIdle()
		arrived := make(map[string]bool)
		for _, r := range s.receiver.Requests() {
			arrived[r.ID()] = true
			if r.At.Before(due[r.ID()].Add(-time.Millisecond)) { // PostgreSQL's clock is rounded
				s.Errorf("%s arrived %v early", r.ID(), due[r.ID()].Sub(r.At))
			}
		}
		for id := range due {
			if _, gone := canceled.Load(id); gone == arrived[id] {
				s.Errorf("%s: canceled: %t, arrived: %t", id, gone, arrived[id])
			}
		}
	})
}

func TestAScheduledEventIsOutsideItsOwnersSequence(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScheduling(t, dsn, engine.Options{})
		s.endpoint(engine.Webhook{Ordered: true})
		s.publish("first", 0)
		s.publish("scheduled", time.Hour)
		s.publish("second", -time.Hour)
		if got := s.receiver.Wait(s, 2); got[0].ID() != "first" || got[1].ID() != "second" {
			s.Errorf("arrived: %s, %s", got[0].ID(), got[1].ID())
		}
		if ev := s.event("scheduled"); ev.Sequence != 0 || ev.Owner != "ann" || s.event("second").Sequence != 2 {
			s.Errorf("the scheduled event has owner %q and sequence %d, and the next one %d", ev.Owner, ev.Sequence, s.event("second").Sequence)
		}
	})
}

func TestAWaitingReaderGetsAScheduledEvent(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScheduling(t, dsn, engine.Options{})
		ep := s.endpoint(engine.Webhook{Pull: true})
		s.publish("tomorrow", 24*time.Hour)
		at := s.publish("soon", 400*time.Millisecond)
		ctx, cancel := context.WithTimeout(s.Context(), engine.MaxPullWait) // ends before the wait, after which a pull reads once more
		defer cancel()
		page, err := s.e.Pull(ctx, ep.ID, engine.PullRequest{Wait: engine.MaxPullWait})
		s.check(err)
		if len(page.Items) != 1 || page.Items[0].ID != "soon" || time.Until(at) > time.Millisecond {
			s.Errorf("pulled %+v, %v before its time", page.Items, time.Until(at))
		}
	})
}

func TestReplaysKeepTheScheduleAndSkipCanceledEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScheduling(t, dsn, engine.Options{})
		s.publish("scheduled", time.Hour)
		s.publish("canceled", time.Hour)
		s.check(s.cancel("canceled"))
		ep := s.endpoint(engine.Webhook{})
		for _, req := range []engine.ReplayRequest{{Since: time.Now().Add(-time.Hour), Status: "missed"}, {IDs: []string{"scheduled"}}} {
			got, err := s.e.Replay(s.Context(), ep.ID, req, engine.Actor{})
			s.check(err)
			if got.Queued != 1 {
				s.Errorf("%+v queued %d events", req, got.Queued)
			}
		}
		s.check(s.e.Resend(s.Context(), ep, s.event("scheduled"), engine.Actor{}))
		if _, err := s.e.Replay(s.Context(), ep.ID, engine.ReplayRequest{IDs: []string{"canceled"}}, engine.Actor{}); surehook.CodeOf(err) != surehook.InvalidRequest {
			s.Errorf("replaying a canceled event: %v", err)
		}
		if _, err := engineparts.Of(s.e).Store.Replay(s.Context(), ep.Key, []int64{s.event("canceled").Key}, nil); surehook.CodeOf(err) != surehook.Conflict {
			s.Errorf("queueing a canceled event, as a wide fan-out does: %v", err)
		}
		waiting, err := engineparts.Of(s.e).Store.WaitingDeliveries(s.Context(), ep.Key, 10)
		s.check(err)
		if waiting.Deliveries != 1 || !waiting.Next.Equal(s.event("scheduled").DeliverAt) {
			s.Errorf("waiting: %+v", waiting)
		}
		s.check(s.cancel("scheduled"))
		s.awaitIdle()
	})
}

func TestTheReplayWindowStartsAtTheDeliveryTime(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newScheduling(t, dsn, engine.Options{})
		ep := s.endpoint(engine.Webhook{Limits: surehook.Limits{Paused: true}})
		s.publish("scheduled", time.Hour)
		s.publish("now", 0)
		window := storage.Window{Most: time.Millisecond, FromAcceptance: true}
		testkit.WaitFor(s, time.Minute, "a delivery to expire", func() bool {
			n, _, err := engineparts.Of(s.e).Store.ExpireDeliveries(s.Context(), storage.ExpireRequest{Endpoint: ep.Key, Window: window, Limit: 10})
			s.check(err)
			return n.Total > 0
		})
		if n := s.pending(); n != (storage.PendingCount{Waiting: 1}) {
			s.Errorf("pending: %+v", n)
		}
		// The horizon stands for a replay long after the event was accepted.
		filter := storage.ReplayFilter{Window: window, Horizon: time.Now().Add(20 * 24 * time.Hour)}
		events, err := engineparts.Of(s.e).Store.Replayable(s.Context(), ep.Key, filter, 0, 10)
		s.check(err)
		if len(events) != 1 || events[0].ID != "scheduled" {
			s.Errorf("replayable: %+v", events)
		}
	})
}

func TestRetentionCountsFromTheDeliveryTime(t *testing.T) {
	const day = 24 * time.Hour
	for name, prune := range map[string]func(s scheduling, before time.Time) (int64, bool, error){
		"all": func(s scheduling, before time.Time) (int64, bool, error) {
			return storetest.PruneCounts(engineparts.Of(s.e).Store.Prune(s.Context(), storage.PruneRequest{Before: before, Limit: 3}))
		},
		"tenant": func(s scheduling, before time.Time) (int64, bool, error) {
			return storetest.PruneCounts(engineparts.Of(s.e).Store.PruneTenant(s.Context(), "acme", storage.PruneRequest{Before: before, Limit: 3}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				s := newScheduling(t, dsn, engine.Options{APIOnly: true})
				s.endpoint(engine.Webhook{})
				random := rand.New(rand.NewPCG(3, 4))
				delays := make([]time.Duration, 40)
				for i := range delays {
					delays[i] = time.Duration(random.IntN(3)) * 10 * day
					s.publish(fmt.Sprint("e", i), delays[i])
				}
				for _, age := range []time.Duration{5 * day, 15 * day, 25 * day} {
					for more := true; more; {
						var err error
						_, more, err = prune(s, time.Now().Add(age))
						s.check(err)
					}
					s.requireKept(delays, age)
				}
			})
		})
	}
}

// requireKept checks that exactly the events with a delay over age are stored and pending.
func (s scheduling) requireKept(delays []time.Duration, age time.Duration) {
	var want storage.PendingCount
	for i, delay := range delays {
		_, err := s.e.Store().Event(s.Context(), new("acme"), fmt.Sprint("e", i))
		if kept := delay > age; kept != (err == nil) {
			s.Errorf("an event with a delay of %v after %v: %v", delay, age, err)
		}
		if delay > age {
			want.Waiting++
		}
	}
	if got := s.pending(); got != want {
		s.Errorf("pending after %v: %+v, want %+v", age, got, want)
	}
}

func TestTheSQLiteOutboxKeepsTheDeliveryTime(t *testing.T) {
	store := enginetest.SQLite(t)
	s := scheduling{T: t, e: enginetest.Start(t, engine.Options{Store: store})}
	s.endpoint(engine.Webhook{Pull: true})
	at := time.Now().Add(time.Hour).Truncate(time.Second)
	s.check(store.Tx(t.Context(), func(tx *sqlite.Tx) error {
		_, err := tx.Enqueue(surehook.Event{ID: "e", Tenant: "acme", Type: "a", Data: []byte("1"), DeliverAt: at})
		return err
	}))
	testkit.WaitFor(t, time.Minute, "the fan-out", func() bool { return s.pending().Waiting == 1 })
	if got := s.event("e").DeliverAt; !got.Equal(at) {
		t.Errorf("DeliverAt is %v, want %v", got, at)
	}
}
