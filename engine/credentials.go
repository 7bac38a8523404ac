package engine

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook/engine/internal/lifecycle"
)

// sealRetryInterval is the time between attempts to seal existing credentials.
const sealRetryInterval = 2 * time.Second

// sealCredentials gives the verified keyring to the store and encrypts credentials
// that an older release stored in clear text. If that is not possible yet, as during
// a rolling upgrade, it continues in the background.
func (e *Engine) sealCredentials(ctx context.Context) {
	store := e.caps.Credentials
	if store == nil {
		return
	}
	store.SetKeys(e.keys)
	var previous error
	attempt := func(ctx context.Context) bool {
		n, err := store.SealExisting(ctx)
		if n > 0 {
			e.log.Info("encrypted the stored endpoint credentials", "endpoints", n)
		}
		if err != nil && !errors.Is(err, previous) && ctx.Err() == nil {
			e.log.Warn("cannot encrypt endpoint credentials yet; retrying", "error", err)
		}
		previous = err
		return err == nil
	}
	if attempt(ctx) {
		return
	}
	e.gate.Go(func() {
		for done := false; !done; done = attempt(e.ctx) {
			if lifecycle.Sleep(e.ctx, sealRetryInterval) != nil {
				return
			}
		}
	})
}
