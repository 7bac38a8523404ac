package traffic

import (
	"context"
	"net/http"
	"sync"
	"time"
)

// rateLimit is a receiver that accepts a number of requests per second and responds
// to the others with 429. Each second starts with the first request after the last.
type rateLimit struct {
	perSecond int
	service   time.Duration

	mu        sync.Mutex
	windowEnd time.Time
	used      int
	rejected  int
}

func (l *rateLimit) handle(ctx context.Context, e *event) int {
	if !l.admit() {
		return http.StatusTooManyRequests
	}
	return respondAfter(l.service)(ctx, e)
}

func (l *rateLimit) admit() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !now.Before(l.windowEnd) {
		l.windowEnd = now.Add(time.Second)
		l.used = 0
	}
	if l.used == l.perSecond {
		l.rejected++
		return false
	}
	l.used++
	return true
}

// quota publishes a backlog to a receiver with a rate limit.
type quota struct {
	slack float64 // the target, as a multiple of the time that the rate limit requires
}

func (q quota) run(ctx context.Context, r *rig) {
	p := r.Params
	limit := &rateLimit{perSecond: p.Rate, service: p.Latency}
	r.subscribe(ctx, singleTenant, r.listen(limit.handle))
	target := q.slack * float64(p.Count) / float64(p.Rate)
	s := r.publish(ctx, load{tenant: only(singleTenant), count: p.Count})
	s.drain(ctx, time.Duration(target*float64(time.Second))+lateTimeout)
	r.record("completed_s", s.completionSeconds(), atMost(target))
	r.record("missing", float64(s.missing()), atMost(0))
	limit.mu.Lock()
	defer limit.mu.Unlock()
	r.record("rejected", float64(limit.rejected), noTarget)
}
