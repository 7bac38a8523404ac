package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/claim"
)

// probeTimeout bounds the probe in a custom store, which treats it as a real query.
const probeTimeout = time.Second

// BuiltIn is the SQLite or PostgreSQL store itself, with its capabilities.
type BuiltIn struct {
	Store        surehook.Store
	Capabilities Capabilities
}

// probeKey is the context key of the channel that receives a probe's result.
type probeKey struct{}

// Resolve returns the capabilities of a store. Call it once, after opening the store.
//
// Programs wrap a store by embedding surehook.Store, which cannot gain methods and hides
// all others from a type assertion. Only a call of a public method reaches the store behind
// such a wrapper. Resolve therefore reads the tombstone with key 0, which never exists, and
// a built-in store responds through the call's context. See docs/adr/0025-store-capabilities.md.
func Resolve(store surehook.Store) *Capabilities {
	found := make(chan BuiltIn, 1)
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), probeKey{}, found), probeTimeout)
	defer cancel()
	_, _ = store.Tombstone(ctx, 0) // always an error

	var builtIn BuiltIn
	select {
	case builtIn = <-found:
	default:
	}
	capabilities := builtIn.Capabilities
	capabilities.SelectiveClaims = true
	if builtIn.Store != store {
		capabilities.Stepper = nil
		capabilities.Shortcuts = Shortcuts{
			Claimer:  claim.SingleQueue{Queue: store},
			Config:   publicFeed{store},
			Tenants:  publicTenants{store},
			Payloads: publicPayloads{store},
			Types:    publicCatalog{store},
		}
	}
	return &capabilities
}

// IsBuiltIn reports whether Resolve has reached a built-in store, directly or through a wrapper.
func (c *Capabilities) IsBuiltIn() bool {
	return c.Applications != nil // both built-in stores have it, and no custom store can
}

// AnswerProbe reports whether a call of Tombstone came from Resolve, and responds if so.
func AnswerProbe(ctx context.Context, describe func() BuiltIn) bool {
	found, isProbe := ctx.Value(probeKey{}).(chan BuiltIn)
	if !isProbe {
		return false
	}
	select {
	case found <- describe():
	default: // a wrapper repeated the call
	}
	return true
}
