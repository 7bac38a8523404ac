package engine

import "github.com/surehook/surehook"

// EffectiveLimits is like Effective, but also applies Options.DefaultConcurrency.
// For an adaptive endpoint, Concurrency is a nominal 8; LaneStats has the current limit.
func (e *Engine) EffectiveLimits(ep *surehook.Endpoint) surehook.Limits {
	l := Effective(ep)
	if ep.Limits.Concurrency == 0 && e.opt.DefaultConcurrency > 0 {
		l.Concurrency = e.opt.DefaultConcurrency
	}
	return l
}

// Adaptive reports whether the endpoint's concurrency limit follows the capacity of
// its receiver instead of a fixed cap.
func (e *Engine) Adaptive(ep *surehook.Endpoint) bool {
	return !ep.Pulled() && ep.Limits.Concurrency == 0 && e.opt.DefaultConcurrency == 0
}
