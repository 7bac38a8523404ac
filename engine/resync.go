package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
)

// resync replaces the whole configuration after the store may have gone back in time.
// Versions then repeat with other contents, so the changes since one say nothing.
// Callers hold refresh.
func (e *Engine) resync(ctx context.Context) error {
	generation := e.store.Lease().Generation
	next, err := e.readIndex(ctx)
	if err != nil {
		return err
	}
	if _, err := e.followSuspensions(ctx); err != nil {
		return err
	}
	if err := e.meter.LoadQuotas(ctx, nil); err != nil {
		return err
	}
	version := next.Version()
	endpoints := next.Endpoints()
	lost := 0
	for key := range e.index.Endpoints() {
		if endpoints[key] == nil {
			e.expressions.Forget(key)
			lost++
		}
	}
	if version < e.index.Version() {
		e.log.Error("the store has lost committed changes; repeat recent changes, and publish recent events again",
			"config_version", version, "previous_config_version", e.index.Version(), "endpoints_gone", lost)
	}
	e.index.Replace(next) // first, because the lanes ask it for their partners
	e.disp.Replace(endpoints, generation)
	e.apps.Store(nil)
	e.refresh.base = &version
	e.refresh.generation.Store(generation)
	e.signals.NotifyAll()
	return nil
}

// readIndex reads the configuration into a new index.
func (e *Engine) readIndex(ctx context.Context) (*fanout.Index, error) {
	index := fanout.New()
	apply := func(page []*surehook.Endpoint) { index.Apply(page, 0) }
	base, err := e.caps.Config.Version(ctx)
	if err != nil {
		return nil, err
	}
	if err := e.caps.Config.Partners(ctx, index.SetPartner); err != nil {
		return nil, err
	}
	if err := e.caps.Config.Endpoints(ctx, apply); err != nil {
		return nil, err
	}
	version, err := e.caps.Config.Changes(ctx, base, apply)
	if err != nil {
		return nil, err
	}
	partners, err := e.store.Partners(ctx, base)
	if err != nil {
		return nil, err
	}
	for tenant, partner := range partners {
		index.SetPartner(tenant, partner)
	}
	index.Apply(nil, version)
	return index, nil
}
