package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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

// changes reports whether p overrides any of the defaults other than the duration.
func (p Params) changes(defaults Params) bool {
	p.Duration = 0
	return defaults.with(p) != defaults
}

// validate bounds the parameters, so that a typing mistake does not exhaust the memory.
func (p Params) validate() error {
	return errors.Join(
		checkParam("rate", p.Rate, 100_000),
		checkParam("count", p.Count, 10_000_000),
		checkParam("tenants", p.Tenants, 1_000_000),
		checkParam("workers", p.Workers, 10_000),
		checkParam("latency", p.Latency, time.Hour),
		checkParam("duration", p.Duration, time.Hour),
	)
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
	about    string // one line for the help
	run      func(context.Context, *trial) error
	defaults Params
}

var scenarios = []scenario{
	{"burst", "full load of 1 KB events to one instant receiver, for 2 s",
		deployed(burst), Params{Duration: 2 * time.Second}},
	{"realistic", "full load of 10 KB JSON events to one instant receiver, for 10 s",
		deployed(realistic), Params{Duration: 10 * time.Second}},
	{"fleet", "full load over 1,000 tenants of Zipf-like size, whose receivers take about 100 ms",
		deployed(fleet), Params{Tenants: 1000, Latency: 100 * time.Millisecond, Duration: 10 * time.Second}},
	{"flood", "a quiet tenant at 50/s, beside a tenant at full load whose receiver takes 200 ms",
		deployed(flood), Params{Rate: 50, Latency: 200 * time.Millisecond, Duration: 10 * time.Second}},
	{"slow", "a healthy tenant, beside 200 that publish 15 events each to receivers that take 10 s",
		deployed(isolation{}.run), Params{Rate: 50, Tenants: 200, Count: 15, Latency: 10 * time.Second, Duration: 12 * time.Second}},
	{"hang", "the same, but their receivers never respond",
		deployed(isolation{}.run), Params{Rate: 50, Tenants: 200, Count: 15, Duration: pastTimeout}},
	{"shared-origin", "the same as hang, with all receivers on one host",
		deployed(isolation{sharedOrigin: true}.run), Params{Rate: 50, Tenants: 200, Count: 15, Duration: pastTimeout}},
	{"stalled", "the same as hang, with 2,000 other tenants",
		deployed(isolation{}.run), Params{Rate: 50, Tenants: 2000, Count: 15, Duration: pastTimeout}},
	{"large", "the same as hang, with 40 other tenants and 8 events of 1 MB each",
		deployed(isolation{size: 1_000_000, memory: atMost(250)}.run), Params{Rate: 50, Tenants: 40, Count: 8, Duration: 10 * time.Second}},
	{"distant", "150/s to a receiver that takes 200 ms",
		deployed(distant), Params{Rate: 150, Latency: 200 * time.Millisecond, Duration: 6 * time.Second}},
	{"flaky", "the same, and 5% of first attempts get 503",
		deployed(flaky), Params{Rate: 150, Latency: 200 * time.Millisecond, Duration: 15 * time.Second, Seed: 1}},
	{"deploy", "150/s to a receiver that responds with 502 for 3 s",
		deployed(deployment), Params{Rate: 150, Latency: 200 * time.Millisecond, Duration: 15 * time.Second}},
	{"shift", "150/s to a receiver whose response time jumps from 50 to 800 ms",
		deployed(shift), Params{Rate: 150, Latency: 800 * time.Millisecond, Duration: 15 * time.Second}},
	{"stuck", "100/s of good events, and 5/s to the same endpoint that hang on every attempt",
		deployed(stuck), Params{Rate: 100, Latency: 100 * time.Millisecond, Duration: 40 * time.Second}},
	{"poison", "20/s of good events, after 100 events that always get 500",
		deployed(poison), Params{Rate: 20, Count: 100, Duration: 8 * time.Second}},
	{"serverless", "200/s to a function that needs 1.5 s to start each instance",
		deployed(serverless), Params{Rate: 200, Latency: 100 * time.Millisecond, Duration: 10 * time.Second}},
	{"mixed", "12/s to each of 20 receivers of random speed, reliability and capacity",
		deployed(mixed), Params{Rate: 12, Tenants: 20, Latency: 2 * time.Second, Duration: 30 * time.Second, Seed: 1}},
	{"queueing", "2,000 events at once to 10 workers of 50 ms, with a queue",
		deployed(capacity{queues: true}.run), Params{Workers: 10, Latency: 50 * time.Millisecond, Count: 2000}},
	{"fragile", "the same, but the receiver rejects the excess with 503",
		deployed(capacity{}.run), Params{Workers: 10, Latency: 50 * time.Millisecond, Count: 2000}},
	{"quota", "600 events at once to a receiver that allows 50/s, and responds with 429 beyond that",
		deployed(quota{slack: 4.0 / 3}.run), Params{Rate: 50, Count: 600, Latency: 50 * time.Millisecond}},
	{"chat", "20 events at once to a receiver that allows one per second",
		deployed(quota{slack: 3}.run), Params{Rate: 1, Count: 20, Latency: 50 * time.Millisecond}},
	{"spike", "2,000 events at once to an idle receiver that takes 1 s",
		deployed(spike), Params{Count: 2000, Latency: time.Second}},
	{"spike-1024", "the same, with limits.initial_concurrency at 1,024",
		deployed(expectedSpike), Params{Count: 2000, Latency: time.Second}},
}

func namesOf(list []scenario) (names []string) {
	for _, s := range list {
		names = append(names, s.name)
	}
	return names
}

// deployed adapts a scenario that needs one deployment of the measured binary.
func deployed(measure func(context.Context, *rig)) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error { return t.deploy(ctx, measure) }
}

func tenantName(i int) string { return "tenant-" + strconv.Itoa(i) }

// steady publishes a tenant's events at the scenario's rate and waits for them.
func (r *rig) steady(ctx context.Context, tenant string, duration time.Duration) *stream {
	if tenant == healthyTenant && r.bystander != nil {
		s, err := r.bystander.steady(bystanderLoad{Rate: r.Params.Rate, Duration: duration})
		if err != nil {
			r.fail(fmt.Errorf("the healthy tenant: %w", err))
		}
		return s
	}
	s := r.publish(ctx, load{tenant: only(tenant), rate: r.Params.Rate, duration: duration})
	s.drain(ctx, drainTimeout)
	return s
}

// alone subscribes the healthy tenant at origin and returns its median latency
// on an otherwise idle server.
func (r *rig) alone(ctx context.Context, origin string) float64 {
	r.subscribe(ctx, healthyTenant, origin)
	p50 := r.steady(ctx, healthyTenant, min(r.Params.Duration, cmp.Or(r.env.Suite.alone, 2*time.Second))).percentile(50)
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
	var healthyOrigin string
	if c.sharedOrigin {
		healthyOrigin = r.listen(receive)
	} else {
		healthyOrigin = r.listenApart(ctx)
	}
	origins := make([]string, p.Tenants)
	for i := range origins {
		origins[i] = healthyOrigin
		if !c.sharedOrigin {
			origins[i] = r.listen(receive)
		}
	}
	r.subscribeAll(ctx, tenantName, origins)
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
	s.drain(ctx, limit+lateTimeout)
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
