package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// Declare makes the endpoint of an id, or brings it to what w says, secret
// included: for programs whose endpoints stand in a file. It is enabled unless w
// says otherwise. Where CreateWebhook and UpdateWebhook serve people who register
// a receiver, whoever wrote the file knows it: a new URL needs no test,
// and its name isn't looked up before the first attempt. What waits for the endpoint goes on by the new settings. Declaring the same again
// changes nothing. A legacy concurrency cap stays unless w sets a cap; Patch.Concurrency
// removes it. A destination that moves is held until a test passes, as with UpdateWebhook.
func (e *Engine) Declare(ctx context.Context, id string, w Webhook, by Actor) (*surehook.Endpoint, error) {
	return e.editor.Declare(ctx, id, w, by)
}
