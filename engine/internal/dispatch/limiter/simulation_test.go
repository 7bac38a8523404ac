package limiter

import (
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

const ms = time.Millisecond

// receiver returns the outcome and the latency of a request that starts at now.
type receiver func(now time.Duration) (Outcome, time.Duration)

// simulation runs limiters against one receiver on virtual time.
type simulation struct {
	receiver receiver
	senders  int // independent limiters; 0 means 1
	rate     int // events per second; 0 means an endless backlog
	duration time.Duration
}

type result struct {
	succeeded, failed int
	maxLatency        time.Duration
	lastBacklog       time.Duration // the last time at which an event was waiting
	limit             int           // of the first sender, at the end
}

func (r result) failureRate() float64 { return float64(r.failed) / float64(r.succeeded+r.failed) }

func (s simulation) run() result {
	type response struct {
		at      time.Duration
		sender  *Limiter
		request Request
		outcome Outcome
	}
	var pending []response
	var res result
	senders, started, origin := make([]Limiter, max(s.senders, 1)), 0, time.Now()
	waiting := func(now time.Duration) bool { return s.rate == 0 || float64(started) < now.Seconds()*float64(s.rate) }
	fill := func(l *Limiter, now time.Duration) {
		l.SetShared(len(senders) > 1)
		l.SetBounds(8/len(senders), 1024)
		for waiting(now) && l.inFlight < l.Limit() && !origin.Add(now).Before(l.NotBefore()) {
			outcome, took := s.receiver(now)
			i := sort.Search(len(pending), func(i int) bool { return pending[i].at > now+took })
			pending = slices.Insert(pending, i, response{now + took, l, l.Start(origin.Add(now), false), outcome})
			started, res.maxLatency = started+1, max(res.maxLatency, took)
		}
	}
	for now := time.Duration(0); now < s.duration; now += ms {
		for len(pending) > 0 && pending[0].at <= now {
			r := pending[0]
			pending = pending[1:]
			r.sender.Done(origin.Add(now), r.request, r.outcome)
			if r.outcome == Succeeded {
				res.succeeded++
			} else if res.succeeded > 0 || res.failed < 20 { // in the dispatcher, the breaker ends a run of failures
				res.failed++
			}
			fill(r.sender, now)
		}
		for i := range senders {
			fill(&senders[i], now)
		}
		if waiting(now) {
			res.lastBacklog = now
		}
	}
	res.limit = senders[0].Limit()
	return res
}

func seeded() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }

func constant(latency time.Duration) receiver {
	return func(time.Duration) (Outcome, time.Duration) { return Succeeded, latency }
}

// workerPool serves requests with a fixed number of workers, rtt away. When all are
// busy it responds with overflow, or queues the request if overflow is Succeeded.
func workerPool(workers int, service, rtt time.Duration, overflow Outcome) receiver {
	freeAt, random := make([]time.Duration, workers), seeded()
	return func(now time.Duration) (Outcome, time.Duration) {
		i := slices.Index(freeAt, slices.Min(freeAt))
		if freeAt[i] > now && overflow != Succeeded {
			return overflow, max(rtt, ms)
		}
		freeAt[i] = max(freeAt[i], now) + time.Duration(float64(service)*(0.95+random.Float64()/10))
		return Succeeded, freeAt[i] - now + rtt
	}
}

func switching(before receiver, at time.Duration, after receiver) receiver {
	return func(now time.Duration) (Outcome, time.Duration) {
		if now < at {
			return before(now)
		}
		return after(now)
	}
}
