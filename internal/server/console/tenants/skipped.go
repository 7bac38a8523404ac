package tenants

import (
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// skippedPage lists those endpoints on a tenant's page that missed events while they were disabled.
type skippedPage struct {
	Tenant string
	Items  []skippingEndpoint
}

type skippingEndpoint struct {
	Endpoint *display.Endpoint
	Skipped  count.Count
}

// showSkipped searches events, so the tenant's page loads this page's list after its own content.
func showSkipped(v *session.Visit, tenant string) error {
	found, err := display.ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: tenantRows}, TenantID: tenant})
	if err != nil {
		return err
	}
	p := skippedPage{Tenant: tenant}
	for _, e := range found.Items {
		undelivered, err := session.Call(v, v.Service.History.CountUndelivered, history.CountUndeliveredRequest{ByWebhook: e.Ref()})
		if err != nil {
			return err
		}
		if undelivered.Skipped.Any() {
			p.Items = append(p.Items, skippingEndpoint{&e, undelivered.Skipped})
		}
	}
	return v.Show("skipped-events.html", p)
}
