package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
)

// Manual reports whether Resend or a task caused an attempt.
func Manual(a *surehook.Attempt) bool { return request.Manual(a) }

// SentURL returns the masked URL of an attempt, or "" if it was not recorded.
func SentURL(a *surehook.Attempt) string { return request.SentURL(a) }

// Subscribed reports whether an endpoint of an event's tenant subscribes to its type and subjects.
func (e *Engine) Subscribed(ev *surehook.Event) bool { return e.publisher.Subscribed(ev) }

// Resend makes one more attempt, whatever event types and subjects the endpoint subscribes
// to. A retry that was waiting still follows if it fails. It does nothing if the endpoint is
// disabled, or if an attempt is still in progress after about two seconds.
func (e *Engine) Resend(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, by Actor) error {
	return e.replayer.Resend(ctx, ep, ev, by)
}

// StartTask starts a background replay that has a Task, and the task's kind as its Status.
// It continues after a restart.
func (e *Engine) StartTask(ctx context.Context, r surehook.Replay, by Actor) (*surehook.Replay, error) {
	return e.replayer.StartTask(ctx, r, by)
}
