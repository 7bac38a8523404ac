package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// TestEvent chooses the content of a test delivery.
type TestEvent struct {
	Type string          `json:"type,omitempty"` // default: webhook.test
	Data json.RawMessage `json:"data,omitempty"` // default: the type's example, or {"message":"hello"}

	Headers map[string]string `json:"headers,omitzero"` // as in a published event; nil: the type's ExampleHeaders
}

// TestResult is the attempt that a test delivery made.
type TestResult struct {
	Attempt
	Skipped *Skipped `json:"skipped,omitempty"` // set if the test enabled an endpoint that skipped events
	Warning string   `json:"warning,omitempty"` // set if the test could not confirm that events will arrive
}

// SendTest is TestWebhook with a type and data chosen by the caller.
func (c *Client) SendTest(ctx context.Context, id string, event TestEvent) (TestResult, error) {
	return send[TestResult](ctx, c, http.MethodPost, "/v1/webhooks/"+seg(id)+"/test", event)
}
