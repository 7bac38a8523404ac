package paired

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook/bench/traffic"
)

// measureBacklog fills a backlog on each side, and measures both while they drain. It
// stops early when either is empty, because the other would then have the machine to itself.
func (p *pair) measureBacklog(ctx context.Context) (samples [2]Sample, err error) {
	eitherEmpty := func() bool { return min(p.sides[0].deployment.Waiting(), p.sides[1].deployment.Waiting()) == 0 }
	if err := p.both(func(_ int, s *side) error { return s.deployment.FillBacklog(ctx) }); err != nil {
		return samples, err
	}
	var start [2]time.Duration
	err = p.both(func(i int, s *side) (err error) {
		start[i], err = s.deployment.StartBacklog(ctx)
		return err
	})
	if err != nil {
		return samples, err
	}
	if err := p.both(func(_ int, s *side) error { return s.deployment.ResumeBacklog(ctx) }); err != nil {
		return samples, err
	}
	if err := sleep(ctx, p.timing.warmUp); err != nil {
		return samples, err
	}
	if eitherEmpty() {
		return samples, errors.New("a backlog was empty after the warm-up: raise --backlog")
	}
	err = p.both(func(i int, s *side) (err error) {
		samples[i], err = s.measureBacklog(ctx, p.timing.duration, eitherEmpty)
		samples[i].BacklogStart = traffic.Value(start[i].Seconds())
		return err
	})
	return samples, err
}

// measureBacklog returns figures per delivery, and no latencies.
func (s *side) measureBacklog(ctx context.Context, duration time.Duration, done func() bool) (Sample, error) {
	start := time.Now()
	waiting := s.deployment.Waiting()
	before, err := s.usage(ctx)
	if err != nil {
		return Sample{}, err
	}
	if err := s.deployment.WatchBacklog(ctx, duration, done); err != nil {
		return Sample{}, err
	}
	outcome := traffic.Outcome{Published: waiting - s.deployment.Waiting(), Seconds: time.Since(start).Seconds()}
	if outcome.Published == 0 {
		return Sample{}, errors.New("nothing was delivered during the measurement")
	}
	after, err := s.usage(ctx)
	return newSample(outcome, before, after), err
}
