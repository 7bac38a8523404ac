package svix

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

const (
	requestKeyLifetime = 12 * time.Hour
	maxRetentionHours  = 90 * 24
	maxMessageChannels = 5
)

// MessageInput is an event as the Svix API publishes it.
type MessageInput struct {
	EventID        *string           `json:"eventId"`
	EventType      string            `json:"eventType"`
	Payload        json.RawMessage   `json:"payload"`
	Data           json.RawMessage   `json:"data"` // Svix's other name for payload
	Channels       []string          `json:"channels"`
	Tags           MessageTags       `json:"tags"`
	Application    *ApplicationInput `json:"application"`
	DeliverAt      *json.RawMessage  `json:"deliverAt"`
	RetentionDays  *int              `json:"payloadRetentionPeriod"`
	RetentionHours *int              `json:"payloadRetentionHours"`
	Params         struct {
		RawPayload json.RawMessage   `json:"rawPayload"`
		Headers    map[string]string `json:"headers"`
	} `json:"transformationsParams"`
	Import *struct {
		ImportedResource
		Endpoints []string `json:"endpoints"`
	} `json:"surehookImport"`
}

const (
	maxTags = 100

	// MaxTagBytes is the length limit of a message's tag.
	MaxTagBytes = 512
)

// MessageTags are the tags of a message that can be stored and searched for. Self-hosted
// Svix ignores the field, so no value of it may cost the publisher a message.
type MessageTags []string

// UnmarshalJSON keeps the first maxTags usable tags, and ignores everything else.
func (t *MessageTags) UnmarshalJSON(data []byte) error {
	*t = nil
	for _, tag := range gjson.ParseBytes(data).ForEach {
		if len(*t) == maxTags {
			break
		}
		if usableTag(tag.Str) {
			*t = append(*t, tag.Str)
		}
	}
	return nil
}

// usableTag excludes the sequence that starts a stored tag, which would make searches match wrongly.
func usableTag(tag string) bool {
	return tag != "" && len(tag) <= MaxTagBytes && !strings.Contains(tag, `"#`)
}

// CreateMessageRequest is the input of CreateMessage.
type CreateMessageRequest struct {
	App            string
	IdempotencyKey string
	Trace          string // the publisher's traceparent
	TraceState     string
	Body           MessageInput
	Malformed      error // why Body could not be decoded
}

// CreateMessage publishes a message. A repeated idempotency key returns the first message,
// whatever the body. The key is stored with the event, and looked up only after a failure.
func (s *Service) CreateMessage(ctx context.Context, c *access.Principal, in CreateMessageRequest) (*surehook.Event, error) {
	if err := cmp.Or(s.gate.Admit(c, operation.CreateMessage), validation.CheckIdempotencyKey(in.IdempotencyKey)); err != nil {
		return nil, err
	}
	key := ""
	if in.IdempotencyKey != "" {
		sum := sha256.Sum256([]byte(c.Key.ID + "\x00" + in.App + "\x00" + in.IdempotencyKey))
		key = base64.RawURLEncoding.EncodeToString(sum[:12])
	}
	ev, err := s.newMessage(ctx, c, &in, key)
	for range 3 {
		if ev != nil {
			if err = s.storeMessage(ctx, ev); err == nil {
				return ev, nil
			}
		}
		if surehook.CodeOf(err) == surehook.Unavailable {
			return nil, err
		}
		first, lookupErr := s.keyHolder(ctx, key, s.now().Add(-requestKeyLifetime))
		if lookupErr != nil {
			return nil, lookupErr
		}
		if first != nil && c.SeesEvent(first, s.policy.StoreNow()) {
			return first, nil
		}
		if surehook.CodeOf(err) == surehook.TenantQuota {
			return nil, s.overQuota(ctx, ev, err)
		}
		if !errors.Is(err, messagelog.ErrKeyTaken) {
			return nil, err
		}
		other, lookupErr := s.keyHolder(ctx, messagelog.UIDKey(ev.Tenant, ev.Message.UID), time.Time{})
		if lookupErr != nil {
			return nil, lookupErr
		}
		if other != nil {
			return nil, err
		}
	}
	return nil, surehook.Errorf(surehook.Unavailable, "concurrent requests use the same idempotency key or eventId; try again")
}

// storeMessage publishes a message whose payload has been validated. That happens earlier, so that
// an invalid message creates no application.
func (s *Service) storeMessage(ctx context.Context, ev *surehook.Event) error {
	receipts, err := s.e.EnqueueValidated(ctx, *ev)
	if err != nil {
		return err
	}
	return receipts[0].Err
}

// overQuota returns the error for a message that its quota refused. A repeated eventId
// is a conflict, as it is without a quota.
func (s *Service) overQuota(ctx context.Context, ev *surehook.Event, refusal error) error {
	first, err := s.keyHolder(ctx, messagelog.UIDKey(ev.Tenant, ev.Message.UID), time.Time{})
	if err != nil {
		return err
	}
	if first != nil {
		return messagelog.ErrKeyTaken
	}
	return refusal
}

// keyHolder returns the message that holds a key, if any. It releases the key if that
// message is gone or was created before since.
func (s *Service) keyHolder(ctx context.Context, key string, since time.Time) (*surehook.Event, error) {
	if key == "" {
		return nil, nil
	}
	holder, err := s.store.KeyHolder(ctx, key)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	ev, err := storage.AllowDamaged(s.store.EventByKey(ctx, holder))
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && ev.OccurredAt.Before(since) {
		return nil, s.store.ReleaseKey(ctx, key, holder)
	}
	return ev, err
}

func (s *Service) blankMessage(eventType string, payload []byte) *surehook.Event {
	return &surehook.Event{ID: svixid.FromNative(svixid.Message, s.e.NewID("evt")), Type: eventType, Data: payload,
		OccurredAt: s.now().UTC().Truncate(time.Millisecond), Message: &surehook.Message{}}
}

func (s *Service) newMessage(ctx context.Context, c *access.Principal, req *CreateMessageRequest, key string) (*surehook.Event, error) {
	in := &req.Body
	if in.Payload == nil {
		in.Payload = in.Data
	}
	ev := s.blankMessage(in.EventType, in.Payload)
	ev.Trace = req.Trace
	ev.TraceState = req.TraceState
	if err := cmp.Or(req.Malformed, in.setLabels(ev), in.setPayload(ev), in.setRetention(ev.Message), in.setDeliverAt(ev, s.policy.StoreNow())); err != nil {
		return nil, err
	}
	content := ev.Data
	if ev.Message.Raw {
		if raw := messagelog.Payload(ev); json.Valid(raw) {
			content = raw
		}
	}
	if err := s.types.CheckData(ctx, ev.Type, content, &validator.Budget{}); err != nil {
		return nil, err
	}
	app, err := s.ensureApplication(ctx, c, req.App, in.Application)
	if err == nil && in.Import != nil {
		err = s.importMessage(ctx, c, app, in, ev)
	}
	if err != nil {
		return nil, err
	}
	ev.Tenant, ev.Message.RequestKey = app.ID, key
	return ev, nil
}

func (in *MessageInput) setLabels(ev *surehook.Event) error {
	if len(in.Channels) > maxMessageChannels || in.Channels != nil && len(in.Channels) == 0 {
		return surehook.Invalid("channels", "must have 1 to 5 entries, or be null")
	}
	for _, channel := range in.Channels {
		if err := svixid.CheckName("channels", channel); err != nil {
			return err
		}
	}
	if in.EventID != nil {
		if err := svixid.CheckUID("eventId", svixid.Message, *in.EventID); err != nil {
			return err
		}
		ev.Message.UID = *in.EventID
	}
	ev.Subjects, ev.Message.Tags = in.Channels, in.Tags
	return svixid.CheckName("eventType", in.EventType)
}

func (in *MessageInput) setDeliverAt(ev *surehook.Event, now time.Time) error {
	if in.DeliverAt == nil {
		return nil
	}
	var at time.Time
	err := at.UnmarshalJSON(*in.DeliverAt)
	if err != nil {
		return surehook.Invalid("deliverAt", "must be an RFC 3339 time, such as 2026-01-31T12:00:00Z")
	}
	ev.DeliverAt, err = accept.DeliverAt("deliverAt", at, now)
	return err
}

func shortText(s string) bool {
	return s != "" && len(s) <= 128 && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

func (in *MessageInput) setPayload(ev *surehook.Event) error {
	for name, value := range in.Params.Headers {
		if _, _, err := mime.ParseMediaType(value); err != nil || !shortText(value) || !strings.EqualFold(name, "content-type") {
			return surehook.Invalid("transformationsParams.headers", "may only set content-type, to a media type of at most 128 characters")
		}
		ev.Message.ContentType = value
	}
	switch raw := in.Params.RawPayload; {
	case len(raw) == 0 || string(raw) == "null":
		return checkObject(in.Payload)
	case raw[0] != '"':
		return surehook.Invalid("transformationsParams.rawPayload", "must be a string")
	}
	ev.Data, ev.Message.Raw = in.Params.RawPayload, true
	return nil
}

func checkObject(payload []byte) error {
	if len(payload) == 0 || payload[0] != '{' {
		return surehook.Invalid("payload", "must be a JSON object")
	}
	return nil
}

// setRetention prefers the hours, because clients add a default number of days.
func (in *MessageInput) setRetention(m *surehook.Message) error {
	switch days, hours := in.RetentionDays, in.RetentionHours; {
	case days != nil && (*days < 5 || *days > maxRetentionHours/24):
		return surehook.Invalid("payloadRetentionPeriod", "must be 5 to 90")
	case hours != nil && (*hours < 1 || *hours > maxRetentionHours):
		return surehook.Invalid("payloadRetentionHours", "must be 1 to 2160")
	case hours != nil:
		m.RetentionHours = *hours
	case days != nil:
		m.RetentionHours = *days * 24
	}
	return nil
}

// importMessage keeps the original time only for display: retention and retries count from now.
func (s *Service) importMessage(ctx context.Context, c *access.Principal, app *surehook.Tenant, in *MessageInput, ev *surehook.Event) error {
	identity, err := in.Import.identity(c, svixid.Message)
	if err != nil {
		return err
	}
	m := ev.Message
	if ev.ID, m.Directed = identity.ID, true; identity.CreatedAt != nil {
		m.OriginalTime = *identity.CreatedAt
	}
	for i, id := range in.Import.Endpoints {
		ep, err := s.appEndpoint(ctx, c, app, id)
		if surehook.CodeOf(err) == surehook.NotFound {
			return surehook.Invalid(fmt.Sprintf("surehookImport.endpoints[%d]", i), "is not an endpoint of the application")
		} else if err != nil {
			return err
		}
		m.Endpoints = append(m.Endpoints, ep.Key)
	}
	slices.Sort(m.Endpoints)
	m.Endpoints = slices.Compact(m.Endpoints)
	return nil
}

// ExampleRequest is the input of SendExample.
type ExampleRequest struct {
	MessagePath `json:"-"`
	EventType   string           `json:"eventType"`
	Index       int              `json:"exampleIndex" minimum:"0"`
	Payload     *json.RawMessage `json:"payload"` // replaces the example

	IdempotencyKey string `json:"-"`
}

// SendExample publishes an event type's example to one endpoint.
func (s *Service) SendExample(ctx context.Context, c *access.Principal, in ExampleRequest) (*surehook.Event, error) {
	at, err := s.beginMessages(ctx, c, operation.SendExample, &in, in.MessagePath)
	if err != nil {
		return nil, err
	}
	// Only the ID is saved, so a repeat cannot show a payload that was erased since.
	var sent *surehook.Event
	id, err := idempotency.DoByURL(ctx, s.saved, c, "example:"+at.endpoint.ID, in.IdempotencyKey, func() (_ *string, err error) {
		if sent, err = s.publishExample(ctx, c, at, &in); err != nil {
			return nil, err
		}
		return &sent.ID, nil
	})
	if err != nil {
		return nil, err
	}
	if sent != nil {
		return sent, nil
	}
	return s.findMessage(ctx, at.app.ID, *id)
}

func (s *Service) publishExample(ctx context.Context, c *access.Principal, at messageScope, in *ExampleRequest) (_ *surehook.Event, err error) {
	if err := svixid.CheckName("eventType", in.EventType); err != nil {
		return nil, err
	}
	if err := s.permitExample(ctx, c, in); err != nil {
		return nil, err
	}
	ev := s.blankMessage(in.EventType, nil)
	if in.Payload == nil {
		ev.Data, err = s.exampleOf(ctx, c, in.EventType, in.Index)
	} else {
		ev.Data = *in.Payload
		err = cmp.Or(checkObject(ev.Data), s.types.CheckData(ctx, ev.Type, ev.Data, &validator.Budget{}))
	}
	if err != nil {
		return nil, err
	}
	ev.Tenant, ev.Message.Directed, ev.Message.Endpoints = at.app.ID, true, []int64{at.endpoint.Key}
	ev.Message.Example = true
	if in.Payload != nil {
		ev.Partner = s.e.Partner(ev.Tenant)
		if err := s.parts.ChargeTestData(ctx, ev); err != nil {
			return nil, err
		}
	}
	return ev, s.storeMessage(ctx, ev)
}

// permitExample limits a caller who cannot publish to the catalog's examples of the types that it may receive.
func (s *Service) permitExample(ctx context.Context, c *access.Principal, in *ExampleRequest) error {
	if c.Allowed(operation.CreateMessage) {
		return nil
	}
	if in.Payload != nil {
		return surehook.Errorf(surehook.Forbidden, "an app token can send only an event type's own example; omit payload")
	}
	return s.policy.PermitTypes(ctx, c, []string{svixid.StoredType(in.EventType)})
}

// PrecheckMessage reports whether an endpoint of the application would get a message.
func (s *Service) PrecheckMessage(ctx context.Context, c *access.Principal, in CreateMessageRequest) (bool, error) {
	ev := s.blankMessage(svixid.StoredType(in.Body.EventType), nil)
	at, err := s.beginMessages(ctx, c, operation.PrecheckMessage, nil, MessagePath{App: in.App})
	if err := cmp.Or(err, in.Malformed, in.Body.setLabels(ev), in.Body.setDeliverAt(ev, s.policy.StoreNow())); err != nil {
		return false, err
	}
	ev.Tenant = at.app.ID
	return s.e.Subscribed(ev), nil
}
