package engine

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/svixid"
)

// applicationTTL bounds the cache's size, and the age of fields that do not affect routing.
const applicationTTL = 5 * time.Second

// applicationCache is replaced as a whole, so a slow lookup cannot add an outdated entry.
type applicationCache = atomic.Pointer[cachedApplications]

type cachedApplications struct {
	version int64 // of the configuration
	since   time.Time
	byName  sync.Map

	tenantIDs sync.Map    // by name
	noUIDs    atomic.Bool // no tenant has a uid
}

func (e *Engine) applicationCache() *cachedApplications {
	cache := e.apps.Load()
	if version := e.index.Version(); cache == nil || cache.version != version || time.Since(cache.since) > applicationTTL {
		cache = &cachedApplications{version: version, since: time.Now()}
		e.apps.Store(cache)
	}
	return cache
}

// Application finds a registered tenant by ID or uid. The result is cached and must not
// be changed. Uid changes and deletions reach other nodes with the configuration.
func (e *Engine) Application(ctx context.Context, idOrUID string) (*surehook.Tenant, error) {
	cache := e.applicationCache()
	if t, ok := cache.byName.Load(idOrUID); ok {
		return t.(*surehook.Tenant), nil
	}
	apps, err := e.caps.RequireApplications()
	if err != nil {
		return nil, err
	}
	t, err := apps.Find(ctx, idOrUID)
	if err == nil {
		cache.byName.Store(strings.Clone(idOrUID), t)
	}
	return t, err
}

// ApplicationPatch holds the fields of a tenant that the Svix API sets. Nil keeps a value.
type ApplicationPatch struct {
	Name, UID    *string
	ThrottleRate *int
	Metadata     *map[string]string
	CreatedAt    *time.Time
	Create       bool // the tenant must be new; otherwise it must exist
}

// SaveApplication creates or changes a tenant. A taken ID or uid is a Conflict.
// A new tenant's ID must be an application ID, or equal its uid.
func (e *Engine) SaveApplication(ctx context.Context, id string, p ApplicationPatch, by Actor) (*surehook.Tenant, error) {
	ownUID := p.UID != nil && *p.UID == id
	if p.Create && !ownUID && !svixid.Valid(svixid.App, id) {
		return nil, surehook.Invalid("id", "must be app_ followed by 27 letters and digits")
	}
	if err := p.Check(); err != nil {
		return nil, err
	}
	apps, err := e.caps.RequireApplications()
	if err != nil {
		return nil, err
	}
	t, err := apps.Save(ctx, id, p.Create, func(t *surehook.Tenant) {
		TenantPatch{Name: p.Name, Metadata: p.Metadata}.apply(t)
		set(&t.UID, p.UID)
		set(&t.ThrottleRate, p.ThrottleRate)
		set(&t.CreatedAt, p.CreatedAt)
	}, e.audit(by, "tenant.put", id, id, ""))
	if p.Create {
		e.forgetTenantID(p.UID)
	} else {
		e.apps.Store(nil)
		e.refreshed()
	}
	return t, err
}

// Check validates the fields that do not depend on other tenants.
func (p ApplicationPatch) Check() error {
	if p.UID != nil && *p.UID != "" {
		if err := svixid.CheckUID("uid", svixid.App, *p.UID); err != nil {
			return err
		}
	}
	return checkTenantMetadata(p.Metadata)
}

// DeleteApplication removes a tenant together with its endpoints and their pending deliveries.
func (e *Engine) DeleteApplication(ctx context.Context, id string, by Actor) error {
	apps, err := e.caps.RequireApplications()
	if err != nil {
		return err
	}
	e.tenancy.Lock()
	defer e.tenancy.Unlock()
	e.changes.RLock()
	err = e.moveTenant(id, func() (string, error) {
		return "", apps.Delete(ctx, id, e.audit(by, "tenant.delete", id, id, `{"with_endpoints":true}`))
	})
	e.changes.RUnlock()
	if err == nil {
		e.refreshed()
	}
	return err
}
