package limiter

import "time"

const (
	minInterval = 2 * time.Millisecond
	maxInterval = time.Second
	// Consecutive rejections may be an outage, which is the breaker's concern. They
	// raise the interval only this far.
	outageInterval = 100 * time.Millisecond
)

// pacer spaces requests to a receiver that limits their rate instead of their
// concurrency. It takes over when the limit is 1 and cannot go lower.
type pacer struct {
	interval  time.Duration // between starts; 0 when not pacing
	next      time.Time
	successes int // since the last rejection
}

func (p *pacer) start(now time.Time) {
	if p.interval > 0 {
		p.next = now.Add(p.interval)
	}
}

func (p *pacer) rejected() {
	if p.successes > 0 || p.interval < outageInterval {
		p.interval = min(max(p.interval*3/2, minInterval), maxInterval)
	}
	p.successes = 0
}

// succeeded shortens the interval, faster the longer nothing is rejected.
func (p *pacer) succeeded() {
	p.successes++
	p.interval -= p.interval * time.Duration(p.successes) / 2000
	if p.interval < minInterval/2 {
		p.interval = 0
	}
}
