package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
)

// CreateLink opens the endpoint form for the tenant or partner whose endpoints are listed.
func (p endpointsPage) CreateLink() string {
	owner := only(p.Query, "tenant_id", "partner_id")
	if owner.Has("tenant_id") {
		owner.Del("partner_id")
	}
	return strings.TrimSuffix("/endpoints/new?"+owner.Encode(), "?")
}

func (v *visit) newEndpoint() error {
	q := v.r.URL.Query()
	return v.form("", endpointForm{Tenant: q.Get("tenant_id"), Partner: q.Get("partner_id"), Destination: readDestinationFields(only(q, "target"))}, nil)
}

// checkScope adds the problems of a new endpoint's scope. An empty tenant never means
// all tenants, because that would send their events to one customer's URL.
func (v *visit) checkScope(f endpointForm, problems map[string]string) {
	blank := map[string]string{}
	for field, trimmed := range map[string]string{"tenant_id": f.Tenant, "partner_id": f.Partner} {
		if trimmed == "" && v.r.PostForm.Get(field) != "" {
			blank[field] = "contains only white space: enter an ID, or leave it empty"
		}
	}
	owned := f.Tenant != "" || f.Partner != ""
	switch {
	case len(blank) > 0:
		maps.Copy(problems, blank)
	case !v.platform():
	case owned && f.AllTenants:
		problems["scope"] = "cannot be combined with a tenant or a partner"
	case !owned && !f.AllTenants:
		problems["tenant_id"] = "is required, unless you enter a partner or select All tenants"
	}
}

// noEventTypes is the problem of an edit that removes an endpoint's last event type.
const noEventTypes = "must have at least one type. To stop events, pause or disable the endpoint. To receive all events, enter *"

// spellingWarnings reports the names in a saved endpoint that are probably misspelled.
// They are not errors, because tenants and event types need not be registered. A lookup
// that fails gives no warning: it must not hide the page with the new signing secret.
func (v *visit) spellingWarnings(e endpoint) []string {
	warnings := v.unknownTypes(e.EventTypes)
	if warning := v.unknownTenant(string(e.TenantID)); warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

func (v *visit) unknownTypes(subscribed []string) []string {
	catalog, err := v.eventTypes()
	if err != nil {
		return nil
	}
	if len(catalog) == 0 {
		return nil
	}
	var unknown []string
	for _, pattern := range subscribed {
		if surehook.IsOperational(pattern) {
			continue
		}
		prefix, wildcard := strings.CutSuffix(pattern, "*")
		matches := func(t eventType) bool {
			return t.Name == pattern || wildcard && strings.HasPrefix(t.Name, prefix)
		}
		if !slices.ContainsFunc(catalog, matches) {
			unknown = append(unknown, pattern)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return []string{"The catalog has no event type that matches " + joined(unknown) + ". Check the spelling."}
}

func (v *visit) unknownTenant(id string) string {
	if id == "" || !v.platform() {
		return ""
	}
	if _, err := call(v, v.svc.GetTenant, service.ByID{ID: id}); err == nil {
		return ""
	}
	registered, err := call(v, v.svc.ListTenants, service.ListTenantsRequest{Listing: service.Listing{Limit: 1}})
	if err != nil {
		return ""
	}
	if len(registered.Items) == 0 {
		return ""
	}
	warning := "The tenant " + id + " is not registered. Check the spelling: IDs are case-sensitive."
	if similar, err := call(v, v.svc.GetTenant, service.ByID{ID: strings.ToLower(id)}); err == nil {
		warning += " Did you mean " + similar.ID + "?"
	}
	return warning
}
