package schedule

import "github.com/surehook/surehook"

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
type hold struct {
	*env
	state holdState
	pass  passState
}

func (h *hold) active() bool { return h.state != holdOff }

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
		h.expireFrom(surehook.Place{})
	}
}

func (h *hold) expireFrom(at surehook.Place) {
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
		h.expireFrom(surehook.Place{})
	case e.Failed, e.Next != surehook.Place{}:
		h.expireFrom(e.Next)
	default:
		h.state = holdOff
		return true
	}
	return false
}
