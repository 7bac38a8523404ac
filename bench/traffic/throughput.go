package traffic

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook/bench/payload"
)

// throughput holds the figures of one period of full load.
type throughput struct {
	accepted, delivered float64 // events per second
	p50, p99            float64 // milliseconds
	cpu                 float64 // microseconds per event
	missing             int
}

// saturate publishes for the scenario's duration. CPU time is counted until the
// last event has arrived, so a server gains nothing by postponing deliveries.
func (r *rig) saturate(ctx context.Context, tenant func(int) string, w Workload) throughput {
	before := r.cpuMicros()
	s := r.publish(ctx, load{tenant: tenant, rate: r.Params.Rate, duration: r.Params.Duration, workload: w})
	s.drain(ctx, 10*time.Second)
	t := throughput{cpu: (r.cpuMicros() - before) / float64(len(s.events)), p50: s.percentile(50), p99: s.percentile(99), missing: s.missing()}
	t.accepted, t.delivered = s.rates()
	return t
}

// fleet puts full load on many tenants, each with its own origin, starting
// without connections. Response times range from 0.5 to 1.5 times the latency.
func fleet(ctx context.Context, r *rig) {
	origins := make([]string, r.Params.Tenants)
	for i := range origins {
		latency := time.Duration(float64(r.Params.Latency) * (0.5 + spread(i)))
		origins[i] = r.listen(respondAfter(latency))
	}
	r.subscribeAll(ctx, tenantName, origins)
	r.recordThroughput(r.saturate(ctx, zipf(r.Params.Tenants), Workload{}))
	r.record("connections", float64(r.connections.total()), noTarget)
}

// realistic puts full load on one receiver, with JSON payloads of about 10 KB.
func realistic(ctx context.Context, r *rig) {
	payloads, err := payload.Load(payload.Realistic)
	if err != nil {
		r.fail(err)
		return
	}
	r.subscribe(ctx, healthyTenant, r.listen(respondAfter(r.Params.Latency)))
	r.recordThroughput(r.saturate(ctx, only(healthyTenant), Workload{Payloads: payloads}))
}

func (r *rig) recordThroughput(t throughput) {
	r.record("accepted_per_s", t.accepted, noTarget)
	r.record("delivered_per_s", t.delivered, atLeast(0.9*t.accepted))
	r.record("p50_ms", t.p50, noTarget)
	r.record("p99_ms", t.p99, atMost(1000))
	r.record("missing", float64(t.missing), atMost(0))
	r.record("peak_rss_mb", r.peakMegabytes(), atMost(200))
	r.record("cpu_us_per_event", t.cpu, noTarget)
}

// spread returns the i-th value of a fixed sequence that starts at 0.5 and
// covers [0, 1) evenly.
func spread(i int) float64 {
	_, fraction := math.Modf(0.5 + float64(i)*math.Phi)
	return fraction
}

// zipf gives the k-th tenant a share of the events proportional to 1/k.
func zipf(tenants int) func(int) string {
	cumulative := make([]float64, tenants)
	var total float64
	for k := range cumulative {
		total += 1 / float64(k+1)
		cumulative[k] = total
	}
	return func(i int) string {
		k, _ := slices.BinarySearch(cumulative, spread(i)*total)
		return tenantName(k)
	}
}

// burst puts full load on one instant receiver, after a warm-up.
func burst(ctx context.Context, r *rig) {
	const warmUpEvents = 500
	r.subscribe(ctx, "burst", r.listen(respondAfter(r.Params.Latency)))
	r.publish(ctx, load{tenant: only("burst"), count: warmUpEvents}).drain(ctx, drainTimeout)
	t := r.saturate(ctx, only("burst"), Workload{})
	r.record("accepted_per_s", t.accepted, noTarget)
	r.record("delivered_per_s", t.delivered, atLeast(0.95*t.accepted))
	r.record("p50_ms", t.p50, noTarget)
	r.record("p99_ms", t.p99, atMost(250))
	r.record("missing", float64(t.missing), atMost(0))
	r.record("cpu_us_per_event", t.cpu, noTarget)
}
