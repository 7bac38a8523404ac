package accept

import "github.com/surehook/surehook"

// Scope refuses a new endpoint or API key that does not state whose events it gets. grant completes
// the remedy "to ...", and says what the platform's scope allows.
func Scope(tenant, partner string, platform bool, grant string) error {
	switch owned := tenant != "" || partner != ""; {
	case owned && platform:
		return surehook.Invalid("platform", "cannot be combined with tenant_id or partner_id")
	case !owned && !platform:
		return surehook.Invalid("tenant_id", "is required: name the customer (--tenant), or set platform to true (--platform) to "+grant)
	}
	return nil
}

// EndpointScope is Scope for an endpoint.
func EndpointScope(tenant, partner string, platform bool) error {
	return Scope(tenant, partner, platform, "receive every tenant's events")
}
