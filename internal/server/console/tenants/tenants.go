package tenants

import (
	"net/http"
	"net/url"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/layout"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/status"
	"github.com/surehook/surehook/internal/service/tenants"
)

// tenantsPage lists registered tenants, and then the unregistered tenants that have endpoints.
type tenantsPage struct {
	tables.Page[tenants.TenantView]
	Unregistered     []string
	MoreUnregistered string
	Health           map[string]status.TenantActivity // by ID
	Troubled         bool                             // the page loads the tenants that are worst off
}

func list(v *session.Visit) error {
	if v.Query("show") == "troubled" {
		return showTroubled(v)
	}
	return showTenants(v, http.StatusOK, forms.State{})
}

func showTenants(v *session.Visit, httpStatus int, form forms.State) error {
	var p tenantsPage
	p.State = form.Editing(nil)
	p.Query = forms.Only(v.R.URL.Query(), "search", "show")
	show := forms.Choice(p.Query.Get("show"))
	if show != "" && show != "registered" && show != "unregistered" {
		return surehook.Invalid("show", "must be registered or unregistered")
	}
	search := p.Query.Get("search")
	if show != "unregistered" {
		found, err := session.Call(v, v.Service.Tenants.ListTenants, tenants.ListTenantsRequest{Listing: v.Listing(tables.Rows), Search: search})
		if err != nil {
			return err
		}
		p.List = found
		p.More = tables.More(tenantFilter(search, "registered"), found.Next)
	}
	if show == "unregistered" || show == "" && v.Platform() {
		found, err := session.Call(v, v.Service.Tenants.ListUnregisteredTenants, tenants.UnregisteredTenantsRequest{Search: search, After: v.Query("after"), Limit: tables.Rows})
		if err != nil {
			return err
		}
		p.Unregistered = found.Items
		if found.Next != "" {
			next := tenantFilter(search, "unregistered")
			next.Set("after", found.Next)
			p.MoreUnregistered = "?" + next.Encode()
		}
	}
	if err := p.loadHealth(v); err != nil {
		return err
	}
	p.Troubled = len(p.Query) == 0 && v.Query("cursor") == "" && len(p.Health) > 0
	return v.ShowAs(httpStatus, "tenants.html", p)
}

func tenantFilter(search, show string) url.Values {
	return forms.Only(url.Values{"search": {search}, "show": {show}}, "search", "show")
}

// offboardTenant offboards the tenant in the path if the form confirms it.
func offboardTenant(v *session.Visit) error {
	if !v.Confirmed() {
		return showPathTenant(v, http.StatusBadRequest, forms.State{Unsure: true})
	}
	ended, err := session.Call(v, v.Service.Tenants.OffboardTenant, v.ByID())
	if err != nil {
		return err
	}
	return v.Redirect(layout.TenantPath(ended.TenantID) + "?done=offboarded")
}
