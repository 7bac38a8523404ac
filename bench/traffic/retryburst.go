package traffic

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// A burst of retries is over at the start of the first quietPeriod with fewer than quietRequests.
	quietPeriod   = 3 * time.Second
	quietRequests = 300

	retrySampleEvery  = 100 * time.Millisecond
	retryBurstTimeout = 5 * time.Minute
)

// retrySample holds the totals at one moment after the nodes became ready.
type retrySample struct {
	at        time.Duration
	requests  int64 // to dead endpoints
	cpuMicros float64
}

// retryBurst is the time in which restarted nodes send the retries that were due.
type retryBurst struct{ first, last retrySample }

func (b retryBurst) seconds() float64    { return (b.last.at - b.first.at).Seconds() }
func (b retryBurst) requests() float64   { return float64(b.last.requests - b.first.requests) }
func (b retryBurst) cpuSeconds() float64 { return (b.last.cpuMicros - b.first.cpuMicros) / 1e6 }

// awaitRetries returns a quietPeriod after the end of the burst that requests counts.
func (r *rig) awaitRetries(ctx context.Context, requests *atomic.Int64) (retryBurst, error) {
	var samples []retrySample
	began := time.Now()
	for time.Since(began) < retryBurstTimeout {
		samples = append(samples, retrySample{at: time.Since(began), requests: requests.Load(), cpuMicros: r.cpuMicros()})
		if burst, over := finishedBurst(samples); over {
			return burst, nil
		}
		if !sleep(ctx, retrySampleEvery) {
			return retryBurst{}, context.Cause(ctx)
		}
	}
	return retryBurst{}, fmt.Errorf("the first burst of retries lasted over %v", retryBurstTimeout)
}

// finishedBurst reports whether the latest sample completes a quiet period, and returns the burst before it.
func finishedBurst(samples []retrySample) (burst retryBurst, over bool) {
	latest := samples[len(samples)-1]
	for _, s := range samples {
		if latest.at-s.at < quietPeriod {
			break
		}
		if latest.requests-s.requests < quietRequests {
			return retryBurst{first: samples[0], last: s}, true
		}
	}
	return retryBurst{}, false
}
