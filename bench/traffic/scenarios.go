package traffic

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// Params are the dimensions of a scenario. A scenario ignores the fields that
// do not apply to it.
type Params struct {
	Rate     int           `json:"rate,omitempty"`        // measured events per second; 0 is full load
	Latency  time.Duration `json:"latency_ns,omitempty"`  // the receivers' response time
	Count    int           `json:"count,omitempty"`       // events published at once, per tenant
	Tenants  int           `json:"tenants,omitempty"`     // not counting the healthy tenant
	Workers  int           `json:"workers,omitempty"`     // requests that the receiver serves at once
	Duration time.Duration `json:"duration_ns,omitempty"` // how long events are published
	Seed     uint64        `json:"seed,omitempty"`        // of the random receivers
}

func (p Params) with(o Params) Params {
	return Params{
		Rate: cmp.Or(o.Rate, p.Rate), Latency: cmp.Or(o.Latency, p.Latency), Count: cmp.Or(o.Count, p.Count),
		Tenants: cmp.Or(o.Tenants, p.Tenants), Workers: cmp.Or(o.Workers, p.Workers), Duration: cmp.Or(o.Duration, p.Duration),
		Seed: cmp.Or(o.Seed, p.Seed),
	}
}

func (p Params) validate() error {
	if min(p.Rate, p.Count, p.Tenants, p.Workers) < 0 || min(p.Latency, p.Duration) < 0 {
		return errors.New("rate, latency, count, tenants, workers and duration must not be negative")
	}
	return nil
}

const (
	healthyTenant = "healthy"
	// drainTimeout is how long events may still arrive after publishing ends.
	drainTimeout = 3 * time.Second
	// pastTimeout covers the first request timeouts, which occur after 15 s.
	pastTimeout = 17 * time.Second
)

type scenario struct {
	name     string
	run      func(context.Context, *trial) error
	defaults Params
}

var scenarios = []scenario{
	{"distant", deployed(distant), Params{Rate: 150, Latency: 200 * time.Millisecond, Duration: 6 * time.Second}},
	{"poison", deployed(poison), Params{Rate: 20, Count: 100, Duration: 8 * time.Second}},
	{"slow", deployed(isolation{}.run), Params{Rate: 50, Tenants: 200, Count: 15, Latency: 10 * time.Second, Duration: 12 * time.Second}},
	{"hang", deployed(isolation{}.run), Params{Rate: 50, Tenants: 200, Count: 15, Duration: pastTimeout}},
	{"fleet", deployed(fleet), Params{Tenants: 1000, Latency: 100 * time.Millisecond, Duration: 10 * time.Second}},
	{"fragile", deployed(capacity{}.run), Params{Workers: 10, Latency: 50 * time.Millisecond, Count: 2000}},
	{"burst", burst, Params{Duration: 2 * time.Second}},
	{"realistic", deployed(realistic), Params{Duration: 10 * time.Second}},
	{"stalled", deployed(isolation{}.run), Params{Rate: 50, Tenants: 2000, Count: 15, Duration: pastTimeout}},
	{"shared-origin", deployed(isolation{sharedOrigin: true}.run), Params{Rate: 50, Tenants: 200, Count: 15, Duration: pastTimeout}},
	{"queueing", deployed(capacity{queues: true}.run), Params{Workers: 10, Latency: 50 * time.Millisecond, Count: 2000}},
	{"large", deployed(isolation{size: 1_000_000, memory: atMost(250)}.run), Params{Rate: 50, Tenants: 40, Count: 8, Duration: 10 * time.Second}},
	{"mixed", deployed(mixed), Params{Rate: 12, Tenants: 20, Latency: 2 * time.Second, Duration: 30 * time.Second, Seed: 1}},
	{"flaky", deployed(flaky), Params{Rate: 150, Latency: 200 * time.Millisecond, Duration: 15 * time.Second, Seed: 1}},
	{"shift", deployed(shift), Params{Rate: 150, Latency: 800 * time.Millisecond, Duration: 15 * time.Second}},
	{"stuck", deployed(stuck), Params{Rate: 100, Latency: 100 * time.Millisecond, Duration: 40 * time.Second}},
	{"serverless", deployed(serverless), Params{Rate: 200, Latency: 100 * time.Millisecond, Duration: 10 * time.Second}},
	{"spike", deployed(spike), Params{Count: 2000, Latency: time.Second}},
	{"spike-1024", deployed(expectedSpike), Params{Count: 2000, Latency: time.Second}},
	{"deploy", deployed(deployment), Params{Rate: 150, Latency: 200 * time.Millisecond, Duration: 15 * time.Second}},
	{"quota", deployed(quota{slack: 4.0 / 3}.run), Params{Rate: 50, Count: 600, Latency: 50 * time.Millisecond}},
	{"chat", deployed(quota{slack: 3}.run), Params{Rate: 1, Count: 20, Latency: 50 * time.Millisecond}},
	{"flood", deployed(flood), Params{Rate: 50, Latency: 200 * time.Millisecond, Duration: 10 * time.Second}},
	{"abuse", abuse, Params{Rate: 50, Count: 100, Workers: 64, Duration: time.Second}},
}

func namesOf(list []scenario) (names []string) {
	for _, s := range list {
		names = append(names, s.name)
	}
	return names
}

// deployed adapts a scenario that needs one deployment of the measured binary.
func deployed(measure func(context.Context, *rig)) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error { return t.deploy(ctx, t.env.Binary, measure) }
}

func tenantName(i int) string { return "tenant-" + strconv.Itoa(i) }

// steady publishes a tenant's events at the scenario's rate and waits for them.
func (r *rig) steady(ctx context.Context, tenant string, duration time.Duration) *stream {
	s := r.publish(ctx, load{tenant: only(tenant), rate: r.Params.Rate, duration: duration})
	s.drain(ctx, drainTimeout)
	return s
}

// alone subscribes the healthy tenant at origin and returns its median latency
// on an otherwise idle server.
func (r *rig) alone(ctx context.Context, origin string) float64 {
	r.subscribe(ctx, healthyTenant, origin)
	p50 := r.steady(ctx, healthyTenant, min(r.Params.Duration, 2*time.Second)).percentile(50)
	r.record("alone_p50_ms", p50, noTarget)
	return p50
}

// distant sends a steady rate to one receiver with a long response time.
func distant(ctx context.Context, r *rig) {
	const jitterMillis = 10 // a single slow commit must not count as ramp-up
	alone := r.alone(ctx, r.listen(respondAfter(0)))
	r.subscribe(ctx, "distant", r.listen(respondAfter(r.Params.Latency)))
	s := r.steady(ctx, "distant", r.Params.Duration)
	accepted, delivered := s.rates()
	r.record("delivered_per_s", delivered, atLeast(0.98*accepted))
	r.record("p50_ms", s.percentile(50), atMost(2*alone))
	r.record("p99_ms", s.percentile(99), noTarget)
	r.record("ramp_up_ms", s.rampUpMillis(2*alone+jitterMillis), atMost(1000))
	r.record("missing", float64(s.missing()), atMost(0))
}

// poison sends good events to a new endpoint behind events that always fail.
func poison(ctx context.Context, r *rig) {
	alone := r.alone(ctx, r.listen(respondAfter(0)))
	r.subscribe(ctx, "poisoned", r.listen(respondAfter(r.Params.Latency)))
	r.publish(ctx, load{tenant: only("poisoned"), count: r.Params.Count, poisoned: true})
	s := r.steady(ctx, "poisoned", r.Params.Duration)
	r.record("p50_ms", s.percentile(50), noTarget)
	r.record("p99_ms", s.percentile(99), atMost(2000))
	r.record("after_2s_p50_ms", percentile(s.latencies(2*time.Second, forever), 50), atMost(2*alone))
	r.record("missing", float64(s.missing()), atMost(0))
}

// isolation measures a healthy tenant from the moment that other tenants publish
// to slow receivers. Without a latency, those receivers never respond.
type isolation struct {
	sharedOrigin bool
	size         int // of the other tenants' events
	memory       Target
}

func (c isolation) run(ctx context.Context, r *rig) {
	p := r.Params
	receive := func(ctx context.Context, e *event) int {
		e.arrive()
		if e.tenant != healthyTenant {
			sleep(ctx, cmp.Or(p.Latency, forever))
		}
		return http.StatusNoContent
	}
	healthyOrigin := r.listen(receive)
	for i := range p.Tenants {
		origin := healthyOrigin
		if !c.sharedOrigin {
			origin = r.listen(receive)
		}
		r.subscribe(ctx, tenantName(i), origin)
	}
	alone := r.alone(ctx, healthyOrigin)
	var others *stream
	var publishing time.Duration
	var wg sync.WaitGroup
	wg.Go(func() {
		others = r.publish(ctx, load{tenant: func(i int) string { return tenantName(i % p.Tenants) }, count: p.Tenants * p.Count, size: c.size})
		publishing = time.Since(others.start)
	})
	s := r.steady(ctx, healthyTenant, p.Duration)
	wg.Wait()
	r.record("p50_ms", s.percentile(50), atMost(2*alone))
	r.record("p99_ms", s.percentile(99), atMost(250))
	r.record("first_second_p99_ms", percentile(s.latencies(0, time.Second), 99), atMost(250))
	r.record("missing", float64(s.missing()), atMost(0))
	r.record("others_published_s", publishing.Seconds(), noTarget)
	r.record("others_attempted", float64(others.count-others.missing()), noTarget)
	r.record("peak_rss_mb", r.peakMegabytes(), c.memory)
}

// capacity publishes a backlog to a receiver with a fixed number of workers. The
// time limit is twice the time that the workers need when they are never idle. A receiver
// that rejects requests must get 70% of the rate that its workers can serve.
type capacity struct{ queues bool }

func (c capacity) run(ctx context.Context, r *rig) {
	p := r.Params
	pool := &workerPool{workers: make(chan struct{}, p.Workers), service: p.Latency, queues: c.queues}
	r.subscribe(ctx, "limited", r.listen(pool.handle))
	limit := 2 * p.Latency * time.Duration(p.Count) / time.Duration(p.Workers)
	s := r.publish(ctx, load{tenant: only("limited"), count: p.Count})
	s.drain(ctx, limit+drainTimeout)
	r.record("missing", float64(s.missing()), atMost(0))
	pool.mu.Lock()
	defer pool.mu.Unlock()
	if !c.queues {
		r.record("delivered_per_s", float64(p.Count)/s.completionSeconds(), atLeast(0.7*float64(p.Workers)/p.Latency.Seconds()))
		// The limiter learns a capacity only from rejections. With the default parameters, its first
		// 32 requests to 10 workers cost 1.1%, and probes of the ceiling bring the total to 2% or more.
		r.record("rejected_percent", 100*float64(pool.rejected)/float64(p.Count), atMost(3))
		return
	}
	r.record("completed_s", s.completionSeconds(), atMost(limit.Seconds()))
	r.record("peak_queue", float64(pool.peakQueue), noTarget)
	r.record("response_p50_ms", percentile(pool.responses, 50), noTarget)
	r.record("response_p99_ms", percentile(pool.responses, 99), noTarget)
}
