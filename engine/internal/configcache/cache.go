// Package configcache keeps a node's copy of the configuration current: endpoints, tenants'
// partners, names and quotas, suspensions, and the pause. See docs/adr/0018-many-endpoints.md.
package configcache

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
)

// readTimeout limits a read of the configuration that no caller's deadline limits.
const readTimeout = 5 * time.Second

// Lanes is the part of the dispatcher that follows the configuration.
type Lanes interface {
	Update(*surehook.Endpoint)
	Replace(endpoints map[int64]*surehook.Endpoint, generation int64)
	Regate()
	Recall()
}

// Cache applies the store's configuration to Index, Suspensions and the lanes. Set the
// exported fields and call Init before any other method.
type Cache struct {
	Store       cacheStore
	Shared      bool // the store lists the changes of tenants, because other nodes need them too
	Index       *fanout.Index
	Names       *Names
	Suspensions *Suspensions
	Log         *slog.Logger
	LoadQuotas  func(ctx context.Context, tenants []string) error // nil tenants means all
	Forget      func(endpoint int64)                              // called for each deleted endpoint
	Released    func()                                            // called when suspensions may have ended
	Retry       func()                                            // schedules a call of Follow after a failed reload

	lanes      Lanes
	changes    sync.RWMutex // Write holds it for reading, and Freeze for writing
	generation atomic.Int64
	started    atomic.Int64 // the number of reloads that have begun
	erasures   erasureCount // as of the last Follow

	turn           chan struct{} // a lock that guards the fields below
	succeeded      int64         // the number of the last reload that succeeded
	loaded         bool          // the whole configuration has been read
	base           *int64        // the version before the first attempt to read it
	changedTenants []string      // tenants whose quotas have to be read again
}

type cacheStore interface {
	storage.ConfigFeed
	storage.Endpoints
	storage.Eraser
	storage.Queue
}

// Init connects the lanes, which are created later because they call the cache too.
func (c *Cache) Init(lanes Lanes) {
	c.lanes = lanes
	c.turn = make(chan struct{}, 1)
	c.generation.Store(c.Store.Lease().Generation)
	c.erasures.generation = c.Generation()
}

// Generation returns the store's storage.Lease.Generation when Index was read. It changes
// after Index, so a caller that reads it first cannot take an older index for current.
func (c *Cache) Generation() int64 { return c.generation.Load() }

// Write runs a function that changes endpoints in the store. It waits while the cache is
// frozen. The caller must call Refresh afterwards.
func (c *Cache) Write(write func() error) error {
	c.changes.RLock()
	defer c.changes.RUnlock()
	return write()
}

// Change is Write, followed by Refresh if it succeeds.
func (c *Cache) Change(write func() error) error {
	if err := c.Write(write); err != nil {
		return err
	}
	c.Refresh()
	return nil
}

// Freeze waits for the running calls of Write, and blocks new ones until thaw is called.
func (c *Cache) Freeze() (thaw func()) {
	c.changes.Lock()
	return c.changes.Unlock
}

// WriteTenant runs a function that changes a tenant in the store and returns its partner.
// No reload can apply the new version before Index has that partner. The caller must call
// Refresh afterwards.
func (c *Cache) WriteTenant(id string, write func() (partner string, err error)) error {
	if c.Shared {
		// The write may wait for another session's lock. It must not block reloads, which publishers wait for.
		_, err := write()
		c.Names.Reset()
		return err
	}
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	partner, err := write()
	c.Names.Reset()
	c.changedTenants = append(c.changedTenants, id) // after an error, it may have changed too
	if err == nil {
		c.Index.SetPartner(id, partner)
	}
	return err
}

// Refresh is Reload after a committed change, which must reach the lanes even if its caller
// has left. If the reload fails, Refresh gives the lanes the changed endpoints and calls Retry.
func (c *Cache) Refresh(changed ...*surehook.Endpoint) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	if err := c.Reload(ctx); err != nil {
		c.Log.Warn("cannot reload the configuration; retrying", "error", err)
		for _, ep := range changed {
			c.lanes.Update(ep)
		}
		c.Retry()
	}
}

// erasureCount is the store's count of erasures, which can repeat in another generation.
type erasureCount struct{ count, generation int64 }

// Follow applies other nodes' changes, erasures and cancellations, so that the lanes send no copy of an
// erased event or a canceled delivery. Calls must not overlap.
func (c *Cache) Follow(ctx context.Context) error {
	if err := c.Reload(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	n, err := c.Store.ErasureCount(ctx)
	seen := erasureCount{count: n, generation: c.generation.Load()}
	if err != nil || seen == c.erasures {
		return err
	}
	c.lanes.Recall()
	c.erasures = seen
	return nil
}

// Endpoint returns an endpoint, even if another node has just created it, or nil if there is none.
func (c *Cache) Endpoint(ctx context.Context, key int64) (*surehook.Endpoint, error) {
	if ep := c.Index.Endpoint(key); ep != nil {
		return ep, nil
	}
	if err := c.Reload(ctx); err != nil {
		return nil, err
	}
	return c.Index.Endpoint(key), nil
}

// Tombstone returns a deleted endpoint that still has deliveries. If there is none, another
// node may just have created the endpoint, so it reloads and returns nil.
func (c *Cache) Tombstone(ctx context.Context, key int64) *surehook.Endpoint {
	ep, err := c.Store.Tombstone(ctx, key)
	if err == nil {
		return ep
	}
	if err := c.Reload(ctx); err != nil {
		c.Retry()
	}
	return nil
}

// Writer is the part of Cache that is needed to change endpoints.
type Writer interface {
	Write(func() error) error
	Change(func() error) error
	Refresh(changed ...*surehook.Endpoint)
}
