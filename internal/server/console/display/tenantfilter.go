package display

import (
	"net/url"

	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/tenants"
)

// maxSuggestedTenants is the length of the longest list of suggestions.
const maxSuggestedTenants = 5

// TenantSuggestion is an entry in the template "tenant-suggestions".
type TenantSuggestion struct {
	ID, Name string
	Query    string // the list's filter, with this tenant
}

// SuggestTenants helps with an empty list whose filter has a tenant's name instead of its ID. The filter
// itself takes only IDs, because one tenant's name can be another's ID. If the tenants cannot be
// searched, there are no suggestions.
func SuggestTenants(v *session.Visit, filter url.Values) (suggestions []TenantSuggestion) {
	text := filter.Get("tenant_id")
	if text == "" || v.Key.Tenant != "" {
		return nil
	}
	if _, err := session.Call(v, v.Service.Tenants.GetTenant, apitypes.ByID{ID: text}); err == nil {
		return nil // an ID or uid needs no search, which reads many tenants
	}
	found, err := session.Call(v, v.Service.Tenants.ListTenants, tenants.ListTenantsRequest{Listing: paging.Listing{Limit: maxSuggestedTenants}, Search: text})
	if err != nil {
		return nil
	}
	for _, t := range found.Items {
		query := filter.Clone()
		query.Set("tenant_id", t.ID)
		suggestions = append(suggestions, TenantSuggestion{ID: t.ID, Name: t.Name, Query: "?" + query.Encode()})
	}
	return suggestions
}
