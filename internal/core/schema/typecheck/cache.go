// Package typecheck validates events against the schemas of their types. The engine owns the
// one Cache of a node, so that every way of publishing applies the same schemas.
package typecheck

import (
	"bytes"
	"context"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/system/budget"
)

// MaxAge is how long a change of the event types can take to apply on other nodes.
const MaxAge = 5 * time.Second

// Options configures a Cache. All fields are required.
type Options struct {
	Load       func(context.Context) ([]*surehook.EventType, error) // returns the types, sorted by name
	Generation func() int64                                         // returns storage.Lease.Generation
	Now        func() time.Time
	Logger     *slog.Logger
}

// Cache holds the event types and their compiled schemas. It is safe for concurrent use.
type Cache struct {
	opt Options

	cached    atomic.Pointer[Snapshot] // nil if the next caller must wait for a reload
	reloading chan struct{}            // a lock that is held while the store is read; guards last
	last      Snapshot                 // the latest reload, whose compiled schemas the next one keeps
}

// Snapshot is the event types at one moment. It is shared, and must not be changed.
type Snapshot struct {
	Types   []*surehook.EventType // sorted by name
	Version uint64                // rises whenever the types change; has no meaning on another node

	schemas    map[string]lazySchema // by name, for the types that validate their events
	loadedAt   time.Time
	generation int64 // see storage.Lease
}

// lazySchema is compiled for the type's first event, because compiling a large catalog takes seconds.
type lazySchema struct {
	text     []byte
	compiled func() *validator.Schema // nil if the text does not compile
}

// NewCache returns a Cache. It does not read the store.
func NewCache(opt Options) *Cache { return &Cache{opt: opt, reloading: make(chan struct{}, 1)} }

// CheckData returns an InvalidRequest error if the type validates its events and its schema
// rejects data. Numbers are compared exactly. The events of one request share a budget.
// If load prevents a verdict, the error is Unavailable and wraps validator.ErrBusy.
func (c *Cache) CheckData(ctx context.Context, eventType string, data []byte, budget *validator.Budget) error {
	s, err := c.Current(ctx)
	if err != nil {
		return err
	}
	schema, ok := s.schemas[eventType]
	if !ok || len(data) == 0 {
		return nil
	}
	return Data(ctx, schema.compiled(), data, budget)
}

// Validates reports whether CheckData can refuse the events of a type.
func (c *Cache) Validates(ctx context.Context, eventType string) (bool, error) {
	s, err := c.Current(ctx)
	if err != nil {
		return false, err
	}
	_, ok := s.schemas[eventType]
	return ok, nil
}

// Invalidate makes a change that has been committed apply at once.
func (c *Cache) Invalidate() {
	c.reloading <- struct{}{} // a reload that began before the change must not be cached after it
	c.cached.Store(nil)
	<-c.reloading
}

// Current returns the cached types, and reloads them after MaxAge. Other callers get the
// previous snapshot during that reload, and all do if it fails.
func (c *Cache) Current(ctx context.Context) (*Snapshot, error) {
	s := c.cached.Load()
	generation := c.opt.Generation()
	if s != nil && s.generation != generation {
		c.cached.CompareAndSwap(s, nil) // the store may have lost these types
		s = nil
	}
	if s != nil && c.opt.Now().Sub(s.loadedAt) < MaxAge {
		return s, nil
	}
	select {
	case c.reloading <- struct{}{}:
	default:
		if s != nil {
			return s, nil
		}
		c.reloading <- struct{}{}
	}
	defer func() { <-c.reloading }()
	if again := c.cached.Load(); again != nil && again != s {
		return again, nil
	}
	types, err := c.opt.Load(budget.Exempt(context.WithoutCancel(ctx)))
	if err != nil {
		if s == nil {
			return nil, err
		}
		c.opt.Logger.Warn("cannot reload the event type catalog", "error", err)
		types = s.Types
	}
	if c.last.Version == 0 || !reflect.DeepEqual(types, c.last.Types) {
		c.last = c.index(types)
	}
	s = new(c.last)
	s.loadedAt = c.opt.Now()
	s.generation = generation
	c.cached.Store(s)
	return s, nil
}

// index builds the successor of c.last.
func (c *Cache) index(types []*surehook.EventType) Snapshot {
	s := Snapshot{Types: types, Version: c.last.Version + 1, schemas: make(map[string]lazySchema)}
	for _, t := range types {
		if !t.Validate {
			continue
		}
		schema, ok := c.last.schemas[t.Name]
		if !ok || !bytes.Equal(schema.text, t.Schema) {
			schema = lazySchema{text: t.Schema, compiled: sync.OnceValue(func() *validator.Schema { return c.compile(t) })}
		}
		s.schemas[t.Name] = schema
	}
	return s
}

func (c *Cache) compile(t *surehook.EventType) *validator.Schema {
	schema, err := Compile(t.Schema)
	if err != nil {
		c.opt.Logger.Error("cannot compile a stored schema; events of this type are rejected until it is replaced", "event_type", t.Name, "error", err)
	}
	return schema
}
