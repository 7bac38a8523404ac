package traffic

import (
	"context"
	"sync"
)

// flood measures a quiet tenant while another one publishes as fast as the server accepts.
// The flooding tenant's receiver is slow enough for a backlog to form, which need not drain.
func flood(ctx context.Context, r *rig) {
	const floodingTenant = "flooding"
	r.subscribe(ctx, floodingTenant, r.listen(respondAfter(r.Params.Latency)))
	r.alone(ctx, r.listenApart(ctx))
	var flooding *stream
	var wg sync.WaitGroup
	wg.Go(func() {
		flooding = r.publish(ctx, load{tenant: only(floodingTenant), duration: r.Params.Duration})
	})
	quiet := r.steady(ctx, healthyTenant, r.Params.Duration)
	wg.Wait()
	r.record("p50_ms", quiet.percentile(50), noTarget)
	r.record("p99_ms", quiet.percentile(99), atMost(100))
	// These two show whether the tail is from the flood's start, and whether it is before the 202.
	r.record("second_half_p99_ms", percentile(quiet.latencies(r.Params.Duration/2, forever), 99), noTarget)
	r.record("accept_p99_ms", quiet.latency(func(e *event) float64 { return millis(e.accepted - e.published) }).P99, noTarget)
	r.record("missing", float64(quiet.missing()), atMost(0))
	accepted, delivered := flooding.rates()
	r.record("flooding_accepted_per_s", accepted, noTarget)
	r.record("flooding_delivered_per_s", delivered, noTarget)
	r.record("connections", float64(r.connections.total()), noTarget)
	r.record("peak_rss_mb", r.peakMegabytes(), noTarget)
}
