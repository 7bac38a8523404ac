package endpoints

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
)

// PreviewInput selects the expressions and the event of a preview.
type PreviewInput struct {
	WebhookID string                    `json:"webhook_id,omitempty" maxLength:"200" doc:"The endpoint whose settings to use."`
	Filter    apitypes.Optional[string] `json:"filter,omitempty" required:"false" doc:"A filter to use instead of the endpoint's. Null means no filter."`
	Transform apitypes.Optional[string] `json:"transform,omitempty" required:"false" doc:"A transform to use instead of the endpoint's. Null means no transform."`
	TenantID  string                    `json:"tenant_id,omitempty" maxLength:"200" doc:"The event's tenant. Default: the endpoint's or the API key's."`
	EventID   string                    `json:"event_id,omitempty" doc:"A stored event. Pass either event_id or event."`
	Event     *ExampleEvent             `json:"event,omitempty" doc:"An example event, which is not stored."`

	RequestTransform apitypes.Optional[string] `json:"request_transform,omitempty" required:"false" doc:"A request transform to use instead of the endpoint's. Null means none."`

	ContentType string `json:"content_type,omitempty" maxLength:"200" doc:"A Content-Type header to use instead of the endpoint's. It selects the format of a transform's output."`
}

// ExampleEvent is an event that exists only for a preview.
type ExampleEvent struct {
	Type     string          `json:"type" doc:"The event's type."`
	Data     json.RawMessage `json:"data,omitempty" doc:"Any JSON value. Default: the type's example in the catalog."`
	Subjects []string        `json:"subjects,omitempty" doc:"The resources that the event is about."`
}

// PreviewResult is the filter's verdict and the body for one event.
type PreviewResult struct {
	Matched        bool   `json:"matched" doc:"Whether the filter accepts the event. True if there is no filter."`
	MissingField   string `json:"missing_field" doc:"The missing or null field that prevented a match, or empty."`
	FilterError    string `json:"filter_error" doc:"Why the filter failed, or empty. Such an event becomes a dead letter."`
	Body           string `json:"body" doc:"The exact request body. The output of a saved transform is hidden from keys without webhooks:manage."`
	TransformError string `json:"transform_error" doc:"Why the transform failed, or empty. Such an event becomes a dead letter."`

	RequestTransformError string `json:"request_transform_error,omitempty" doc:"Why the request transform failed. Such an event becomes a dead letter."`

	BodyBase64 string          `json:"body_base64,omitempty" doc:"Replaces body if it is not valid UTF-8."`
	Request    *PreviewRequest `json:"request,omitempty" doc:"The request's method, URL and headers. Absent for a pull endpoint."`
}

// PreviewRequest is the method, URL and headers of a previewed request.
type PreviewRequest struct {
	Method  string           `json:"method" doc:"The HTTP method."`
	URL     string           `json:"url,omitempty" doc:"The URL, masked as in an attempt's details. Without webhook_id, only the computed path and query. The values of a saved request transform are left out for keys without webhooks:manage."`
	Headers []history.Header `json:"headers" doc:"The headers of a first attempt, masked as in an attempt's details."`
}

// Preview evaluates a filter and a transform without storing or sending anything.
func (s *Service) Preview(ctx context.Context, c *access.Principal, in PreviewInput) (*PreviewResult, error) {
	if err := s.gate.Begin(c, operation.Preview, &in); err != nil {
		return nil, err
	}
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	byDefault, err := s.profiles.DefaultProfile(ctx)
	if err != nil {
		return nil, err
	}
	ep := surehook.Endpoint{Tenant: tenant, Profile: byDefault.Name, ProfileDefinition: byDefault.Definition, Envelope: surehook.EnvelopeStandard}
	if tenant == "" {
		ep.Partner = c.Partner()
	}
	if in.WebhookID != "" {
		saved, err := s.policy.Endpoint(ctx, c, in.WebhookID)
		if err != nil {
			return nil, err
		}
		ep = *saved
	}
	ep.Filter, ep.Transform = *cmp.Or(in.Filter.Patch(""), &ep.Filter), *cmp.Or(in.Transform.Patch(""), &ep.Transform)
	if in.RequestTransform.Set {
		ep.RequestTransform = *in.RequestTransform.Patch("")
	} else if !c.EditsTransforms() {
		ep.RequestTransform = "" // its values and errors can quote it
	}
	if err := checkPreviewFeatures(c, &ep, &in); err != nil {
		return nil, err
	}
	if err := overrideContentType(&ep, in.ContentType); err != nil {
		return nil, err
	}
	ev, err := s.previewEvent(ctx, c, &in, cmp.Or(tenant, ep.Tenant))
	if err != nil {
		return nil, err
	}
	p, err := s.e.Preview(ctx, &ep, ev)
	if err != nil {
		return nil, qualifyExampleError(err)
	}
	out := &PreviewResult{Matched: p.Matched, MissingField: p.MissingField, FilterError: p.FilterError, TransformError: p.TransformError,
		RequestTransformError: p.RequestTransformError}
	body := p.Body
	usesSavedTransform := ep.Transform != "" && !in.Transform.Set
	if usesSavedTransform && !c.EditsTransforms() {
		body = []byte(c.ForManagers(string(body)))
		out.TransformError = c.ForManagers(out.TransformError)
	}
	text, binary := apitypes.TextOrBytes(body)
	out.Body = text
	out.BodyBase64 = base64.StdEncoding.EncodeToString(binary)
	if request := history.ViewRequest(p.Request, ""); request != nil {
		out.Request = &PreviewRequest{Method: request.Method, URL: request.URL, Headers: request.Headers}
	}
	return out, nil
}

func overrideContentType(ep *surehook.Endpoint, contentType string) error {
	const name = "Content-Type"
	switch {
	case contentType == "":
		return nil
	case ep.Pulled():
		return surehook.Invalid("content_type", "must be omitted: a pull endpoint receives no requests")
	case !egress.ValidHeader(name, contentType):
		return surehook.Invalid("content_type", "contains a line break or another control character")
	}
	headers := map[string]string{name: contentType}
	for other, value := range ep.Headers {
		if !strings.EqualFold(other, name) {
			headers[other] = value
		}
	}
	ep.Headers = headers
	return nil
}

// qualifyExampleError turns the engine's path for an event's field into the request's.
func qualifyExampleError(err error) error {
	if e, ok := errors.AsType[*surehook.Error](err); ok && e.Code == surehook.InvalidRequest && len(e.Fields) > 0 {
		if f := e.Fields[0]; f.Path == "type" || f.Path == "data" || strings.HasPrefix(f.Path, "subjects") {
			return surehook.Invalid("event."+f.Path, f.Message)
		}
	}
	return err
}

func (s *Service) previewEvent(ctx context.Context, c *access.Principal, in *PreviewInput, tenant string) (*surehook.Event, error) {
	switch {
	case in.EventID == "" && in.Event == nil:
		return nil, surehook.Invalid("event", "is required unless event_id is given")
	case in.EventID != "" && in.Event != nil:
		return nil, surehook.Invalid("event", "cannot be combined with event_id")
	case in.Event != nil:
		return s.exampleEvent(ctx, c, in.Event, tenant)
	}
	ev, err := storage.RequireIntact(s.policy.Event(ctx, c, apitypes.ByEvent{ID: in.EventID, TenantID: tenant}))
	if err != nil {
		return nil, err
	}
	eventType, err := s.policy.ContentType(ctx, ev)
	if err != nil {
		return nil, err
	}
	return ev, s.policy.PermitTypes(ctx, c, []string{eventType})
}

func (s *Service) exampleEvent(ctx context.Context, c *access.Principal, in *ExampleEvent, tenant string) (*surehook.Event, error) {
	data := in.Data
	for _, t := range surehook.OperationalEventTypes() {
		if len(data) == 0 && t.Name == in.Type {
			data = t.Example
		}
	}
	if len(data) == 0 {
		t, err := s.policy.EventType(ctx, c, in.Type)
		if surehook.CodeOf(err) == surehook.NotFound || err == nil && len(t.Example) == 0 {
			err = surehook.Invalid("event.data", "is required, because the catalog has no example of this type")
		}
		if err != nil {
			return nil, err
		}
		data = t.Example
	}
	return &surehook.Event{Tenant: tenant, Type: in.Type, Subjects: in.Subjects, Data: data}, nil
}
