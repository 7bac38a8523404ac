package background

import "github.com/surehook/surehook/internal/core/system/clock"

// Status is the state of an engine's background work, for problems and metrics.
type Status struct {
	Runner *Runner
	Clock  *clock.Guard
	// Expired returns the number of deliveries that this process has ended because of their age.
	Expired func() int64
}

// Holder lets the engine pass its Status to other packages of this module without an
// exported method. The engine embeds a Holder, and they call Of.
type Holder struct{ status Status }

// Hold returns a Holder of s.
func Hold(s Status) Holder { return Holder{s} }

func (h *Holder) backgroundStatus() Status { return h.status }

// Of returns an engine's status.
func Of(engine interface{ backgroundStatus() Status }) Status { return engine.backgroundStatus() }
