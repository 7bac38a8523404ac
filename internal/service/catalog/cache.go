package catalog

import (
	"context"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/typecheck"
)

// Snapshot is the catalog at one moment. It is shared, and must not be changed.
type Snapshot struct {
	Types      []*surehook.EventType // sorted by name
	Restricted []*surehook.EventType // the types that require a permission
	Version    uint64                // changes whenever the types do; has no meaning on another node
	// ByName has the same types as Types.
	ByName map[string]*surehook.EventType
	// Public returns the redacted types that anyone may see, without a login.
	Public func() []*surehook.EventType

	redactions map[string]lazyRedaction
}

// Current returns the cached catalog. It has this node's changes at once, and others' after typecheck.MaxAge.
func (c *Catalog) Current(ctx context.Context) (*Snapshot, error) {
	loaded, err := c.Cache.Current(ctx)
	if err != nil {
		return nil, err
	}
	for {
		s := c.indexed.Load()
		if s.Version >= loaded.Version {
			return s, nil
		}
		c.indexed.CompareAndSwap(s, s.successor(loaded))
	}
}

// successor indexes a later version of the types.
func (s *Snapshot) successor(loaded *typecheck.Snapshot) *Snapshot {
	next := &Snapshot{Types: loaded.Types, Version: loaded.Version, ByName: ByName(loaded.Types), redactions: indexRedactions(loaded.Types, s.redactions)}
	next.Public = sync.OnceValue(next.publicTypes)
	for _, t := range loaded.Types {
		if t.Requires != "" {
			next.Restricted = append(next.Restricted, t)
		}
	}
	return next
}

// ByName indexes types by their names.
func ByName(types []*surehook.EventType) map[string]*surehook.EventType {
	byName := make(map[string]*surehook.EventType, len(types))
	for _, t := range types {
		byName[t.Name] = t
	}
	return byName
}
