package access

import (
	"cmp"
	"context"
	"regexp"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// tenantDirectory is the part of the engine that knows the tenants.
type tenantDirectory interface {
	Partner(tenant string) string
	TenantID(ctx context.Context, name string) (string, error)
	CachedTenantID(ctx context.Context, name string) (string, error)
}

// TenantID returns the ID of the tenant that a request names by ID or uid. Every tenant
// in an input goes through it, or through Scope.
func (c *Principal) TenantID(name string) (string, error) {
	return c.resolve(name, tenantDirectory.TenantID)
}

type tenantLookup func(tenantDirectory, context.Context, string) (string, error)

func (c *Principal) resolve(name string, lookup tenantLookup) (string, error) {
	if name == c.Tenant() || c.tenants == nil {
		return name, nil
	}
	return lookup(c.tenants, context.Background(), name) // the store limits the time of a read
}

// Scope returns the tenant that a request is about: the key's own, or the one that it names.
// It is empty for all tenants that the key sees. Another tenant is refused in the same words
// whether it exists or not.
func (c *Principal) Scope(name string) (string, error) {
	return c.scopeBy(name, tenantDirectory.TenantID)
}

// PublishScope is Scope without a read of the store for each event. It refuses a key whose
// tenant has become a uid: its events would reach no endpoint.
func (c *Principal) PublishScope(name string) (string, error) {
	if own := c.Tenant(); own != "" {
		id, err := c.tenants.CachedTenantID(context.Background(), own)
		if err != nil {
			return "", err
		}
		if id != own {
			return "", surehook.Errorf(surehook.Conflict, "this API key's tenant %q is now the uid of an application; create a new key for it", own)
		}
	}
	return c.scopeBy(name, tenantDirectory.CachedTenantID)
}

func (c *Principal) scopeBy(name string, lookup tenantLookup) (string, error) {
	if name == "" {
		return c.Tenant(), nil
	}
	id, err := c.resolve(name, lookup)
	if err != nil {
		return "", err
	}
	if !c.Sees(id) {
		return "", &PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	return id, nil
}

// ValidName reports whether a tenant or a partner can have an ID.
func ValidName(id string) bool { return namePattern.MatchString(id) }

var namePattern = regexp.MustCompile(`^[\x21-\x7e]{1,200}$`)

// EndpointScope returns an endpoint with only the tenant and the partner that a request
// names. Without either, it has the caller's scope.
func (c *Principal) EndpointScope(tenantName, partner string) (*surehook.Endpoint, error) {
	tenant, err := c.Scope(tenantName)
	if err != nil {
		return nil, err
	}
	if partner != "" && !c.actsForPartner(partner) {
		return nil, &PermissionError{Scope: "platform"}
	}
	if tenant == "" {
		partner = cmp.Or(partner, c.Partner())
	}
	return &surehook.Endpoint{Tenant: tenant, Partner: partner}, nil
}

// PermitPlatform refuses a request that asks for the platform's scope, unless the caller has it.
func (c *Principal) PermitPlatform(asked bool) error {
	if asked && !c.IsPlatform() {
		return &PermissionError{Scope: "platform"}
	}
	return nil
}

func (c *Principal) actsForPartner(partner string) bool {
	return c.IsPlatform() || partner == c.Partner()
}

// SessionScope returns the scope of the pull session that a request names by its tenant or partner.
func (c *Principal) SessionScope(tenantName, partner string) (engine.SessionScope, error) {
	tenant, err := c.Scope(tenantName)
	switch {
	case err != nil:
		return engine.SessionScope{}, err
	case partner == "":
	case tenantName != "":
		return engine.SessionScope{}, surehook.Invalid("partner_id", "cannot be combined with tenant_id")
	case c.IsPlatform():
		return engine.SessionScope{Partner: partner}, nil
	case c.Partner() != partner:
		return engine.SessionScope{}, &PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	if tenant != "" {
		return engine.SessionScope{Tenant: tenant}, nil
	}
	return engine.SessionScope{Partner: c.Partner()}, nil
}

// InboxPartner returns the partner to whose events the caller is restricted in a tenant's
// inbox, or "". A partner's own inbox holds no other events.
func (c *Principal) InboxPartner(tenant string) string {
	if tenant == "" {
		return ""
	}
	return c.Partner()
}

// cachedTenants resolves names as publishing does, without a read of the store for each.
type cachedTenants struct{ tenantDirectory }

func (t cachedTenants) TenantID(ctx context.Context, name string) (string, error) {
	return t.CachedTenantID(ctx, name)
}

// WithCachedTenants returns a copy of the caller that resolves tenants from the node's cache.
func (c *Principal) WithCachedTenants() *Principal {
	cached := *c
	cached.tenants = cachedTenants{c.tenants}
	return &cached
}
