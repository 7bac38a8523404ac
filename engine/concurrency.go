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

// limits returns the stored limits with the patch applied.
func (p *Patch) limits(stored surehook.Limits) surehook.Limits {
	l := stored
	if p.Limits != nil {
		l = keepLegacyCap(stored, *p.Limits)
		l.Paused = stored.Paused
	}
	set(&l.Paused, p.Paused)
	if p.Concurrency != nil {
		l.Concurrency, l.LegacyConcurrency = *p.Concurrency, false
	}
	return l
}

// keepLegacyCap carries a legacy cap over to the limits that replace stored, unless
// they choose a cap. Programs written before adaptive concurrency omit the cap and
// expect 8.
func keepLegacyCap(stored, next surehook.Limits) surehook.Limits {
	copied := next.LegacyConcurrency && next.Concurrency == stored.Concurrency
	next.LegacyConcurrency = stored.LegacyConcurrency && (next.Concurrency == 0 || copied)
	if next.LegacyConcurrency {
		next.Concurrency = stored.Concurrency
	}
	return next
}
