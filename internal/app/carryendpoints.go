package app

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// copyEndpoints copies the endpoints that were created after the backup, oldest first.
func (c *carryOver) copyEndpoints(ctx context.Context) error {
	endpoints, err := c.newEndpoints(ctx)
	if err != nil {
		return err
	}
	for _, ep := range slices.Backward(endpoints) {
		if !c.req.DryRun {
			if err := c.copyEndpoint(ctx, ep); err != nil {
				return fmt.Errorf("copying %s: %w", ep.ID, err)
			}
		}
		c.out.Endpoints = append(c.out.Endpoints, ep.ID)
	}
	return nil
}

// newEndpoints lists the source's endpoints that the target has never had, newest first.
func (c *carryOver) newEndpoints(ctx context.Context) (found []*surehook.Endpoint, err error) {
	existing, _, err := storage.ChangedEndpoints(ctx, c.copier.target, 0) // with the deleted ones
	if err != nil {
		return nil, err
	}
	known := map[string]bool{}
	for _, ep := range existing {
		known[ep.ID] = true
	}
	for page := (surehook.Page{Limit: rotatePage}); ; {
		list, err := c.copier.source.ListEndpoints(ctx, surehook.EndpointFilter{}, page)
		if err != nil {
			return nil, err
		}
		for _, ep := range list {
			if !known[ep.ID] && !transient(ep) {
				found = append(found, ep)
			}
		}
		if len(list) < page.Limit {
			return found, nil
		}
		page.Cursor = list[len(list)-1].Key
	}
}

// copyEndpoint copies an endpoint, and its profile, partner and tenant if the target lacks them.
func (c *carryOver) copyEndpoint(ctx context.Context, ep *surehook.Endpoint) error {
	copier := &c.copier
	copier.tenant = ep.Tenant
	if err := c.copyProfile(ctx, ep); err != nil {
		return err
	}
	copied, err := copier.prepare(ctx, ep)
	if err != nil || copied == nil {
		return err
	}
	tenant, err := lacking(ctx, ep.Tenant, copier.source.Tenant, copier.target.Tenant)
	if err != nil {
		return err
	}
	if err := c.carrier.ReleaseUIDs(ctx, ep, tenant); err != nil {
		return err
	}
	partner, err := lacking(ctx, cmp.Or(ep.Partner, cmp.Or(tenant, &surehook.Tenant{}).Partner), copier.source.Partner, copier.target.Partner)
	if partner != nil {
		err = copier.target.PutPartner(ctx, partner, false, copier.audit("partner.put", partner.ID))
	}
	if err != nil {
		return err
	}
	if tenant != nil {
		if err := copier.createEntry(ctx, tenant); err != nil {
			return err
		}
	}
	return copier.target.CreateEndpoint(ctx, copied, 0, copier.audit("webhook.create", ep.ID))
}

func (c *carryOver) copyProfile(ctx context.Context, ep *surehook.Endpoint) error {
	if ep.ProfileDefinition == nil {
		return nil
	}
	target := c.copier.target
	profile, err := lacking(ctx, ep.Profile, c.copier.source.Profile, target.Profile)
	if profile != nil {
		_, err = target.PutProfile(ctx, ep.Profile, &profile.Definition, nil, &surehook.AuditEntry{Actor: carryActor, Action: "profile.put", Target: ep.Profile})
	}
	return err
}

// lacking returns the source's object with an ID, or nil unless only the source has it.
func lacking[T any](ctx context.Context, id string, source, target func(context.Context, string) (*T, error)) (*T, error) {
	if id == "" {
		return nil, nil
	}
	if _, err := target(ctx, id); surehook.CodeOf(err) != surehook.NotFound {
		return nil, err
	}
	found, err := source(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	}
	return found, err
}

// deleteOffboarded deletes the endpoints that have ended with their tenant's access.
func (c *carryOver) deleteOffboarded(ctx context.Context) error {
	changes, err := c.carrier.Changes(ctx)
	if err != nil {
		return err
	}
	ended := map[string]time.Time{}
	for _, a := range changes {
		if a.Action == "tenant.offboard" || a.Action == "tenant.delete" {
			ended[a.Tenant] = a.At
		}
	}
	endpoints, _, err := storage.ChangedEndpoints(ctx, c.copier.target, 0)
	if err != nil {
		return err
	}
	for _, ep := range endpoints {
		if ep.Deleted || !ep.CreatedAt.Before(ended[ep.Tenant]) {
			continue
		}
		c.out.OffboardedEndpoints++
		if c.req.DryRun {
			continue
		}
		if err := c.copier.target.DeleteEndpoint(ctx, ep.ID, &surehook.AuditEntry{Actor: carryActor, Action: "webhook.delete", Target: ep.ID, Tenant: ep.Tenant}); err != nil {
			return err
		}
	}
	return nil
}
