package storage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
)

// ConfigFeed reads a store's configuration in pages, so that no single read grows with
// the number of endpoints or tenants. Each page is a snapshot of its own, so a reader
// takes the version first, and follows a full read with the changes since then.
type ConfigFeed interface {
	// ConfigVersion returns the version that a full read may start from.
	ConfigVersion(ctx context.Context) (int64, error)
	// VisitEndpoints visits the endpoints as of that version or later, without the deleted ones.
	VisitEndpoints(ctx context.Context, visit func([]*surehook.Endpoint)) error
	// VisitChanges visits the endpoints that changed after a version, including deleted ones.
	// It returns the version up to which the changes are complete.
	VisitChanges(ctx context.Context, since int64, visit func([]*surehook.Endpoint)) (int64, error)
	// VisitPartners visits the tenants that have a partner.
	VisitPartners(ctx context.Context, visit func(tenant, partner string)) error
	// PartnerChanges returns the partner, or "", of each tenant whose partner changed after a version.
	// SQLite returns nothing, because its only process has made the change.
	PartnerChanges(ctx context.Context, since int64) (map[string]string, error)
	// VisitRetentions visits the tenants that have their own retention, until visit fails.
	VisitRetentions(ctx context.Context, visit func(tenant string, days int) error) error
}

// ChangedEndpoints collects the result of VisitChanges in memory, in the order of the endpoints' keys.
// Version 0 selects all endpoints, including deleted ones.
func ChangedEndpoints(ctx context.Context, feed ConfigFeed, since int64) (changed []*surehook.Endpoint, version int64, err error) {
	latest := make(map[int64]*surehook.Endpoint)
	version, err = feed.VisitChanges(ctx, since, func(page []*surehook.Endpoint) {
		for _, e := range page {
			latest[e.Key] = e
		}
	})
	if err != nil {
		return nil, 0, err
	}
	return slices.SortedFunc(maps.Values(latest), func(a, b *surehook.Endpoint) int { return cmp.Compare(a.Key, b.Key) }), version, nil
}
