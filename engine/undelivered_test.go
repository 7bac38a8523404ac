package engine_test

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// recovery is an ordered endpoint whose receiver a test breaks and repairs.
type recovery struct {
	*bed
	ep       *surehook.Endpoint
	receiver *receivertest.Receiver
}

func newRecovery(b *bed) recovery {
	r := recovery{bed: b, receiver: receivertest.New(b.t, nil)}
	r.respond(200)
	r.ep, _ = b.hook(r.receiver, func(w *engine.Webhook) {
		w.Ordered = true
		w.EventTypes = []string{"a.b"}
		w.Limits = surehook.Limits{Attempts: 1}
	})
	return r
}

func (r recovery) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r recovery) respond(status int) {
	r.receiver.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: status} })
}

func (r recovery) patch(p engine.Patch) {
	_, err := r.UpdateWebhook(r.t.Context(), r.ep.ID, p, engine.Actor{})
	r.check(err)
}

func (r recovery) emit(ev surehook.Event) string {
	ev.Owner = "one"
	ev.Data = []byte("1")
	receipt, err := r.Publish(r.t.Context(), ev)
	r.check(err)
	return receipt.ID
}

func (r recovery) count(limit int) engine.Undelivered {
	n, err := r.CountUndelivered(r.t.Context(), r.endpoint(r.ep.ID), "", limit)
	r.check(err)
	return n
}

// send sends everything undelivered, and waits until nothing remains.
func (r recovery) send() engine.UndeliveredProgress {
	p, _ := r.sendWith(engine.SendUndeliveredRequest{Enable: true})
	return p
}

func (r recovery) sendWith(req engine.SendUndeliveredRequest) (p engine.UndeliveredProgress, _ surehook.LeftOut) {
	job, err := r.SendUndelivered(r.t.Context(), r.ep.ID, req, engine.Actor{})
	r.check(err)
	r.until("the job and its deliveries", func() bool {
		job, err = r.store.GetReplay(r.t.Context(), job.ID)
		r.check(err)
		p, err = r.UndeliveredProgress(r.t.Context(), job)
		r.check(err)
		return job.State == surehook.ReplayDone && p.Remaining == 0
	})
	return p, job.LeftOut
}

func TestSendUndeliveredAfterAnOutage(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := newRecovery(b)
		event := surehook.Event{Type: "a.b"}
		r.emit(event) // delivered
		b.idle()
		r.respond(400)
		want := []string{r.emit(event)} // a dead letter
		b.idle()
		r.patch(engine.Patch{Enabled: new(false)})
		want = append(want, r.emit(event), r.emit(event))
		r.emit(surehook.Event{Type: "not.subscribed"})
		scheduled := r.emit(surehook.Event{Type: "a.b", DeliverAt: b.now().Add(time.Hour)})
		r.patch(engine.Patch{Enabled: new(true), Paused: new(true)})
		want = append(want, r.emit(event))

		if got := r.count(10); got != (engine.Undelivered{Pending: count.Exact(1), Failed: count.Exact(1), Skipped: count.Exact(2)}) {
			t.Errorf("count = %+v", got)
		}
		if got := r.count(1); got != (engine.Undelivered{Pending: count.Exact(1), Failed: count.Exact(1), Skipped: count.Of(1, true)}) {
			t.Errorf("count with a limit of 1 = %+v", got)
		}
		before := len(r.receiver.Requests())
		r.respond(200)
		if got := r.send(); got != (engine.UndeliveredProgress{Sent: 4}) {
			t.Errorf("progress = %+v", got)
		}
		r.send() // finds nothing
		var arrived []string
		for _, request := range r.receiver.Requests()[before:] {
			arrived = append(arrived, request.ID())
		}
		if !slices.Equal(arrived, want) {
			t.Errorf("arrived %v, want %v", arrived, want)
		}
		if d := b.deliveries(scheduled); len(d) != 1 || d[0].Status != surehook.Pending || !d[0].NextAttemptAt.After(b.now()) {
			t.Errorf("the scheduled event's deliveries = %+v", d)
		}
		if got := r.count(10); got.Total().Any() {
			t.Errorf("count afterward = %+v", got)
		}
	})
}

func TestSendUndeliveredReportsPermanentFailures(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := newRecovery(b)
		r.respond(400)
		r.patch(engine.Patch{Enabled: new(false)})
		r.emit(surehook.Event{Type: "a.b"})
		if got := r.send(); got != (engine.UndeliveredProgress{Dead: 1}) {
			t.Errorf("progress = %+v", got)
		}
		if got := r.count(10); got != (engine.Undelivered{Failed: count.Exact(1)}) {
			t.Errorf("count = %+v", got)
		}
	})
}

// A step reads its events before it queues them, and a delivery can succeed in between.
func TestSendUndeliveredSkipsAnEventDeliveredMeanwhile(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := newRecovery(b)
		id := r.emit(surehook.Event{Type: "a.b"})
		b.idle()
		key := b.deliveries(id)[0].EventKey
		job := &surehook.Replay{ID: "rpl_1", EndpointKey: r.ep.Key, Status: storage.ReplayUndelivered, Until: b.now()}
		r.check(b.store.CreateReplay(t.Context(), job, nil))
		job, err := b.store.AdvanceReplay(t.Context(), storetest.FirstStep(b.store, job.ID, key, key))
		r.check(err)
		if job.Queued != 0 || job.Cursor != key {
			t.Errorf("queued %d, cursor %d", job.Queued, job.Cursor)
		}
	})
}
