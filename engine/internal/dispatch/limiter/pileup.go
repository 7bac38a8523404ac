package limiter

import "time"

const (
	// pileUpRun is below the smallest common listen backlog, beyond which requests get no response.
	pileUpRun = 4
	// pileUpLosses is the number of consecutive requests without a response that confirm a queue.
	pileUpLosses = 4
)

// pileUp notices that requests beyond the limit only wait at the receiver. A fixed
// schedule's retries can exceed the limit, and after an outage many of them are due together.
type pileUp struct {
	fastest     time.Duration // latency of a success
	lastSuccess time.Time
	run         int       // consecutive successes that showed a queue
	queuedAt    time.Time // when the run last reached pileUpRun
	losses      int       // requests that were in flight then, and failed since the last success
	until       time.Time // the end of a confirmed pile-up
}

// succeeded registers a success. A queue shows as late responses that arrive one at a time,
// whereas those of a concurrent receiver are on time or close together.
func (p *pileUp) succeeded(now time.Time, latency time.Duration, overLimit bool) {
	if p.lastSuccess.IsZero() || latency < p.fastest {
		p.fastest = latency
	}
	late := latency.Seconds() > alike*p.fastest.Seconds()+latencySlack
	alone := now.Sub(p.lastSuccess) >= p.fastest/2
	p.lastSuccess = now
	p.losses = 0
	if overLimit && late && alone {
		p.run++
	} else {
		p.run = 0
	}
	if p.run >= pileUpRun {
		p.queuedAt = now
	}
}

// unanswered registers a timeout or a network error. Only these confirm a queue, because response
// times that vary widely can look like one.
func (p *pileUp) unanswered(now time.Time, r Request) {
	if !r.started.Before(p.queuedAt) {
		return
	}
	p.losses++
	if p.losses >= pileUpLosses {
		p.until = now.Add(ceilingMemory)
	}
}

// PilesUp reports whether a request beyond the limit would wait in the receiver's queue, where
// it could time out, instead of being served sooner.
func (l *Limiter) PilesUp(now time.Time) bool { return now.Before(l.pileUp.until) }
