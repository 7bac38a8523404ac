package catalog

import (
	"bytes"
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/system/budget"
)

const maxSnapshotAge = 5 * time.Second

// Snapshot is the catalog at one moment. It is shared, and must not be changed.
type Snapshot struct {
	Types      []*surehook.EventType // sorted by name
	Restricted []*surehook.EventType // the types that require a permission
	Version    uint64                // changes whenever the types do; has no meaning on another node
	// ByName has the same types as Types.
	ByName map[string]*surehook.EventType
	// Public returns the redacted types that anyone may see, without a login.
	Public func() []*surehook.EventType

	schemas    map[string]lazySchema // by name, for the types that validate their events
	redactions map[string]lazyRedaction
	loadedAt   time.Time
	generation int64 // see surehook.Lease
}

// lazySchema is compiled for the type's first event, because compiling a large catalog takes seconds.
type lazySchema struct {
	text     []byte
	compiled func() *validator.Schema // nil if the text does not compile
}

// Current returns the cached catalog. It has this node's changes at once, and is reloaded
// after 5 s. Other callers get the previous snapshot during that reload, and all do if it fails.
func (c *Catalog) Current(ctx context.Context) (*Snapshot, error) {
	s := c.cached.Load()
	generation := c.opt.Store.Lease().Generation
	if s != nil && s.generation != generation {
		c.cached.CompareAndSwap(s, nil) // the store may have lost these types
		s = nil
	}
	if s != nil && c.opt.Now().Sub(s.loadedAt) < maxSnapshotAge {
		return s, nil
	}
	if s == nil {
		c.reloading.Lock()
	} else if !c.reloading.TryLock() {
		return s, nil
	}
	defer c.reloading.Unlock()
	if again := c.cached.Load(); again != nil && again != s {
		return again, nil
	}
	types, err := c.All(budget.Exempt(context.WithoutCancel(ctx)))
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
func (c *Catalog) index(types []*surehook.EventType) Snapshot {
	s := Snapshot{Types: types, Version: c.last.Version + 1, schemas: make(map[string]lazySchema), redactions: indexRedactions(types, c.last.redactions)}
	s.ByName = ByName(types)
	s.Public = sync.OnceValue(s.publicTypes)
	for _, t := range types {
		if t.Requires != "" {
			s.Restricted = append(s.Restricted, t)
		}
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

func (c *Catalog) compile(t *surehook.EventType) *validator.Schema {
	schema, err := compileSchema(t.Schema, validator.Compile)
	if err != nil {
		c.opt.Logger.Error("cannot compile a stored schema; events of this type are rejected until it is replaced", "event_type", t.Name, "error", err)
	}
	return schema
}

// ByName indexes types by their names.
func ByName(types []*surehook.EventType) map[string]*surehook.EventType {
	byName := make(map[string]*surehook.EventType, len(types))
	for _, t := range types {
		byName[t.Name] = t
	}
	return byName
}
