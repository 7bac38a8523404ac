package credential

import (
	"context"
	"maps"
	"sync/atomic"

	"github.com/surehook/surehook"
)

// Vault seals and opens credentials for a store. Until it has a keyring, values
// pass through unchanged, whether they are sealed or not.
type Vault struct {
	keys atomic.Pointer[Keyring]
}

// SetKeys installs the keyring.
func (v *Vault) SetKeys(keys Keyring) { v.keys.Store(&keys) }

// SetDefaultKeys installs a keyring unless the vault has one.
func (v *Vault) SetDefaultKeys(keys Keyring) { v.keys.CompareAndSwap(nil, &keys) }

// Sealed returns a copy of an endpoint in the form in which it is stored.
func (v *Vault) Sealed(e *surehook.Endpoint) (*surehook.Endpoint, error) {
	stored := *e
	if keys := v.keys.Load(); keys != nil {
		return &stored, Seal(*keys, &stored)
	}
	return &stored, nil
}

// Open decrypts an endpoint that was read from the store; e may be nil.
func (v *Vault) Open(e *surehook.Endpoint) {
	if keys := v.keys.Load(); keys != nil && e != nil {
		// The endpoint must stay readable so that it can be repaired. The dispatcher
		// reports values that are still sealed.
		_ = Open(*keys, e)
	}
}

// Migrate returns the replacement for a stored endpoint that has credentials in
// clear text, or nil. A deleted endpoint loses its credentials.
func (v *Vault) Migrate(stored *surehook.Endpoint) (*surehook.Endpoint, error) {
	next := *stored
	if next.Deleted {
		next.URL, next.Headers = MaskURL(next.URL), nil
	}
	sealed, err := v.Sealed(&next)
	if err != nil || sealed.URL == stored.URL && maps.Equal(sealed.Headers, stored.Headers) {
		return nil, err
	}
	return sealed, nil
}

// Store is the part of a store that handles credentials.
type Store struct {
	*Vault

	// SealExisting migrates all stored endpoints and returns the number that changed.
	// It keeps their versions and modification times.
	SealExisting func(ctx context.Context) (int, error)
}
