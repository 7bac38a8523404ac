package limiter

import "math"

const (
	// minHold is the number of successes before the first probe. It is low because the
	// first knee comes from little evidence.
	minHold = 48
	// maxHold is the most successes before a later probe, so that added capacity is still found.
	maxHold = 512
	// holdGrowth multiplies the hold after each failed probe, because probes cost rejections.
	holdGrowth = 3
	// ceilingLifetime is the number of successes without a cut after which a ceiling is
	// removed. It is several holds, so that a probe has had time to fail.
	ceilingLifetime = 4 * maxHold

	// probeStepScale, in successes, sets a probe's first rise to knee*probeStepScale/hold:
	// 8% of a new knee, and under 1% of a knee that probes have confirmed.
	probeStepScale = 4
	// probeDoublings is how often a probe's excess may double during as many successes as
	// its hold. A low ceiling would otherwise be overshot before a failure is significant.
	probeDoublings = 8
	// minProbeUse is the share of a ceiling that the load must reach to raise it. Successes
	// far below a ceiling say nothing about it.
	minProbeUse = 0.5
	// newKneeShare is the share of the previous knee below which a knee counts as new.
	// It may be too low, so it does not inherit a long hold.
	newKneeShare = 0.8
)

// ceiling is a load above which a receiver failed. After a number of successes it is
// probed: it rises, slowly at first. Each failed probe multiplies that number and makes
// the next probe more cautious. The zero value is no ceiling.
type ceiling struct {
	knee      float64 // the highest load that is believed to be safe
	previous  float64 // the knee before it was lowered
	excess    float64 // the load that a probe has added to the knee
	step      float64 // the excess from which the ceiling counts as probing
	hold      int     // successes before the ceiling rises
	successes int     // successes since the ceiling was lowered
}

func (c *ceiling) set() bool { return c.knee > 0 }

// holding reports whether the ceiling is still at its knee, so that failures question the knee itself.
func (c *ceiling) holding() bool { return c.set() && c.excess < c.step }

func (c *ceiling) probing() bool { return c.set() && !c.holding() }

// limit returns the permitted load, which is infinite without a ceiling.
func (c *ceiling) limit() float64 {
	if !c.set() {
		return math.Inf(1)
	}
	return c.knee + c.excess
}

// lower sets a new knee and starts its hold. If the last hold had ended, a probe has
// failed, and the new hold is longer. minStep is the smallest change of this kind of load.
func (c *ceiling) lower(knee, minStep float64) {
	hold := max(c.hold, minHold)
	if c.successes > c.hold && c.hold > 0 {
		hold = min(holdGrowth*hold, maxHold)
	}
	*c = ceiling{knee: knee, step: max(knee*probeStepScale/float64(hold), minStep), hold: hold, previous: c.knee}
}

// succeeded raises the ceiling after its hold, if the load is using it. The excess doubles about every round
// trip for a concurrency, and every second for a rate.
func (c *ceiling) succeeded(load float64) {
	if c.successes == minHold && c.knee < newKneeShare*c.previous {
		c.hold = minHold
	}
	c.successes++
	if !c.set() || c.successes <= c.hold {
		return
	}
	if load >= minProbeUse*c.limit() {
		c.excess += (c.excess + c.step) / max(c.limit(), float64(c.hold)/probeDoublings)
	}
	if c.successes > ceilingLifetime {
		c.knee = 0
	}
}
