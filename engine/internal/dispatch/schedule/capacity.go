package schedule

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
)

const (
	slowRequest   = 2 * time.Second        // an endpoint whose last request took longer is slow
	responsiveFor = 250 * time.Millisecond // plus its latency, after an endpoint's last response
)

// FairnessGroup names the party whose share of the node an endpoint uses.
func FairnessGroup(e *surehook.Endpoint) string {
	switch {
	case e.Tenant != "":
		return "tenant " + e.Tenant
	case e.Partner != "":
		return "partner " + e.Partner
	}
	return "endpoint " + e.ID
}

// account is a lane's use of the node's capacity.
type account struct {
	*env
	spare   Grant      // acquired and not yet used for a request
	refusal WaitReason // why acquire failed, until the lane tries again
	ramp    ramp

	slow            bool // the last request
	responsiveUntil time.Time
}

func (a *account) responded(took time.Duration, timedOut bool) {
	a.slow = timedOut || took > slowRequest
	a.responsiveUntil = a.now.Add(took + responsiveFor)
	if timedOut {
		a.ramp.timedOut()
	}
}

func (a *account) responsive() bool { return !a.slow && a.now.Before(a.responsiveUntil) }

// startsBurst reports whether a request is within the endpoint's own initial concurrency, which
// needs its connections at once. A slow request shows that the receiver is not as its owner expected.
func (a *account) startsBurst(inFlight int) bool {
	return !a.slow && inFlight < a.policy.Limits.InitialConcurrency
}

// acquire makes sure that there is a spare grant for a request of this size. If it
// returns false, the timer or a Granted event follows.
func (a *account) acquire(size, inFlight int) bool {
	a.refusal = ""
	if !a.ramp.admit(a.now, a.node, inFlight, a.responsive() || a.startsBurst(inFlight)) {
		a.refusal = WaitCapacity
		a.wake(a.ramp.reserved)
		return false
	}
	if a.spare != nil && a.spare.Covers(size) {
		return true
	}
	a.returnSpare()
	a.spare, a.refusal = a.node.Acquire(fairshare.Need{Bytes: size, Responsive: a.responsive(), Slow: a.slow})
	return a.spare != nil
}

// use returns the spare grant, which then belongs to the caller.
func (a *account) use() Grant {
	g := a.spare
	a.spare = nil
	return g
}

func (a *account) returnSpare() {
	if a.spare != nil {
		a.node.Return(a.use())
	}
}
