package limiter

import "net/http"

const (
	// A higher background than this is believed only after cuts have failed to remove it.
	untestedBackground = 0.05
	toleratedExcess    = 0.01 // failure rate above the background
	backgroundMemory   = 512  // requests

	deepestCut = 0.75 // share of a rate ceiling below which a recent rate is not believed
	cutSample  = 32   // successes from which a failure rate is reliable
)

// background estimates how often a receiver that has a limit also fails below it, with
// the same status. Cuts of the ceiling test whether more failures depend on load.
type background struct {
	observed tally   // requests up to the knee
	untested float64 // the highest rate that is believed without a test
	tested   float64 // a failure rate that cuts did not remove
	firstCut cut     // that is being tested; zero if there is none
}

// cut is a ceiling and the failure rate under it.
type cut struct{ ceiling, failureRate float64 }

type verdict int

const (
	keepCeiling verdict = iota
	cutAgain
	undoCuts
)

func newBackground(status int, below tally) background {
	if status == http.StatusTooManyRequests {
		return background{observed: below} // the status says that load is the cause
	}
	return background{observed: below, untested: untestedBackground}
}

func (b *background) rate() float64 {
	return max(min(b.observed.failures/(b.observed.requests+1), b.untested), b.tested)
}

func (b *background) observe(failed bool) {
	b.observed.requests *= 1 - 1.0/backgroundMemory
	b.observed.failures *= 1 - 1.0/backgroundMemory
	b.observed.add(failed)
}

// kneeFound takes the requests up to a new knee, which may refute an earlier test.
func (b *background) kneeFound(below tally) {
	if below.requests >= cutSample {
		b.tested = min(b.tested, 2*below.failureRate())
	}
	b.firstCut = cut{}
}

// judge decides what follows when failures exceed the background under a ceiling.
func (b *background) judge(now cut, successes int) verdict {
	if b.firstCut == (cut{}) {
		b.firstCut = now
		return cutAgain
	}
	if successes < cutSample {
		return keepCeiling
	}
	return undoCuts
}

// adopt accepts a failure rate as background, and returns the ceiling before the cuts.
func (b *background) adopt(failureRate float64) float64 {
	ceiling := b.firstCut.ceiling
	b.tested = failureRate
	b.firstCut = cut{}
	return ceiling
}
