// Package catalog holds the event types. It indexes the engine's cache of them, changes them,
// and plans and applies imports.
//
// It knows nothing about callers. The use cases authorize each call and hide the types
// that a caller may not see, so only they may import this package.
package catalog

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
	"github.com/surehook/surehook/internal/core/storage"
)

// Store is the part of storage.Store that a Catalog reads.
type Store interface {
	ListEvents(ctx context.Context, f surehook.EventFilter, p surehook.Page) ([]*surehook.Event, error)
}

// Options configures a Catalog. All fields are required.
type Options struct {
	Cache    *typecheck.Cache
	Store    Store
	Types    storage.EventTypeCatalog
	Payloads storage.History
	// EachEndpoint visits the endpoints that count as subscribers, including those of sentinels.
	EachEndpoint func(ctx context.Context, visit func(*surehook.Endpoint)) error
	// CheckPermission returns an error for the field at path unless name is a valid permission.
	CheckPermission func(path, name string) error
	// Changed, if set, is called after each write.
	Changed func(context.Context)
}

// Catalog is a node's access to the event types. It is safe for concurrent use.
type Catalog struct {
	*typecheck.Cache
	opt Options

	indexed atomic.Pointer[Snapshot]

	changing *semaphore.Weighted // see Lock; guards memo
	memo     importMemo
}

// New returns a Catalog. It does not read the store.
func New(opt Options) *Catalog {
	c := &Catalog{Cache: opt.Cache, opt: opt, changing: semaphore.NewWeighted(1)}
	c.indexed.Store(&Snapshot{})
	return c
}

// All reads the event types from the store, sorted by name. The caller owns the slice, but
// must not change the types.
func (c *Catalog) All(ctx context.Context) ([]*surehook.EventType, error) {
	return c.opt.Types.EventTypes(ctx)
}

// Lock admits one caller at a time on this node. Hold it from All to Save if the saved type
// keeps parts of the stored one.
func (c *Catalog) Lock(ctx context.Context) (unlock func(), err error) {
	if err := c.changing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() { c.changing.Release(1) }, nil
}

// Auditor returns the audit entry for an action on the named type.
type Auditor func(action, name string) *surehook.AuditEntry

// write makes and audits the changes in one transaction. They apply on this node when it returns.
func (c *Catalog) write(ctx context.Context, audit Auditor, writes ...storage.EventTypeWrite) error {
	for i, w := range writes {
		action := "event_type.put"
		if w.Delete {
			action = "event_type.delete"
		}
		writes[i].Audit = audit(action, w.Type.Name)
	}
	if err := c.opt.Types.WriteEventTypes(ctx, writes); err != nil {
		return err
	}
	c.Invalidate()
	if c.opt.Changed != nil {
		c.opt.Changed(ctx)
	}
	return nil
}
