package configcache

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// ReloadAll is Reload, but reads the whole configuration again.
func (c *Cache) ReloadAll(ctx context.Context) error {
	c.turn <- struct{}{}
	c.loaded = false
	<-c.turn
	return c.Reload(ctx)
}

// Reload applies every change that was committed before the call. Concurrent callers share
// a read. The store limits each of its reads, so ctx needs no deadline.
func (c *Cache) Reload(ctx context.Context) error {
	ctx = budget.Exempt(ctx) // publishers wait for this reload
	before := c.started.Load()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return surehook.Errorf(surehook.Unavailable, "the configuration is still being loaded; try again").WithCause(ctx.Err())
	}
	if c.succeeded > before && c.loaded {
		return nil // a reload that began after this call has done the work
	}
	number := c.started.Add(1)
	if c.Store.Lease().Generation != c.generation.Load() {
		if err := c.resync(ctx); err != nil {
			return err
		}
	}
	if !c.loaded {
		if err := c.loadAll(ctx); err != nil {
			return err
		}
		c.loaded = true
	}
	if err := c.loadChanges(ctx); err != nil {
		return err
	}
	c.succeeded = number
	return nil
}

// loadAll reads the endpoints that are not deleted, and the tenants' partners. The
// changes since the base version correct whatever this or a failed attempt has read.
func (c *Cache) loadAll(ctx context.Context) error {
	if c.base == nil {
		version, err := c.Store.ConfigVersion(ctx)
		if err != nil {
			return err
		}
		c.base = &version
	}
	if err := c.Store.VisitPartners(ctx, c.Index.SetPartner); err != nil {
		return err
	}
	if err := c.Store.VisitEndpoints(ctx, c.applyEndpoints); err != nil {
		return err
	}
	if err := c.LoadQuotas(ctx, nil); err != nil {
		return err
	}
	return c.advance(ctx, *c.base)
}

// loadChanges reads the changes after the index's version.
func (c *Cache) loadChanges(ctx context.Context) error {
	since := c.Index.Version()
	version, err := c.Store.VisitChanges(ctx, since, c.applyEndpoints)
	if err != nil {
		return err
	}
	if version == since {
		return c.reloadQuotas(ctx)
	}
	if version < since {
		return c.resync(ctx)
	}
	partners, err := c.Store.PartnerChanges(ctx, since)
	if err != nil {
		return err
	}
	for tenant, partner := range partners {
		c.Index.SetPartner(tenant, partner)
		c.changedTenants = append(c.changedTenants, tenant)
	}
	if err := c.reloadQuotas(ctx); err != nil {
		return err
	}
	return c.advance(ctx, version)
}

// applyEndpoints leaves the index's version alone, because more pages may follow.
func (c *Cache) applyEndpoints(page []*surehook.Endpoint) {
	for _, ep := range page {
		c.lanes.Update(ep) // before the index, so that the dispatcher knows every matched endpoint
		if ep.Deleted {
			c.Forget(ep.Key)
		}
	}
	c.Index.Apply(page, c.Index.Version())
	if i := slices.IndexFunc(page, func(ep *surehook.Endpoint) bool { return !ep.Deleted && profiles.Missing(ep) }); i >= 0 {
		c.Log.Error("a custom profile is missing; deliveries to its endpoints are held until you create it again", "profile", page[i].Profile, "webhook_id", page[i].ID)
	}
}

// advance applies the suspensions, and then declares the index complete up to a version.
func (c *Cache) advance(ctx context.Context, version int64) error {
	regate, err := c.Suspensions.reload(ctx)
	if err != nil {
		return err
	}
	if regate {
		c.lanes.Regate()
		c.Released()
	}
	c.Index.Apply(nil, version)
	return nil
}

// reloadQuotas reads the quotas of the tenants that have changed.
func (c *Cache) reloadQuotas(ctx context.Context) error {
	if len(c.changedTenants) == 0 {
		return nil
	}
	if err := c.LoadQuotas(ctx, c.changedTenants); err != nil {
		return err
	}
	c.changedTenants = nil
	return nil
}

// resync replaces the whole configuration after the store may have gone back in time.
// Versions then repeat with other contents, so the changes since a version mean nothing.
func (c *Cache) resync(ctx context.Context) error {
	generation := c.Store.Lease().Generation
	next, err := c.readIndex(ctx)
	if err != nil {
		return err
	}
	if _, err := c.Suspensions.reload(ctx); err != nil {
		return err
	}
	if err := c.LoadQuotas(ctx, nil); err != nil {
		return err
	}
	version := next.Version()
	endpoints := next.Endpoints()
	lost := 0
	for key := range c.Index.Endpoints() {
		if endpoints[key] == nil {
			c.Forget(key)
			lost++
		}
	}
	if version < c.Index.Version() {
		c.Log.Error("the store has lost committed changes; repeat recent changes, and publish recent events again",
			"config_version", version, "previous_config_version", c.Index.Version(), "endpoints_gone", lost)
	}
	c.Index.Replace(next) // first, because the lanes ask it for their partners
	c.lanes.Replace(endpoints, generation)
	c.Names.Reset()
	c.base = &version
	c.generation.Store(generation)
	c.Released()
	return nil
}

// readIndex reads the configuration into a new index.
func (c *Cache) readIndex(ctx context.Context) (*fanout.Index, error) {
	index := fanout.New()
	apply := func(page []*surehook.Endpoint) { index.Apply(page, 0) }
	base, err := c.Store.ConfigVersion(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.Store.VisitPartners(ctx, index.SetPartner); err != nil {
		return nil, err
	}
	if err := c.Store.VisitEndpoints(ctx, apply); err != nil {
		return nil, err
	}
	version, err := c.Store.VisitChanges(ctx, base, apply)
	if err != nil {
		return nil, err
	}
	partners, err := c.Store.PartnerChanges(ctx, base)
	if err != nil {
		return nil, err
	}
	for tenant, partner := range partners {
		index.SetPartner(tenant, partner)
	}
	index.Apply(nil, version)
	return index, nil
}
