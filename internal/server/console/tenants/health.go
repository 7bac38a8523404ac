package tenants

import (
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/status"
)

// loadHealth describes the tenants on the page.
func (p *tenantsPage) loadHealth(v *session.Visit) error {
	ids := append([]string{}, p.Unregistered...)
	for _, t := range p.Items {
		ids = append(ids, t.ID)
	}
	if len(ids) == 0 {
		return nil
	}
	found, err := session.Call(v, v.Service.Status.ListTenantActivity, status.ActivityRequest{IDs: ids})
	if err != nil {
		return err
	}
	p.Health = make(map[string]status.TenantActivity, len(found.Items))
	for _, t := range found.Items {
		p.Health[t.ID] = t
	}
	return nil
}

// troubledPage lists the tenants that are worst off.
type troubledPage struct{ Items []status.TenantActivity }

// showTroubled examines every endpoint, so the list of tenants loads this page's table after its own.
func showTroubled(v *session.Visit) error {
	found, err := session.Call(v, v.Service.Status.ListTroubledTenants, apitypes.NoInput{})
	if err != nil {
		return err
	}
	return v.Show("troubled-tenants.html", troubledPage{Items: found.Items})
}

// TenantIDs lists the tenants that the page names.
func (p troubledPage) TenantIDs() []string {
	return apitypes.MapSlice(p.Items, func(t status.TenantActivity) string { return t.ID })
}
