package storage

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
)

// maxSharing limits the result of OtherTenants.
const maxSharing = 20

type eventTenantLister interface {
	EventTenants(ctx context.Context, id string, limit int) ([]string, error)
}

// OtherTenants returns up to 20 other tenants that have an event with the same ID, sorted.
// It returns none for a custom store.
func OtherTenants(ctx context.Context, store surehook.History, ev *surehook.Event) ([]string, error) {
	lister, ok := store.(eventTenantLister)
	if !ok {
		return nil, nil
	}
	tenants, err := lister.EventTenants(ctx, ev.ID, maxSharing+1)
	if err != nil {
		return nil, err
	}
	tenants = slices.DeleteFunc(tenants, func(tenant string) bool { return tenant == ev.Tenant })
	slices.Sort(tenants)
	tenants = slices.Compact(tenants)
	return tenants[:min(len(tenants), maxSharing)], nil
}
