package endpoints

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/paging"
)

// listPage lists endpoints.
type listPage struct {
	paging.List[display.EndpointRow]
	Query   url.Values
	More    string
	Tenants []display.TenantSuggestion
}

func list(v *session.Visit) error {
	shown := forms.Only(v.R.URL.Query(), "search", "state", "tenant_id", "partner_id", "scope")
	l, err := display.ListEndpointRows(v, endpoints.ListWebhooksRequest{Listing: v.Listing(tables.Rows), Search: shown.Get("search"), State: forms.Choice(shown.Get("state")),
		TenantID: shown.Get("tenant_id"), PartnerID: shown.Get("partner_id"), Scope: forms.Choice(shown.Get("scope")), Proven: true})
	if err != nil {
		return err
	}
	if state := shown.Get("state"); state == "failing" || state == "degraded" {
		slices.SortStableFunc(l.Items, func(a, b display.EndpointRow) int { return cmp.Compare(b.Pending.Min(), a.Pending.Min()) })
	}
	p := listPage{List: l, Query: shown, More: tables.More(shown, l.Next)}
	if len(l.Items) == 0 {
		p.Tenants = display.SuggestTenants(v, shown)
	}
	return v.Show("endpoints.html", p)
}

// TenantIDs lists the tenants that the page names.
func (p listPage) TenantIDs() []string {
	return display.RowTenants(p.Items)
}

// CreateLink opens the endpoint form for the tenant or partner whose endpoints are listed.
func (p listPage) CreateLink() string {
	owner := forms.Only(p.Query, "tenant_id", "partner_id")
	if owner.Has("tenant_id") {
		owner.Del("partner_id")
	}
	return strings.TrimSuffix("/endpoints/new?"+owner.Encode(), "?")
}
