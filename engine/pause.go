package engine

import (
	"context"
)

// Pause stops all sending, on every node that shares the store, until Resume. Events are still
// accepted, and their deliveries use no attempt. Requests in flight finish. Inboxes return no
// events, pull sessions do not time out, and tests and new sentinels are refused. Retention,
// erasure and the replay window continue.
//
// The pause survives restarts. Pausing a paused installation changes nothing. The reason
// is optional, and has at most 500 characters.
func (e *Engine) Pause(ctx context.Context, reason string, by Actor) error {
	return e.pauser.pause(ctx, reason, by)
}

// Resume ends the pause, also that with which a restored store starts. Receivers get the backlog
// by slow start. Resuming an installation that is not paused changes nothing.
func (e *Engine) Resume(ctx context.Context, by Actor) error { return e.pauser.resume(ctx, by) }

// Paused reports whether a started engine is paused, by Pause or because its store was restored
// from a backup. A change on another node takes up to 5 seconds to show.
func (e *Engine) Paused() bool { return e.suspensions.Pause() != nil }
