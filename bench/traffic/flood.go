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
	r.alone(ctx, r.listen(respondAfter(0)))
	var flooding *stream
	var wg sync.WaitGroup
	wg.Go(func() {
		flooding = r.publish(ctx, load{tenant: only(floodingTenant), duration: r.Params.Duration})
	})
	quiet := r.steady(ctx, healthyTenant, r.Params.Duration)
	wg.Wait()
	r.record("p50_ms", quiet.percentile(50), noTarget)
	r.record("p99_ms", quiet.percentile(99), atMost(100))
	r.record("missing", float64(quiet.missing()), atMost(0))
	accepted, delivered := flooding.rates()
	r.record("flooding_accepted_per_s", accepted, noTarget)
	r.record("flooding_delivered_per_s", delivered, noTarget)
	r.record("peak_rss_mb", r.peakMegabytes(), noTarget)
}
