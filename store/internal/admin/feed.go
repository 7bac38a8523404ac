package admin

import (
	"context"

	"github.com/surehook/surehook"
)

// feed implements storage.ConfigFeed.
type feed struct{ db DB }

func (f feed) ConfigVersion(ctx context.Context) (int64, error) {
	return readScalar[int64](ctx, f.db, "counter", configVersionSQL)
}

func (f feed) VisitEndpoints(ctx context.Context, visit func([]*surehook.Endpoint)) error {
	return f.pager(visit).byKey(ctx, `e.deleted = false`)
}

func (f feed) VisitChanges(ctx context.Context, since int64, visit func([]*surehook.Endpoint)) (int64, error) {
	pager := f.pager(visit)
	version, err := pager.changedSince(ctx, since)
	if err != nil || version <= since {
		return version, err
	}
	// An endpoint also changes with its custom profile, although its row does not.
	changed, err := profileRows.listOnce(ctx, f.db, `WHERE changed > $1 AND changed <= $2`, since, version)
	if err != nil {
		return 0, err
	}
	for _, p := range changed {
		if err := pager.byKey(ctx, `e.profile = $3 AND e.deleted = false`, p.Name); err != nil {
			return 0, err
		}
	}
	return version, nil
}

func (f feed) pager(visit func([]*surehook.Endpoint)) endpointPager {
	return endpointPager{db: f.db, rows: endpoints, visit: func(page []*surehook.Endpoint) error {
		visit(page)
		return nil
	}}
}

// tenantSettings reads only the columns that the feed needs.
var tenantSettings = source[surehook.Tenant]{from: `tenants`, damaged: tenantDamaged, checks: tenantChecks, columns: func(t *surehook.Tenant) columns {
	return columns{{"key", &t.Key}, {"id", &t.ID}, {"partner", &t.Partner}, {"events_days", &t.EventsDays}}
}}

func (f feed) VisitPartners(ctx context.Context, visit func(tenant, partner string)) error {
	last := &surehook.Tenant{}
	for {
		page, err := tenantSettings.list(ctx, f.db, `WHERE partner <> '' AND (partner, key) > ($1, $2) ORDER BY partner, key LIMIT $3`, last.Partner, last.Key, FeedPage)
		if err != nil {
			return err
		}
		for _, t := range page {
			visit(t.ID, t.Partner)
		}
		if len(page) < FeedPage {
			return nil
		}
		last = page[len(page)-1]
	}
}

func (f feed) VisitRetentions(ctx context.Context, visit func(tenant string, days int) error) error {
	after := ""
	for {
		page, err := tenantSettings.list(ctx, f.db, `WHERE events_days > 0 AND id > $1 ORDER BY id LIMIT $2`, after, FeedPage)
		if err != nil {
			return err
		}
		for _, t := range page {
			if err := visit(t.ID, t.EventsDays); err != nil {
				return err
			}
		}
		if len(page) < FeedPage {
			return nil
		}
		after = page[len(page)-1].ID
	}
}
