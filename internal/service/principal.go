package service

import (
	"slices"
	"sync/atomic"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validator"
)

// Principal is an authenticated caller during one request. Rate limits count it once,
// however many use cases it calls. It is not safe for concurrent use.
type Principal struct {
	Key       *surehook.APIKey
	RequestID string
	// Replayed reports that the latest use case returned the saved result of an
	// earlier request with the same idempotency key.
	Replayed bool

	token      string            // empty for a session
	appToken   *surehook.Session // nil for other credentials
	endUser    bool              // a portal session or an app token, which the operator gives to a customer
	tenants    tenantDirectory
	admitted   *operation.Spec // the operation that Admit last allowed
	prepaid    *operation.Spec // the operation that ReserveOutbound has counted
	counted    *atomic.Bool    // shared by the calls behind one console page, which count as one request
	validation validator.Budget
}

func (c *Principal) may(perm string) bool { return slices.Contains(c.Key.Permissions, perm) }

// tenant is the one that the key is bound to; empty for a partner's and a platform
// key.
func (c *Principal) tenant() string { return c.Key.Tenant }

// partner is the one that the key is bound to; empty for a tenant's and a platform
// key.
func (c *Principal) partner() string {
	if c.Key.Tenant != "" {
		return ""
	}
	return c.Key.Partner
}

// IsPlatform reports whether the key is bound to neither a tenant nor a partner.
func (c *Principal) IsPlatform() bool { return c.tenant() == "" && c.partner() == "" }

func (c *Principal) actor() engine.Actor {
	return engine.Actor{ID: c.Key.ID, RequestID: c.RequestID}
}

// sees reports whether a tenant exists for this caller.
func (c *Principal) sees(tenant string) bool {
	if p := c.partner(); p != "" {
		return tenant != "" && c.tenants.Partner(tenant) == p
	}
	return c.tenant() == "" || c.tenant() == tenant
}

// seesEndpoint reports whether an endpoint does: a partner's keys see its own, and
// those of its tenants.
func (c *Principal) seesEndpoint(ep *surehook.Endpoint) bool {
	if p := c.partner(); p != "" && ep.Tenant == "" {
		return ep.Partner == p
	}
	return c.sees(ep.Tenant)
}

// viewer is the caller as the store's listings know it.
func (c *Principal) viewer() surehook.Viewer {
	return surehook.Viewer{Tenant: c.tenant(), Partner: c.partner()}
}

// seesEvent reports whether an event does. Its partner was settled when it was
// accepted.
func (c *Principal) seesEvent(ev *surehook.Event) bool {
	if p := c.partner(); p != "" {
		return ev.Partner == p
	}
	return c.sees(ev.Tenant)
}
