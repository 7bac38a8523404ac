package limiter

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestBinsAreOrderedAndNarrow(t *testing.T) {
	for load := range 100_000 {
		bin := binOf(load)
		start := binStart(bin)
		if start > load || load-start > load/8 || binOf(start) != bin {
			t.Fatalf("load %d is in bin %d, which starts at %d", load, bin, start)
		}
	}
}

// knees fills a history with requests at random concurrencies, and returns the knees
// that their failures show.
func knees(seed uint64, fails func(concurrency int, chance float64) bool) (found []float64) {
	random := rand.New(rand.NewPCG(seed, 1))
	var h history
	for range 1000 {
		concurrency := 1 + random.IntN(16)
		r := Request{index: h.add(time.Now(), concurrency, 0)}
		if !fails(concurrency, random.Float64()) {
			h.finish(r, Succeeded, 200)
			continue
		}
		h.finish(r, Failed, 503)
		if e, ok := h.evidence(r.index, false); ok {
			found = append(found, e.knee)
		}
	}
	return found
}

func TestIndependentFailuresRarelyShowAKnee(t *testing.T) {
	for _, rate := range []float64{0.01, 0.05, 0.2, 0.5} {
		alarms := 0
		for seed := range uint64(50) {
			alarms += min(len(knees(seed, func(_ int, chance float64) bool { return chance < rate })), 1)
		}
		if alarms > 4 {
			t.Errorf("with a failure rate of %.2f, %d of 50 runs of 1,000 requests show a knee", rate, alarms)
		}
	}
}

func TestAKneeIsFoundAmongBackgroundFailures(t *testing.T) {
	for knee := 2; knee < 16; knee++ {
		found := knees(uint64(knee), func(concurrency int, chance float64) bool { return concurrency > knee || chance < 0.1 })
		if len(found) == 0 || found[len(found)-1] != float64(knee) {
			t.Errorf("the knee is %d, found %v", knee, found)
		}
	}
}
