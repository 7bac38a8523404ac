package limiter

import "net/http"

const (
	// untestedBackground is the highest failure rate that is believed to be independent of
	// load without a test. A higher one could be overload, so a cut must fail to remove it first.
	untestedBackground = 0.05
	// toleratedExcess is the failure rate above the background that causes no cut. Without
	// it, one failure would be significant at a receiver that has never failed.
	toleratedExcess = 0.01
	// backgroundMemory is the number of requests over which the background is averaged,
	// which is enough to measure a rate of toleratedExcess.
	backgroundMemory = 512
	// reliableSample is the number of requests from which a failure rate is precise enough to act on.
	reliableSample = 32
	// refutationMargin is the multiple of a newly measured failure rate above which a tested
	// background is refuted. It allows for the error of a small sample.
	refutationMargin = 2
)

// background estimates how often a receiver that has a limit also fails below it, with
// the same status. Cuts of the ceiling test whether more failures depend on load.
type background struct {
	observed  tally   // recent requests at loads up to the knee
	untested  float64 // the highest rate that is believed without a test
	tested    float64 // a failure rate that cuts did not remove
	beforeCut float64 // the ceiling before the cut that is being tested; 0 if there is none
}

// verdict is what to do about failures that continue under a ceiling.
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

// rate returns the share of requests that is expected to fail at any load.
func (b *background) rate() float64 {
	return max(min(b.observed.failures/(b.observed.requests+1), b.untested), b.tested)
}

// observe adds a request that was sent at a load up to the knee.
func (b *background) observe(failed bool) {
	b.observed.requests *= 1 - 1.0/backgroundMemory
	b.observed.failures *= 1 - 1.0/backgroundMemory
	b.observed.add(failed)
}

// kneeFound takes the requests up to a new knee, which may refute an earlier test.
func (b *background) kneeFound(below tally) {
	if below.requests >= reliableSample {
		b.tested = min(b.tested, refutationMargin*below.failureRate())
	}
	b.beforeCut = 0
}

// judge decides what follows when failures exceed the background under a ceiling.
func (b *background) judge(ceiling float64, successes int) verdict {
	if b.beforeCut == 0 {
		b.beforeCut = ceiling
		return cutAgain
	}
	if successes < reliableSample {
		return keepCeiling
	}
	return undoCuts
}

// adopt accepts a failure rate as background, and returns the ceiling before the cuts.
func (b *background) adopt(failureRate float64) float64 {
	ceiling := b.beforeCut
	b.tested = failureRate
	b.beforeCut = 0
	return ceiling
}
