package configcache

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
)

// applicationTTL bounds the cache's size, and the age of fields that do not affect routing.
const applicationTTL = 5 * time.Second

// Names resolves the IDs and uids of tenants. Its cache is dropped whenever the version of
// the configuration changes.
type Names struct {
	Applications storage.Applications
	Index        *fanout.Index

	// cache is replaced as a whole, so a slow lookup cannot add an outdated entry.
	cache atomic.Pointer[cachedApplications]
}

type cachedApplications struct {
	version int64 // of the configuration
	since   time.Time
	byName  sync.Map

	tenantIDs sync.Map    // by name
	noUIDs    atomic.Bool // no tenant has a uid
}

func (n *Names) current() *cachedApplications {
	cache := n.cache.Load()
	if version := n.Index.Version(); cache == nil || cache.version != version || time.Since(cache.since) > applicationTTL {
		cache = &cachedApplications{version: version, since: time.Now()}
		n.cache.Store(cache)
	}
	return cache
}

// Reset drops the cache.
func (n *Names) Reset() { n.cache.Store(nil) }

// Application finds a registered tenant by ID or uid. The result must not be changed.
func (n *Names) Application(ctx context.Context, idOrUID string) (*surehook.Tenant, error) {
	cache := n.current()
	if t, ok := cache.byName.Load(idOrUID); ok {
		return t.(*surehook.Tenant), nil
	}
	t, err := n.Applications.FindApplication(ctx, idOrUID)
	if err == nil {
		cache.byName.Store(strings.Clone(idOrUID), t)
	}
	return t, err
}

// TenantID returns the ID of the tenant that a name means, without using the cache.
func (n *Names) TenantID(ctx context.Context, name string) (string, error) {
	if n.isTenantID(name) {
		return name, nil
	}
	id, _, err := n.readTenantID(ctx, name)
	return id, err
}

// CachedTenantID is TenantID with the cache.
func (n *Names) CachedTenantID(ctx context.Context, name string) (string, error) {
	if n.isTenantID(name) {
		return name, nil
	}
	cache := n.current()
	if cache.noUIDs.Load() {
		return name, nil
	}
	if id, ok := cache.tenantIDs.Load(name); ok {
		return id.(string), nil
	}
	id, anyUID, err := n.readTenantID(ctx, name)
	if err != nil {
		return "", err
	}
	cache.noUIDs.Store(!anyUID)
	cache.tenantIDs.Store(strings.Clone(name), strings.Clone(id))
	return id, nil
}

// isTenantID reports whether a name is known to be an ID without reading the store.
func (n *Names) isTenantID(name string) bool {
	return name == "" || n.Index.HasEndpoints(name) || svixid.CheckUID("", svixid.App, name) != nil
}

func (n *Names) readTenantID(ctx context.Context, name string) (id string, anyUID bool, err error) {
	id, anyUID, err = n.Applications.ApplicationID(ctx, name)
	if err != nil {
		return "", false, fmt.Errorf("finding the tenant: %w", err)
	}
	return id, anyUID, nil
}

// Created follows the creation of an application, whose uid may be cached as an ID.
func (n *Names) Created(uid *string) {
	if uid == nil {
		return
	}
	cache := n.current()
	cache.noUIDs.Store(false)
	cache.tenantIDs.Delete(*uid)
}
