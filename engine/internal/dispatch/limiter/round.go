package limiter

import "math"

const (
	// standardErrors is the margin by which a round's mean latency must exceed a bound,
	// so that a receiver with variable latency rarely starts a trial by chance.
	standardErrors = 1.5
	// roundQuorum is the share of a round's requests that completes it. Waiting for the
	// slowest would delay the reaction to a queue, by a whole timeout if one hangs.
	roundQuorum = 0.75
)

// measurement is the mean concurrency of a round, and its geometric mean latency.
type measurement struct{ concurrency, latency float64 }

// round is a sample of consecutively started requests. Sampling by completion
// instead would favor the fast ones.
type round struct {
	first, size     int // size is 0 until the next request starts
	done, steady    int // requests that have ended, and the steady events among them
	successes       float64
	concurrency     float64 // summed over the successes
	log, logSquared float64 // the logarithm of the latency and its square, summed likewise
}

// mean requires at least one success.
func (r *round) mean() measurement {
	return measurement{concurrency: r.concurrency / r.successes, latency: math.Exp(r.log / r.successes)}
}

// uncertainty returns the likely error of the mean latency, as a factor.
func (r *round) uncertainty() float64 {
	mean := r.log / r.successes
	variance := max(r.logSquared/r.successes-mean*mean, 0)
	return math.Exp(standardErrors * math.Sqrt(variance/r.successes))
}

// add records the end of a request, and reports whether the round is complete.
func (r *round) add(req Request, latency float64, outcome Outcome) bool {
	if req.index < r.first || req.index >= r.first+r.size {
		return false
	}
	r.done++
	if req.steady {
		r.steady++
	}
	if outcome == Succeeded {
		log := math.Log(latency)
		r.successes++
		r.concurrency += float64(req.concurrency)
		r.log += log
		r.logSquared += log * log
	}
	return float64(r.done) >= roundQuorum*float64(r.size)
}
