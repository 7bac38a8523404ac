package traffic

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/surehook/surehook/client"
)

// The scenarios in this file have receivers with ample capacity, so every event
// should be sent as soon as it is published.

// lateTimeout is how long these scenarios wait for late events. It covers the
// first retry delay, and it lengthens only the runs in which events are late.
const lateTimeout = 10 * time.Second

const singleTenant = "tenant"

// publishSteadily publishes the single tenant's events at the scenario's rate
// and waits for them.
func (r *rig) publishSteadily(ctx context.Context) *stream {
	s := r.publish(ctx, load{tenant: only(singleTenant), rate: r.Params.Rate, duration: r.Params.Duration})
	s.drain(ctx, lateTimeout)
	return s
}

func (r *rig) recordLatency(s *stream, p90, p99 Target) {
	r.record("p50_ms", s.percentile(50), noTarget)
	r.record("p90_ms", s.percentile(90), p90)
	r.record("p99_ms", s.percentile(99), p99)
	r.record("missing", float64(s.missing()), atMost(0))
}

// flaky fails 5% of first attempts, whatever the load.
func flaky(ctx context.Context, r *rig) {
	receiver := &randomReceiver{
		seed:      r.Params.Seed,
		median:    r.Params.Latency,
		errorRate: 0.05,
		statuses:  []int{http.StatusServiceUnavailable},
	}
	r.subscribe(ctx, singleTenant, r.listen(receiver.handle))
	r.recordLatency(r.publishSteadily(ctx), atMost(100), noTarget)
}

// shift makes the receiver 16 times slower after a third of the duration.
func shift(ctx context.Context, r *rig) {
	r.subscribe(ctx, singleTenant, r.listen(func(ctx context.Context, e *event) int {
		latency := r.Params.Latency
		if time.Since(e.stream.start) < r.Params.Duration/3 {
			latency /= 16
		}
		return respondAfter(latency)(ctx, e)
	}))
	r.recordLatency(r.publishSteadily(ctx), noTarget, atMost(500))
}

// stuck adds one event that hangs on every attempt for every 20 good events to
// the same endpoint. Only the good events are measured.
// It needs about 40 s, so that the retries of the first hanging events time out too.
func stuck(ctx context.Context, r *rig) {
	r.subscribe(ctx, singleTenant, r.listen(respondAfter(r.Params.Latency)))
	var wg sync.WaitGroup
	wg.Go(func() {
		r.publish(ctx, load{tenant: only(singleTenant), rate: max(1, r.Params.Rate/20), duration: r.Params.Duration, hangs: true})
	})
	s := r.publishSteadily(ctx)
	wg.Wait()
	r.recordLatency(s, noTarget, atMost(500))
}

// serverless sends a steady rate to a function that has no warm instance yet.
func serverless(ctx context.Context, r *rig) {
	f := &function{service: r.Params.Latency, coldStart: 1500 * time.Millisecond}
	r.subscribe(ctx, singleTenant, r.listen(f.handle))
	r.recordLatency(r.publishSteadily(ctx), atMost(500), noTarget)
	f.mu.Lock()
	defer f.mu.Unlock()
	r.record("cold_starts", float64(f.instances), noTarget)
}

// function is a receiver whose instances serve one request at a time. A request
// that finds no idle instance starts a new instance, which then stays warm.
type function struct {
	service   time.Duration
	coldStart time.Duration

	mu        sync.Mutex
	instances int
	idle      int
}

func (f *function) handle(ctx context.Context, e *event) int {
	e.arrive()
	sleep(ctx, f.acquire()+f.service)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle++
	return http.StatusNoContent
}

// acquire takes an instance and returns the time that it needs to start.
func (f *function) acquire() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.idle > 0 {
		f.idle--
		return 0
	}
	f.instances++
	return f.coldStart
}

// spike publishes a backlog to an idle, slow receiver.
func spike(ctx context.Context, r *rig) {
	r.subscribe(ctx, singleTenant, r.listen(respondAfter(r.Params.Latency)))
	publishSpike(ctx, r, 4*time.Second)
}

// expectedSpike is spike at an endpoint whose bursts start with 1,024 requests.
func expectedSpike(ctx context.Context, r *rig) {
	in := client.WebhookInput{TenantID: singleTenant, URL: r.listen(respondAfter(r.Params.Latency)) + "/" + singleTenant,
		Limits: &client.Limits{InitialConcurrency: 1024}}
	r.createEndpoint(ctx, in)
	publishSpike(ctx, r, 3*time.Second)
}

// publishSpike expects the last response within target.
func publishSpike(ctx context.Context, r *rig, target time.Duration) {
	s := r.publish(ctx, load{tenant: only(singleTenant), count: r.Params.Count})
	r.record("published_s", time.Since(s.start).Seconds(), noTarget)
	s.drain(ctx, target+lateTimeout)
	r.record("all_started_s", s.completionSeconds(), noTarget)
	r.record("finished_s", s.completionSeconds()+r.Params.Latency.Seconds(), atMost(target.Seconds()))
	r.record("missing", float64(s.missing()), atMost(0))
}

// deployment responds with 502 for 3 s, starting after a third of the duration.
// Latency is measured to the accepted attempt. An event that fails twice waits
// for minutes, so missing events count only through the percentiles.
func deployment(ctx context.Context, r *rig) {
	r.subscribe(ctx, singleTenant, r.listen(outage(r.Params.Duration/3, 3*time.Second, respondAfter(r.Params.Latency))))
	s := r.publishSteadily(ctx)
	r.record("p50_ms", s.percentile(50), noTarget)
	r.record("p90_ms", s.percentile(90), atMost(2500))
	r.record("p99_ms", s.percentile(99), noTarget)
	r.record("missing", float64(s.missing()), noTarget)
}

// outage responds with 502 during a period that counts from the start of the stream.
func outage(start, length time.Duration, otherwise behavior) behavior {
	return func(ctx context.Context, e *event) int {
		elapsed := time.Since(e.stream.start)
		if elapsed >= start && elapsed < start+length {
			return http.StatusBadGateway
		}
		return otherwise(ctx, e)
	}
}
