package dispatch

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
)

const (
	slowRequest   = 2 * time.Second        // an endpoint whose last request took longer is slow
	responsiveFor = 250 * time.Millisecond // plus its latency, after an endpoint's last response
)

type grant = fairshare.Grant[*lane]

// account is a lane's standing with the fair scheduler. The lane's lock guards it.
type account struct {
	flow  *fairshare.Flow[*lane]
	spare *grant // acquired and not yet used for an attempt

	ramp            ramp
	slow            bool
	responsiveUntil time.Time
}

func (a *account) responded(now time.Time, took time.Duration, timedOut bool) {
	a.slow, a.responsiveUntil = timedOut || took > slowRequest, now.Add(took+responsiveFor)
	if timedOut {
		a.ramp.timedOut()
	}
}

func (a *account) responsive(now time.Time) bool { return !a.slow && now.Before(a.responsiveUntil) }

// fairnessGroup names the party whose share an endpoint uses.
func fairnessGroup(e *surehook.Endpoint) string {
	switch {
	case e.Tenant != "":
		return "tenant " + e.Tenant
	case e.Partner != "":
		return "partner " + e.Partner
	}
	return "endpoint " + e.ID
}

// acquire makes sure that the lane has a spare grant for a request of this size.
// If it returns false, the lane is kicked again later. Callers hold mu.
func (l *lane) acquire(now time.Time, size int) bool {
	a := &l.account
	if !a.ramp.admit(now, l.d.rampBudget, l.running(), a.responsive(now)) {
		l.wake(a.ramp.reserved)
		return false
	}
	if a.spare == nil || !a.spare.Covers(size) {
		l.returnSpare()
		a.spare = l.d.scheduler.Acquire(a.flow, fairshare.Need{Bytes: size, Responsive: a.responsive(now), Slow: a.slow})
	}
	return a.spare != nil
}

// returnSpare gives back an unused grant. Callers hold mu.
func (l *lane) returnSpare() {
	if g := l.account.spare; g != nil {
		l.account.spare = nil
		for _, next := range l.d.scheduler.Release(g, 0) {
			l.d.run(func() { next.Owner().granted(next) }) // never lock one lane under another
		}
	}
}

// granted passes the lane a grant that it was waiting for.
func (l *lane) granted(g *grant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.returnSpare()
	l.account.spare = g
	l.kick()
}
