package retention

import (
	"context"
	"time"
)

// After each step, cleanup rests for restFactor times as long as the step took, so it yields
// to a busy store. Once it has run for fallingBehind, it rests only as long as it works.
const (
	restFactor    = 4
	fallingBehind = time.Hour
	// A step that needs a longer rest was waiting, for a backup or for a frozen process.
	longestRest = time.Minute
)

// repeat calls step until it fails, has nothing more to do, or ctx ends.
func repeat(ctx context.Context, step func() (more bool, err error)) error {
	for began := time.Now(); ctx.Err() == nil; {
		start := time.Now()
		if more, err := step(); err != nil || !more {
			return err
		}
		rest := time.Since(start)
		if start.Sub(began) <= fallingBehind {
			rest *= restFactor
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(rest, longestRest)):
		}
	}
	return ctx.Err()
}
