package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// delivered describes events that have arrived, the last of which is not recorded.
type delivered struct {
	receiver *receivertest.Receiver
	endpoint *surehook.Endpoint
	events   int
	last     *surehook.Event
}

// startDelaying returns an engine that is delaying successes for longer than any test runs.
func startDelaying(t *testing.T, dsn string) (*bed, delivered) {
	const delayed = 3
	b := startOn(t, dsn, func(o *engine.Options) { o.RecordDelay = time.Hour })
	d := delivered{receiver: receivertest.New(t, always(receivertest.Answer{Status: 200}))}
	d.endpoint, _ = b.hook(d.receiver, func(w *engine.Webhook) { w.Tenant = "acme" })
	for b.Stats().Backlog < delayed {
		r, err := b.Publish(t.Context(), surehook.Event{Type: "a", Tenant: "acme", Data: []byte(`1`)})
		if err != nil {
			t.Fatal(err)
		}
		d.events++
		b.until("the attempt starts", func() bool { return len(b.seen()) == d.events })
		b.until("the attempt ends", func() bool { return b.Stats().InFlight == 0 })
		if d.last, err = b.store.Event(t.Context(), nil, r.ID); err != nil {
			t.Fatal(err)
		}
	}
	return b, d
}

func TestAReplayFollowsADelayedSuccess(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, d := startDelaying(t, dsn)
		got, err := b.Replay(t.Context(), d.endpoint.ID, engine.ReplayRequest{IDs: []string{d.last.ID}}, engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		if got != (engine.ReplayReceipt{Queued: 1}) {
			t.Errorf("got %+v", got)
		}
	})
}

func TestABackgroundReplaySelectsDelayedSuccesses(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, d := startDelaying(t, dsn)
		b.leap(time.Second) // the range ends now, and must include the last event
		request := engine.ReplayRequest{Since: time.Now().Add(-time.Hour), Status: "succeeded"}
		if _, err := b.StartReplay(t.Context(), d.endpoint.ID, request, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		d.receiver.Wait(t, 2*d.events)
	})
}

func TestAResendFollowsADelayedSuccess(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, d := startDelaying(t, dsn)
		if err := b.Resend(t.Context(), d.endpoint, d.last, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		d.receiver.Wait(t, d.events+1)
	})
}

func TestADeletionIncludesEventsWithDelayedSuccesses(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, _ := startDelaying(t, dsn)
		if _, err := b.Erase(t.Context(), engine.EraseRequest{Tenant: "acme", Delete: true}, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		left, err := b.store.ListEvents(t.Context(), surehook.EventFilter{}, surehook.Page{Limit: 100})
		if err != nil {
			t.Fatal(err)
		}
		if len(left) > 0 {
			t.Errorf("%d events are left", len(left))
		}
	})
}

func TestDelayedSuccessesSurviveTheDeletionOfTheirEndpoint(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b, d := startDelaying(t, dsn)
		if err := b.DeleteWebhook(t.Context(), d.endpoint.ID, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		b.restart()
		b.idle()
		if n := len(b.attempts(d.endpoint)); n != d.events {
			t.Errorf("%d attempts of %d are recorded", n, d.events)
		}
	})
}
