package limiter

import "math"

const (
	minHold         = 48          // successes before the first probe
	maxHold         = 512         // before a later one
	ceilingLifetime = 4 * maxHold // successes without a cut, after which a ceiling is removed
)

// ceiling is a load above which a receiver failed. After a number of successes it is
// probed: it rises, slowly at first. Each failed probe triples that number and makes
// the next probe more cautious. The zero value is no ceiling.
type ceiling struct {
	knee      float64
	previous  float64 // the knee before it was lowered
	excess    float64 // over the knee
	step      float64 // the first rise
	hold      int     // successes before the ceiling rises
	successes int     // since it was lowered
}

func (c *ceiling) set() bool { return c.knee > 0 }

func (c *ceiling) holding() bool { return c.set() && c.excess < c.step }

func (c *ceiling) probing() bool { return c.set() && !c.holding() }

func (c *ceiling) limit() float64 {
	if !c.set() {
		return math.Inf(1)
	}
	return c.knee + c.excess
}

func (c *ceiling) lower(knee, minStep float64) {
	hold := max(c.hold, minHold)
	if c.successes > c.hold && c.hold > 0 {
		hold = min(3*hold, maxHold)
	}
	*c = ceiling{knee: knee, step: max(knee*4/float64(hold), minStep), hold: hold, previous: c.knee}
}

// succeeded raises the ceiling after its hold, if the load is using it. The excess doubles about every round
// trip for a concurrency, and every second for a rate.
func (c *ceiling) succeeded(load float64) {
	if c.successes == minHold && c.knee < 0.8*c.previous {
		c.hold = minHold // a new knee has not been confirmed yet
	}
	c.successes++
	if !c.set() || c.successes <= c.hold {
		return
	}
	if 2*load >= c.limit() {
		c.excess += (c.excess + c.step) / max(c.limit(), float64(c.hold)/8)
	}
	if c.successes > ceilingLifetime {
		c.knee = 0
	}
}
