package paired

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/surehook/surehook/bench/binaries"
	"github.com/surehook/surehook/bench/traffic"
)

// timing holds the periods of a pair.
type timing struct {
	connect  time.Duration // wait before the first event of a load
	warmUp   time.Duration // load before the measurement
	duration time.Duration // measured load
	settle   time.Duration // wait after the last delivery
	stall    time.Duration // wait for a delivery before the remaining events count as lost
	idle     time.Duration // period without events in which round trips are counted; 0 skips it
}

// build is a binary and its name in messages.
type build struct {
	name, binary  string
	profile       []byte // see traffic.DeploymentConfig
	subscriptions int
}

// pair is one simultaneous measurement of two builds. The first build receives
// each event first.
type pair struct {
	builds   [2]build
	store    string
	rate     int
	timing   timing
	workload traffic.Workload

	sides [2]side
}

// run starts both builds on empty stores, measures them and removes everything.
// The samples are in the order of the builds. A lost event is an error.
func (p *pair) run(ctx context.Context) (samples [2]Sample, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer func() { err = errors.Join(err, p.close()) }()
	if err := p.start(ctx); err != nil {
		return samples, err
	}
	if p.workload.Backlog > 0 {
		return p.measureBacklog(ctx)
	}
	_, before, err := p.load(ctx, p.timing.warmUp)
	if err != nil {
		return samples, fmt.Errorf("warm-up: %w", err)
	}
	outcomes, after, err := p.load(ctx, p.timing.duration)
	if err != nil {
		return samples, err
	}
	for i := range samples {
		samples[i] = newSample(outcomes[i], before[i], after[i])
	}
	if p.timing.idle == 0 {
		return samples, nil
	}
	err = p.both(func(i int, s *side) (err error) {
		samples[i].IdleRoundTrips, err = s.idleRoundTrips(ctx, p.timing.idle)
		return err
	})
	return samples, err
}

// start starts both sides. Call close even if it fails.
func (p *pair) start(ctx context.Context) error {
	return p.both(func(i int, s *side) error {
		store := p.store
		if p.builds[i].name == binaries.LimitName {
			store = "" // an idle database server would count toward its cost
		}
		workload := p.workload
		if p.builds[i].name == plainName {
			workload.Owners = 0
			workload.Ordered = false
		}
		return s.start(ctx, store, traffic.DeploymentConfig{
			Binary:        p.builds[i].binary,
			Profile:       p.builds[i].profile,
			Subscriptions: p.builds[i].subscriptions,
			Workload:      workload,
			StallTimeout:  p.timing.stall,
		})
	})
}

func (p *pair) close() error { return errors.Join(p.sides[0].close(), p.sides[1].close()) }

// load publishes to both sides, and reads their usage when both are idle again.
// A build therefore gains nothing by postponing deliveries, and both are
// charged for the same period.
func (p *pair) load(ctx context.Context, duration time.Duration) (outcomes [2]traffic.Outcome, used [2]sideUsage, err error) {
	begin := p.schedule(time.Now())
	err = p.both(func(i int, s *side) (err error) {
		outcomes[i], err = s.deployment.Publish(ctx, begin[i], p.rate, duration)
		return err
	})
	if err != nil {
		return outcomes, used, err
	}
	if err := sleep(ctx, p.timing.settle); err != nil {
		return outcomes, used, err
	}
	used, err = p.usage(ctx)
	return outcomes, used, err
}

func (p *pair) usage(ctx context.Context) (used [2]sideUsage, err error) {
	err = p.both(func(i int, s *side) (err error) {
		used[i], err = s.usage(ctx)
		return err
	})
	return used, err
}

// schedule returns when each side's first event is due. The second side is half
// an interval behind, so that each side's events follow the other's equally
// closely. A side that always runs right after the other finds warmer caches.
func (p *pair) schedule(now time.Time) [2]time.Time {
	if p.rate == fullLoad {
		return [2]time.Time{now, now}
	}
	first := now.Add(p.timing.connect)
	return [2]time.Time{first, first.Add(time.Second / time.Duration(2*p.rate))}
}

// both runs step for the two sides concurrently, and names the build in each error.
func (p *pair) both(step func(i int, s *side) error) error {
	var errs [2]error
	var wg sync.WaitGroup
	for i := range p.sides {
		wg.Go(func() {
			if err := step(i, &p.sides[i]); err != nil {
				errs[i] = fmt.Errorf("%s: %w", p.builds[i].name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs[:]...)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
