package access

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/operation"
)

// Principal is an authenticated caller during one request. Rate limits count it once,
// however many use cases it calls. It is not safe for concurrent use.
type Principal struct {
	Key       *storage.APIKey
	RequestID string
	// Replayed reports that the latest use case returned the saved result of an
	// earlier request with the same idempotency key.
	Replayed bool
	// AllFieldErrors makes validation report every invalid field, not only the first.
	AllFieldErrors bool

	token    string           // empty for a session
	appToken *storage.Session // nil for other credentials
	endUser  bool             // a portal session or an app token, which the operator gives to a customer
	disabled []Feature        // turned off by a portal session's link
	tenants  tenantDirectory
	admitted *operation.Spec // the operation that Admit last allowed
	prepaid  *operation.Spec // the operation that ReserveOutbound has counted
	counted  *atomic.Bool    // shared by the calls behind one console page, which count as one request
	spending *spending       // see Attach
}

// May reports whether the caller has a permission.
func (c *Principal) May(perm string) bool { return slices.Contains(c.Key.Permissions, perm) }

// Tenant returns the key's tenant. It is empty for a partner or platform key.
func (c *Principal) Tenant() string { return c.Key.Tenant }

// Partner returns the key's partner. It is empty for a tenant or platform key.
func (c *Principal) Partner() string {
	if c.Key.Tenant != "" {
		return ""
	}
	return c.Key.Partner
}

// IsPlatform reports whether the key is bound to neither a tenant nor a partner.
func (c *Principal) IsPlatform() bool { return c.Tenant() == "" && c.Partner() == "" }

// IsEndUser reports whether the caller is a portal session or an app token.
func (c *Principal) IsEndUser() bool { return c.endUser }

// Actor identifies the caller in the audit log.
func (c *Principal) Actor() engine.Actor {
	return engine.Actor{ID: c.Key.ID, RequestID: c.RequestID}
}

// Sees reports whether a tenant exists for this caller.
func (c *Principal) Sees(tenant string) bool {
	if p := c.Partner(); p != "" {
		return tenant != "" && c.tenants.Partner(tenant) == p
	}
	return c.Tenant() == "" || c.Tenant() == tenant
}

// SeesEndpoint reports whether an endpoint exists for this caller. A partner's keys see the
// partner's own endpoints and its tenants'.
func (c *Principal) SeesEndpoint(ep *surehook.Endpoint) bool {
	if p := c.Partner(); p != "" && ep.Tenant == "" {
		return ep.Partner == p
	}
	return c.Sees(ep.Tenant)
}

// Viewer returns the caller's scope as a filter for the store's lists.
func (c *Principal) Viewer() surehook.Viewer {
	return surehook.Viewer{Tenant: c.Tenant(), Partner: c.Partner(), HideScheduled: !c.SeesScheduled()}
}

// Audit returns the caller's audit entry for a change that does not pass through the engine.
func (c *Principal) Audit(at time.Time, action, target, details string) *surehook.AuditEntry {
	return &surehook.AuditEntry{At: at, Actor: c.Key.ID, Action: action, Target: target, Tenant: c.Tenant(), RequestID: c.RequestID, Details: details}
}

// Auditor attributes changes of the catalog to the caller.
func (c *Principal) Auditor(now func() time.Time) catalog.Auditor {
	return func(action, name string) *surehook.AuditEntry { return c.Audit(now(), action, name, "") }
}
