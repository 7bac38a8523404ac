package storage

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
)

// maxSharing limits the result of OtherTenants.
const maxSharing = 20

// OtherTenants returns up to 20 other tenants that have an event with the same ID, sorted.
func OtherTenants(ctx context.Context, store History, ev *surehook.Event) ([]string, error) {
	tenants, err := store.EventTenants(ctx, ev.ID, maxSharing+1)
	if err != nil {
		return nil, err
	}
	tenants = slices.DeleteFunc(tenants, func(tenant string) bool { return tenant == ev.Tenant })
	slices.Sort(tenants)
	tenants = slices.Compact(tenants)
	return tenants[:min(len(tenants), maxSharing)], nil
}
