package limiter

import "time"

const (
	paceMargin  = 1.25 // interval as a multiple of the measured spacing of accepted requests
	minInterval = 100 * time.Microsecond
	maxInterval = time.Second
	paceMemory  = 10 * time.Second // without a rejection, after which pacing ends
	paceMisses  = 2                // consecutive rejections at a safe pace that disprove a rate limit
)

// pacer spaces requests to a receiver that limits their rate instead of their
// concurrency. The successes between two runs of rejections measure that rate.
type pacer struct {
	interval time.Duration // between starts; 0 when not pacing
	next     time.Time

	runAt     time.Time     // the first rejection of the last run
	run       int           // rejections in that run
	successes int           // since that run
	spacing   time.Duration // of the successes before that run
	misses    int
}

func (p *pacer) start(now time.Time) {
	if now.Sub(p.runAt) > paceMemory+50*p.interval {
		*p = pacer{}
	}
	if p.interval > 0 {
		p.next = now.Add(p.interval)
	}
}

// rejected records a 429. If pacing has proved useless, it ends and the result is
// the share of requests that are rejected anyway; otherwise the result is 0.
func (p *pacer) rejected(now time.Time) float64 {
	if p.run > 0 && p.successes == 0 {
		p.run++
		return 0
	}
	last := *p
	*p = pacer{runAt: now, run: 1}
	if last.run == 0 {
		return 0
	}
	if last.interval >= min(last.spacing, maxInterval*4/5) && last.interval > 0 && last.run <= last.successes {
		p.misses = last.misses + 1
	}
	if p.misses >= paceMisses {
		*p = pacer{}
		return float64(last.run) / float64(last.run+last.successes)
	}
	p.spacing = now.Sub(last.runAt) / time.Duration(last.successes)
	p.interval = min(time.Duration(float64(p.spacing)*paceMargin), maxInterval)
	return 0
}

// succeeded shortens the interval, faster the longer nothing is rejected.
func (p *pacer) succeeded() {
	p.successes++
	p.interval -= p.interval * time.Duration(p.successes) / 4000
	if p.interval < minInterval {
		p.interval = 0
	}
}
