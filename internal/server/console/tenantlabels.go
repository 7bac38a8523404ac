package console

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/surehook/surehook/internal/service"
)

// tenantRef is a tenant as another page mentions it.
type tenantRef struct {
	ID    string
	Label string // its name or uid; empty if it has neither
	Link  string // empty if the session cannot open its page
}

// Name is the best short name of the tenant.
func (t tenantRef) Name() string { return cmp.Or(t.Label, t.ID) }

// Tenant describes the tenant with an ID of any string type. It has a label only if
// tenantsOn lists it for the page.
func (v view) Tenant(id any) tenantRef {
	t := tenantRef{ID: fmt.Sprint(id)}
	t.Label = v.tenants[t.ID]
	if v.Portal || v.Key.Tenant != "" {
		return t
	}
	if t.ID != "." && t.ID != ".." { // browsers remove these path segments
		t.Link = v.Base + tenantPath(t.ID)
	}
	return t
}

func tenantPath(id string) string { return "/tenants/" + seg(id) }

// tenantLabels reads the labels for a page in one lookup. If that fails, the page shows IDs.
func (v *visit) tenantLabels(page any) map[string]string {
	ids := []string{v.key.Tenant}
	if v.key.Tenant == "" {
		ids = tenantsOn(page)
	}
	slices.Sort(ids)
	ids = slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
	if len(ids) == 0 {
		return nil
	}
	found, err := call(v, v.svc.GetTenantLabels, service.TenantLabelsRequest{IDs: ids})
	if err != nil {
		return nil
	}
	labels := map[string]string{}
	for _, t := range found.Items {
		labels[t.ID] = t.Label
	}
	return labels
}

// tenantsOn returns the IDs of the tenants that a page mentions.
func tenantsOn(page any) []string {
	ofEndpoint := func(e endpoint) service.NullString { return e.TenantID }
	ofLetter := func(l letter) string { return l.TenantID }
	switch p := page.(type) {
	case overviewPage:
		return append(tenantIDs(p.Failing, ofEndpoint), tenantIDs(p.Letters, ofLetter)...)
	case endpointsPage:
		return tenantIDs(p.Items, ofEndpoint)
	case endpointPage:
		return []string{string(p.Endpoint.TenantID)}
	case eventsPage:
		return tenantIDs(p.Items, func(e event) service.NullString { return e.TenantID })
	case eventPage:
		return append([]string{string(p.Event.TenantID)}, p.Event.OtherTenants...)
	case searchPage:
		return append(tenantIDs(p.Endpoints.Items, ofEndpoint), tenantIDs(p.events(), func(e event) service.NullString { return e.TenantID })...)
	case lettersPage:
		return tenantIDs(p.Items, ofLetter)
	case sentinelsPage:
		return tenantIDs(p.Items, func(w watch) string { return w.TenantID })
	case sentinelPage:
		return []string{p.Watch.TenantID}
	case sessionsPage:
		return tenantIDs(p.Items, func(r reader) service.NullString { return r.TenantID })
	case sessionPage:
		return []string{string(p.Reader.TenantID)}
	case adminPage[service.KeyView]:
		return tenantIDs(p.Items, func(k service.KeyView) service.NullString { return k.TenantID })
	case adminPage[auditEntry]:
		return tenantIDs(p.Items, func(a auditEntry) service.NullString { return a.TenantID })
	case sourcePage:
		return []string{string(p.TenantID)}
	case systemPage:
		return tenantIDs(p.Email.Items, func(f service.EmailFailure) string { return f.TenantID })
	}
	return nil
}

func tenantIDs[T any, ID ~string](items []T, tenant func(T) ID) []string {
	ids := make([]string, len(items))
	for i, item := range items {
		ids[i] = string(tenant(item))
	}
	return ids
}
