package storage

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
)

// maxSharing limits the result of OtherTenants.
const maxSharing = 20

// OtherTenants returns up to 20 other tenants that have an event with the same ID, sorted.
// It returns none for a custom store.
func (c *Capabilities) OtherTenants(ctx context.Context, ev *surehook.Event) ([]string, error) {
	if c.EventTenants == nil {
		return nil, nil
	}
	tenants, err := c.EventTenants(ctx, ev.ID, maxSharing+1)
	if err != nil {
		return nil, err
	}
	tenants = slices.DeleteFunc(tenants, func(tenant string) bool { return tenant == ev.Tenant })
	slices.Sort(tenants)
	tenants = slices.Compact(tenants)
	return tenants[:min(len(tenants), maxSharing)], nil
}
