package sources

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/publish"
	"github.com/surehook/surehook/internal/source"
)

// SourcePreviewInput selects the settings and the message of a source's preview.
type SourcePreviewInput struct {
	Source    string         `json:"source,omitempty" maxLength:"200" doc:"The source whose settings to use. Omit it to try a broker source that does not exist yet."`
	Transform string         `json:"transform,omitempty" doc:"A transform to use instead of the source's."`
	TenantID  string         `json:"tenant_id,omitempty" maxLength:"200" doc:"A tenant to use instead of the source's."`
	RefusalID string         `json:"refusal_id,omitempty" maxLength:"200" doc:"A refused message of the source. Pass either refusal_id or message."`
	Message   *SampleMessage `json:"message,omitempty" doc:"A sample message."`
}

// SampleMessage is a broker's message or a webhook that exists only for a preview.
type SampleMessage struct {
	Body    string            `json:"body,omitempty" doc:"The message's body."`
	Base64  bool              `json:"base64,omitempty" doc:"Whether body is in base64."`
	Key     string            `json:"key,omitempty" doc:"Kafka's key, RabbitMQ's routing key or SQS's message group."`
	Headers map[string]string `json:"headers,omitempty" doc:"The headers or message attributes."`
	Query   string            `json:"query,omitempty" maxLength:"65536" doc:"The query of a webhook's URL, such as order=17&step=paid."`
}

// SourcePreview is what a source would do with a message.
type SourcePreview struct {
	Result string              `json:"result" enum:"accepted,skipped,refused" doc:"skipped: the transform returned null or an empty list, or the refusal's tenant has been erased."`
	Reason apitypes.NullString `json:"reason" doc:"Why the message is refused."`
	Event  *PreviewedEvent     `json:"event,omitempty" doc:"The event of an accepted message, or the first of its events."`

	Events []PreviewedEvent `json:"events,omitempty" doc:"All events of an accepted message that has several."`
}

// PreviewedEvent is an event that was not stored.
type PreviewedEvent struct {
	ID         apitypes.NullString `json:"id" doc:"Null if it would come from an identity that the message does not have."`
	Type       string              `json:"type" doc:"The event's type."`
	TenantID   apitypes.NullString `json:"tenant_id" doc:"The event's tenant."`
	IdentityID apitypes.NullString `json:"identity_id" doc:"The identity that the event is about."`
	Owner      apitypes.NullString `json:"owner" doc:"The key of the event's sequence."`
	Subjects   []string            `json:"subjects" doc:"The resources that the event is about."`
	OccurredAt apitypes.Timestamp  `json:"occurred_at" doc:"When it occurred, if the message or an outbox row's created_at says so."`
	DeliverAt  apitypes.Timestamp  `json:"deliver_at" doc:"When it would be delivered, if it is scheduled."`
	Data       json.RawMessage     `json:"data" doc:"The event's data."`

	Headers    map[string]string `json:"headers,omitempty" doc:"The headers that endpoints would get with it."`
	WebhookIDs []string          `json:"webhook_ids,omitempty" doc:"The only endpoints that would get it, as the message names them."`
}

// PreviewSource decodes and validates a message as a source does, and stores nothing.
func (s *Service) PreviewSource(ctx context.Context, c *access.Principal, in SourcePreviewInput) (*SourcePreview, error) {
	if err := s.gate.Begin(c, operation.PreviewSource, &in); err != nil {
		return nil, err
	}
	config, err := s.previewedSource(&in)
	if err != nil {
		return nil, err
	}
	message, refusalKey, err := s.previewedMessage(ctx, &in, config.Outbox)
	if err != nil {
		return nil, err
	}
	decoded, err := s.opt.DecodeMessage(&config, message)
	if err != nil {
		return refusedPreview(err), nil
	}
	p := sourcePublisher{s: s.intake, tenant: config.Tenant}
	if in.RefusalID != "" && config.Outbox == nil {
		erased, err := s.opt.Sources.Erasures(ctx, in.Source)
		if err != nil {
			return nil, err
		}
		if decoded, _, err = p.splitErased(ctx, decoded, refusalKey, erased); err != nil {
			return nil, err
		}
	}
	return p.preview(ctx, decoded)
}

func (p sourcePublisher) preview(ctx context.Context, m SourceMessage) (*SourcePreview, error) {
	if len(m) == 0 {
		return &SourcePreview{Result: "skipped"}, nil
	}
	for i := range m {
		err := p.validate(ctx, m, i)
		if err == nil && len(m) == 1 {
			err = p.s.e.CheckEvent(ctx, m[i].Event)
		}
		if publish.RefusesContent(err) {
			return refusedPreview(m.explain(&m[i], err)), nil
		}
		if err != nil {
			return nil, err
		}
	}
	views := apitypes.MapSlice(m, previewedEvent)
	out := &SourcePreview{Result: "accepted", Event: &views[0]}
	if len(views) > 1 {
		out.Events = views
	}
	return out, nil
}

func previewedEvent(decoded SourceEvent) PreviewedEvent {
	ev := &decoded.Event
	view := PreviewedEvent{Type: ev.Type, TenantID: apitypes.NullString(ev.Tenant), IdentityID: apitypes.NullString(ev.Identity), Owner: apitypes.NullString(ev.Owner),
		Subjects: append([]string{}, ev.Subjects...), OccurredAt: apitypes.Timestamp(ev.OccurredAt), DeliverAt: apitypes.Timestamp(ev.DeliverAt), Data: ev.Content(),
		Headers: ev.Headers, WebhookIDs: ev.WebhookIDs}
	if !decoded.RandomID {
		view.ID = apitypes.NullString(ev.ID)
	}
	return view
}

func refusedPreview(reason error) *SourcePreview {
	return &SourcePreview{Result: "refused", Reason: apitypes.NullString(reason.Error())}
}

func (s *Service) previewedSource(in *SourcePreviewInput) (config source.Config, err error) {
	if in.Source != "" {
		if config, err = s.sourceConfig(in.Source); err != nil {
			return config, err
		}
	}
	config.Tenant = cmp.Or(in.TenantID, config.Tenant)
	if in.Transform != "" {
		if config.Transform, err = expr.CompileMapping(in.Transform); err != nil {
			return config, surehook.Invalid("transform", err.Error())
		}
	}
	return config, nil
}

// previewedMessage also returns the key of a listed refusal. table is nil unless the source is an outbox.
func (s *Service) previewedMessage(ctx context.Context, in *SourcePreviewInput, table *source.OutboxTable) (*source.Message, int64, error) {
	switch {
	case in.RefusalID == "" && in.Message == nil:
		return nil, 0, surehook.Invalid("message", "is required unless refusal_id is given")
	case in.RefusalID != "" && in.Message != nil:
		return nil, 0, surehook.Invalid("message", "cannot be combined with refusal_id")
	case in.Message != nil:
		message, err := in.Message.message()
		return message, 0, err
	case in.Source == "":
		return nil, 0, surehook.Invalid("source", "is required with refusal_id")
	case table != nil:
		message, err := s.opt.RefusedRows.Message(ctx, table, in.RefusalID)
		return message, 0, err
	}
	ids, err := s.listedRefusals(ctx, in.Source, []string{in.RefusalID})
	if err != nil {
		return nil, 0, err
	}
	row, err := s.opt.Sources.Refusal(ctx, in.Source, ids[0])
	if err != nil {
		return nil, 0, err
	}
	message, err := source.RefusedMessage(row)
	if err != nil {
		return nil, 0, surehook.Invalid("refusal_id", "cannot be previewed, because "+err.Error())
	}
	return message, row.Key, nil
}

func (m *SampleMessage) message() (*source.Message, error) {
	body := []byte(m.Body)
	if m.Base64 {
		var err error
		if body, err = base64.StdEncoding.DecodeString(m.Body); err != nil {
			return nil, surehook.Invalid("message.body", "must be base64")
		}
	}
	query := source.Query(strings.TrimPrefix(m.Query, "?"))
	return &source.Message{Body: body, Envelope: source.Envelope{Key: []byte(m.Key), Headers: m.Headers, Query: query}}, nil
}
