package endpoints

import (
	"context"
	"strings"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/tenants"
)

// spellingWarnings reports the names in a saved endpoint that are probably misspelled.
// They are not errors, because tenants and event types need not be registered. A lookup
// that fails gives no warning: it must not hide the page with the new signing secret.
func spellingWarnings(v *session.Visit, e display.Endpoint) []string {
	warnings := unknownTypes(v, e.EventTypes)
	if warning := unknownTenant(v, string(e.TenantID)); warning != "" {
		warnings = append(warnings, warning)
	}
	return warnings
}

func unknownTypes(v *session.Visit, subscribed []string) []string {
	warnings, _ := session.Call(v, func(ctx context.Context, c *access.Principal, patterns []string) (*[]string, error) {
		return new(v.Service.EventTypes.SubscriptionWarnings(ctx, c, patterns)), nil
	}, subscribed)
	return warnings
}

func unknownTenant(v *session.Visit, id string) string {
	if id == "" || !v.Platform() {
		return ""
	}
	if _, err := session.Call(v, v.Service.Tenants.GetTenant, apitypes.ByID{ID: id}); err == nil {
		return ""
	}
	registered, err := session.Call(v, v.Service.Tenants.ListTenants, tenants.ListTenantsRequest{Listing: paging.Listing{Limit: 1}})
	if err != nil {
		return ""
	}
	if len(registered.Items) == 0 {
		return ""
	}
	warning := "The tenant " + id + " is not registered. Check the spelling: IDs are case-sensitive."
	if similar, err := session.Call(v, v.Service.Tenants.GetTenant, apitypes.ByID{ID: strings.ToLower(id)}); err == nil {
		warning += " Did you mean " + similar.ID + "?"
	}
	return warning
}
