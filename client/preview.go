package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// PreviewInput selects expressions and an event. Set either EventID or Event.
type PreviewInput struct {
	WebhookID string        `json:"webhook_id,omitempty"`
	Filter    string        `json:"filter,omitempty"`    // overrides the endpoint's
	Transform string        `json:"transform,omitempty"` // overrides the endpoint's
	TenantID  string        `json:"tenant_id,omitempty"`
	EventID   string        `json:"event_id,omitempty"`
	Event     *ExampleEvent `json:"event,omitempty"`

	RequestTransform string `json:"request_transform,omitempty"` // overrides the endpoint's
	ContentType      string `json:"content_type,omitempty"`      // overrides the endpoint's Content-Type header
}

// ExampleEvent is an event that exists only for a preview.
type ExampleEvent struct {
	Type     string          `json:"type"`
	Data     json.RawMessage `json:"data,omitempty"` // defaults to the type's example in the catalog
	Subjects []string        `json:"subjects,omitempty"`
}

// Preview is a filter's verdict and the request body for one event.
type Preview struct {
	Matched        bool   `json:"matched"`
	MissingField   string `json:"missing_field"` // the missing or null field that prevented a match
	FilterError    string `json:"filter_error"`
	Body           string `json:"body"`
	TransformError string `json:"transform_error"`

	RequestTransformError string `json:"request_transform_error,omitempty"`

	BodyBase64 string          `json:"body_base64,omitempty"` // replaces Body if it is not valid UTF-8
	Request    *PreviewRequest `json:"request,omitempty"`     // nil for a pull endpoint
}

// PreviewRequest is the method, URL and headers of a previewed request, masked as in an attempt's details.
type PreviewRequest struct {
	Method  string   `json:"method"`
	URL     string   `json:"url,omitempty"`
	Headers []Header `json:"headers"`
}

// Preview evaluates a filter and a transform without storing or sending anything.
func (c *Client) Preview(ctx context.Context, in PreviewInput) (Preview, error) {
	return send[Preview](ctx, c, http.MethodPost, "/v1/preview", in)
}
