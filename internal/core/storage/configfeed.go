package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// ConfigFeed reads a store's configuration in pages, so that no single read grows with
// the number of endpoints or tenants. Each page is a snapshot of its own, so a reader
// takes the Version first, and follows a full read with the Changes since then.
type ConfigFeed interface {
	// Version returns the version that a full read may start from.
	Version(ctx context.Context) (int64, error)
	// Endpoints visits the endpoints as of Version or later, without the deleted ones.
	Endpoints(ctx context.Context, visit func([]*surehook.Endpoint)) error
	// Changes visits the endpoints that changed after a version, including deleted ones.
	// It returns the version up to which the changes are complete.
	Changes(ctx context.Context, since int64, visit func([]*surehook.Endpoint)) (int64, error)
	// Partners visits the tenants that have a partner.
	Partners(ctx context.Context, visit func(tenant, partner string)) error
	// Retentions visits the tenants that have their own retention, until visit fails.
	Retentions(ctx context.Context, visit func(tenant string, days int) error) error
}

// publicFeed uses only surehook.Store. All endpoints are changes after version 0.
type publicFeed struct{ store surehook.Store }

func (publicFeed) Version(context.Context) (int64, error) { return 0, nil }

func (publicFeed) Endpoints(context.Context, func([]*surehook.Endpoint)) error { return nil }

func (f publicFeed) Changes(ctx context.Context, since int64, visit func([]*surehook.Endpoint)) (int64, error) {
	changed, version, err := f.store.Changes(ctx, since)
	if err != nil {
		return 0, err
	}
	visit(changed)
	return version, nil
}

func (f publicFeed) Partners(ctx context.Context, visit func(tenant, partner string)) error {
	return f.tenants(ctx, func(t *surehook.Tenant) error {
		if t.Partner != "" {
			visit(t.ID, t.Partner)
		}
		return nil
	})
}

func (f publicFeed) Retentions(ctx context.Context, visit func(tenant string, days int) error) error {
	return f.tenants(ctx, func(t *surehook.Tenant) error {
		if t.EventsDays == 0 {
			return nil
		}
		return visit(t.ID, t.EventsDays)
	})
}

func (f publicFeed) tenants(ctx context.Context, visit func(*surehook.Tenant) error) error {
	page := surehook.Page{Limit: 1000}
	for {
		tenants, err := f.store.ListTenants(ctx, "", page)
		if err != nil {
			return err
		}
		for _, t := range tenants {
			if err := visit(t); err != nil {
				return err
			}
		}
		if len(tenants) < page.Limit {
			return nil
		}
		page.Cursor = tenants[len(tenants)-1].Key
	}
}
