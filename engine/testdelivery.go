package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// TestEvent chooses the content of a test delivery.
type TestEvent struct {
	Type string // default: webhook.test
	Data []byte // one JSON value; default: the type's example, or {"message":"hello"}
}

// TestWebhook makes one attempt with a webhook.test event and gives it. It works
// on a disabled endpoint, is never retried, and enables one whose URL changed
// when it passes.
func (e *Engine) TestWebhook(ctx context.Context, id string, by Actor) (*surehook.Attempt, error) {
	return e.SendTest(ctx, id, TestEvent{}, by)
}

// SendTest is TestWebhook with a type and data chosen by the caller. The event is
// stored as webhook.test whichever type is sent, so no fan-out or replay includes it.
func (e *Engine) SendTest(ctx context.Context, id string, test TestEvent, by Actor) (*surehook.Attempt, error) {
	return e.tester.SendTest(ctx, id, test, by)
}
