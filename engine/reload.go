package engine

import (
	"context"
	"sync/atomic"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/budget"
)

// reloader serializes the reads of the configuration, and lets waiting callers share one.
type reloader struct {
	turn    chan struct{} // a lock that guards the fields after started
	started atomic.Int64  // the number of reloads that have begun
	// generation is the store's surehook.Lease.Generation when the index was read. It changes
	// after the index, so a caller that reads it first cannot take an older index for current.
	generation atomic.Int64

	succeeded int64  // the number of the last reload that succeeded
	loaded    bool   // the whole configuration has been read
	base      *int64 // the version before the first attempt to read it

	changedTenants []string // tenants whose quotas have to be read again
}

func newReloader(generation int64) *reloader {
	r := &reloader{turn: make(chan struct{}, 1)}
	r.generation.Store(generation)
	return r
}

func (r *reloader) lock()   { r.turn <- struct{}{} }
func (r *reloader) unlock() { <-r.turn }

// loadAgain makes the next reload read the whole configuration.
func (r *reloader) loadAgain() {
	r.lock()
	defer r.unlock()
	r.loaded = false
}

// reload applies every change that was committed before the call to the index and the
// lanes. The store limits each of its reads, so ctx needs no deadline.
func (e *Engine) reload(ctx context.Context) error {
	ctx = budget.Exempt(ctx) // publishers wait for this reload
	r := e.refresh
	before := r.started.Load()
	select {
	case r.turn <- struct{}{}:
		defer r.unlock()
	case <-ctx.Done():
		return surehook.Errorf(surehook.Unavailable, "the configuration is still being loaded; try again").WithCause(ctx.Err())
	}
	if r.succeeded > before && r.loaded {
		return nil // a reload that began after this call has done the work
	}
	number := r.started.Add(1)
	if e.store.Lease().Generation != r.generation.Load() {
		if err := e.resync(ctx); err != nil {
			return err
		}
	}
	if !r.loaded {
		if err := e.loadAll(ctx); err != nil {
			return err
		}
		r.loaded = true
	}
	if err := e.loadChanges(ctx); err != nil {
		return err
	}
	r.succeeded = number
	return nil
}

// loadAll reads the endpoints that are not deleted, and the tenants' partners. The
// changes since the base version correct whatever this or a failed attempt has read.
func (e *Engine) loadAll(ctx context.Context) error {
	r := e.refresh
	if r.base == nil {
		version, err := e.caps.Config.Version(ctx)
		if err != nil {
			return err
		}
		r.base = &version
	}
	if err := e.caps.Config.Partners(ctx, e.index.SetPartner); err != nil {
		return err
	}
	if err := e.caps.Config.Endpoints(ctx, e.applyEndpoints); err != nil {
		return err
	}
	if err := e.meter.LoadQuotas(ctx, nil); err != nil {
		return err
	}
	return e.advance(ctx, *r.base)
}

// loadChanges reads the changes after the index's version.
func (e *Engine) loadChanges(ctx context.Context) error {
	since := e.index.Version()
	version, err := e.caps.Config.Changes(ctx, since, e.applyEndpoints)
	if err != nil {
		return err
	}
	if version == since {
		return e.reloadQuotas(ctx)
	}
	if version < since {
		return e.resync(ctx)
	}
	partners, err := e.store.Partners(ctx, since)
	if err != nil {
		return err
	}
	for tenant, partner := range partners {
		e.index.SetPartner(tenant, partner)
		e.refresh.changedTenants = append(e.refresh.changedTenants, tenant)
	}
	if err := e.reloadQuotas(ctx); err != nil {
		return err
	}
	return e.advance(ctx, version)
}

// applyEndpoints leaves the index's version alone, because more pages may follow.
func (e *Engine) applyEndpoints(page []*surehook.Endpoint) {
	for _, ep := range page {
		e.disp.Update(ep) // before the index, so that the dispatcher knows every matched endpoint
		if ep.Deleted {
			e.expressions.Forget(ep.Key)
		}
	}
	e.index.Apply(page, e.index.Version())
}

// advance applies the suspensions, and then declares the index complete up to a version.
func (e *Engine) advance(ctx context.Context, version int64) error {
	regate, err := e.followSuspensions(ctx)
	if err != nil {
		return err
	}
	if regate {
		e.disp.Regate()
		e.signals.NotifyAll()
	}
	e.index.Apply(nil, version)
	return nil
}
