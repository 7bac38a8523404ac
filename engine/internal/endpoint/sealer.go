package endpoint

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
)

// Sealer encrypts the credentials that an older release stored in clear text.
type Sealer struct {
	Store *credential.Store
	Log   *slog.Logger

	done atomic.Bool
}

// Start gives the verified keyring to the store, and calls Seal. A failure does not prevent
// the engine's start, because the credentials still work. The caller repeats Seal while Pending.
func (s *Sealer) Start(ctx context.Context, keys *seal.Keyring) {
	s.Store.SetKeys(keys)
	if err := s.Seal(ctx); err != nil && ctx.Err() == nil {
		s.Log.Warn("cannot encrypt the stored endpoint credentials yet; retrying", "error", err)
	}
}

// Seal encrypts all credentials that are still in clear text.
func (s *Sealer) Seal(ctx context.Context) error {
	n, err := s.Store.SealExisting(ctx)
	if n > 0 {
		s.Log.Info("encrypted the stored endpoint credentials", "endpoints", n)
	}
	s.done.Store(err == nil)
	return err
}

// Pending reports whether credentials in clear text may remain.
func (s *Sealer) Pending() bool { return !s.done.Load() }
