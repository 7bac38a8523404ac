package traffic

import (
	"context"
	"math"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"
)

// randomReceiver has log-normal response times and fails a share of first attempts
// whatever the load. An event arrives with its first attempt, even if that fails.
type randomReceiver struct {
	seed      uint64
	median    time.Duration
	sigma     float64 // standard deviation of the response time's logarithm
	errorRate float64
	statuses  []int // the errors to choose from
	workers   int64 // requests beyond this number get 503; 0 is unlimited

	active   atomic.Int64
	rejected atomic.Int64
}

func newRandom(seed, sequence uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, sequence))
}

func (c *randomReceiver) handle(ctx context.Context, e *event) int {
	first := e.arrive()
	active := c.active.Add(1)
	defer c.active.Add(-1)
	if c.workers > 0 && active > c.workers {
		c.rejected.Add(1)
		return http.StatusServiceUnavailable
	}
	// A generator per event makes its outcome independent of the order of arrival.
	random := newRandom(c.seed, uint64(e.id))
	sleep(ctx, time.Duration(float64(c.median)*math.Exp(c.sigma*random.NormFloat64())))
	if !first {
		return http.StatusNoContent
	}
	if random.Float64() < c.errorRate {
		return c.statuses[random.IntN(len(c.statuses))]
	}
	return http.StatusNoContent
}

// drawReceivers returns one receiver per tenant. The medians are log-uniform
// between a fortieth of the latency and the latency. Every third receiver has
// 2.5 to 4 times the workers that it needs on average.
func drawReceivers(p Params) []*randomReceiver {
	random := newRandom(p.Seed, math.MaxUint64)
	receivers := make([]*randomReceiver, p.Tenants)
	for i := range receivers {
		c := &randomReceiver{
			seed:      random.Uint64(),
			median:    time.Duration(float64(p.Latency) / math.Pow(40, random.Float64())),
			sigma:     0.2 + 0.5*random.Float64(),
			errorRate: 0.2 * random.Float64(),
			statuses:  []int{http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout},
		}
		if i%3 == 0 {
			need := float64(p.Rate) * c.median.Seconds() * math.Exp(c.sigma*c.sigma/2)
			c.workers = int64(need*(2.5+1.5*random.Float64())) + 1
		}
		receivers[i] = c
	}
	return receivers
}

// lateAfter is the longest that a first attempt may wait without being late.
const lateAfter = 2 * time.Second

// mixed sends a steady rate to each of many random receivers.
func mixed(ctx context.Context, r *rig) {
	p := r.Params
	receivers := drawReceivers(p)
	for i, c := range receivers {
		r.subscribe(ctx, tenantName(i), r.listen(c.handle))
	}
	s := r.publish(ctx, load{tenant: func(i int) string { return tenantName(i % p.Tenants) }, rate: p.Rate * p.Tenants, duration: p.Duration})
	s.drain(ctx, lateTimeout)
	var rejected int64
	for _, c := range receivers {
		rejected += c.rejected.Load()
	}
	r.record("late_receivers", float64(s.lateTenants()), atMost(0))
	r.recordLatency(s, noTarget, noTarget)
	r.record("rejected_percent", 100*float64(rejected)/float64(len(s.events)), noTarget)
}

// lateTenants counts the tenants with more than 10% of their events late or missing.
func (s *stream) lateTenants() (late int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	latencies := map[string][]float64{}
	for _, e := range s.events {
		latencies[e.tenant] = append(latencies[e.tenant], millis(e.arrived)-millis(e.published))
	}
	for _, ms := range latencies {
		if percentile(ms, 90) > millis(lateAfter) {
			late++
		}
	}
	return late
}
