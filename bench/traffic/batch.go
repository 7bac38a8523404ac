package traffic

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook/client"
)

const (
	batchWarmUp      = 1500 * time.Millisecond
	batchConcurrency = 64
	batchMaxEvents   = 100
	batchMaxWaitMS   = 500
)

var batchScenarios = []scenario{
	// This window has enough events to fill every request in flight.
	{"unordered", "an endpoint whose receiver responds at once",
		batching{window: 8192}.run, Params{Duration: 3 * time.Second}},
	// This window is published within the warm-up.
	{"ordered", "one owner at an ordered endpoint, whose receiver takes 100 ms",
		batching{window: 512, ordered: true, ratio: atLeast(50)}.run, Params{Latency: 100 * time.Millisecond, Duration: 3 * time.Second}},
}

// batching compares an endpoint that gets batches with one that gets single requests.
type batching struct {
	window  int // events that are published but have not arrived
	ordered bool
	ratio   Target
}

// batchRate is what one deployment measured.
type batchRate struct{ perSecond, perRequest float64 }

func (b batching) run(ctx context.Context, t *trial) error {
	single, err := b.measure(ctx, t, nil)
	if err != nil {
		return err
	}
	batched, err := b.measure(ctx, t, &client.Batch{MaxEvents: batchMaxEvents, MaxWaitMS: new(batchMaxWaitMS)})
	if err != nil {
		return err
	}
	t.record("single_per_s", single.perSecond, noTarget)
	t.record("batched_per_s", batched.perSecond, noTarget)
	t.record("events_per_request", batched.perRequest, noTarget)
	t.record("ratio", batched.perSecond/single.perSecond, b.ratio)
	return nil
}

// measure counts arrivals while events are being published, so the rate includes the cost of publishing.
func (b batching) measure(ctx context.Context, t *trial, batch *client.Batch) (rate batchRate, err error) {
	err = t.deploy(ctx, func(ctx context.Context, r *rig) {
		receiver := &batchReceiver{ledger: &r.ledger, delay: r.Params.Latency}
		in := client.WebhookInput{TenantID: singleTenant, URL: r.serve(receiver), Batch: batch, Limits: &client.Limits{Concurrency: batchConcurrency}}
		l := load{tenant: only(singleTenant), duration: batchWarmUp + r.Params.Duration, window: b.window}
		if b.ordered {
			in.Ordering = "sequence"
			l.workload.Owners = 1
		}
		r.createEndpoint(ctx, in)
		arrived := r.publish(ctx, l).arrivals(batchWarmUp, l.duration)
		if arrived == 0 {
			r.fail(errors.New("no event was delivered"))
		}
		rate = batchRate{perSecond: float64(arrived) / r.Params.Duration.Seconds(), perRequest: receiver.eventsPerRequest()}
	})
	return rate, err
}

// batchReceiver accepts requests with any number of events, and responds after a delay.
type batchReceiver struct {
	ledger *ledger
	delay  time.Duration

	requests atomic.Int64
	events   atomic.Int64 // without repeats
}

func (b *batchReceiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	b.requests.Add(1)
	for _, rest := range bytes.Split(body, []byte(idField))[1:] {
		e := b.ledger.find(parseID(rest))
		if e == nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		if e.arrive() {
			b.events.Add(1)
		}
	}
	sleep(req.Context(), b.delay)
	w.WriteHeader(http.StatusNoContent)
}

func (b *batchReceiver) eventsPerRequest() float64 {
	return float64(b.events.Load()) / float64(b.requests.Load())
}
