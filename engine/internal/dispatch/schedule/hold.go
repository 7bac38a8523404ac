package schedule

import (
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// FaultRetry is how long a fault of the node holds a lane before it tries again.
const FaultRetry = time.Minute

type holdState int

const (
	holdOff      holdState = iota
	holdOn                 // nothing is sent, and the rows stay in the store unchanged
	holdResuming           // the hold ends after a complete pass that expires old rows
)

type passState int

const (
	noPass       passState = iota
	passCurrent            // a step of the pass is running
	passOutdated           // the running step began before the last hold, so the pass must restart
)

// hold keeps a lane from sending. A row that leaves its replay window meanwhile must
// not be sent afterwards, so a lane resumes only after a pass that began after the hold.
//
// A fault of this node needs no such pass, and expires nothing: other nodes may be sending,
// and the operator's failure must not cost the customer a backlog.
type hold struct {
	*env
	state      holdState
	pass       passState
	faultUntil time.Time
}

func (h *hold) active() bool { return h.state != holdOff || h.faulted(h.now) }

func (h *hold) faulted(now time.Time) bool { return now.Before(h.faultUntil) }

func (h *hold) set(held bool) {
	switch {
	case held:
		h.state = holdOn
	case h.state != holdOn, h.draining():
	case !h.policy.live, h.node.Phase() == Starting:
		h.state = holdOff // the rows of a disabled endpoint end by another rule
	case h.pass != noPass:
		h.state = holdResuming
		h.pass = passOutdated
	default:
		h.state = holdResuming
		h.expireFrom(storage.QueuePosition{})
	}
}

func (h *hold) expireFrom(at storage.QueuePosition) {
	h.pass = passCurrent
	h.actions.Expire = &at
}

// expired continues the pass, and reports whether the hold has ended.
func (h *hold) expired(e Expired) bool {
	pass := h.pass
	h.pass = noPass
	switch {
	case h.state != holdResuming, h.draining():
	case pass == passOutdated:
		h.expireFrom(storage.QueuePosition{})
	case e.Failed, e.Next != storage.QueuePosition{}:
		h.expireFrom(e.Next)
	default:
		h.state = holdOff
		return true
	}
	return false
}
