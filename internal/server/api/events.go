package api

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// EventInput is an event to publish.
type EventInput struct {
	ID         string          `json:"id,omitempty" maxLength:"200" doc:"The event ID, sent as webhook-id. Up to 200 letters, digits, underscores, colons and hyphens. Generated if omitted. Publishing the same ID again within a tenant creates no new event."`
	Type       string          `json:"type" maxLength:"128" doc:"The event type: dot-separated names made of letters, digits and the characters - _ / and :. It does not have to be in the catalog." example:"order.paid"`
	Data       json.RawMessage `json:"data" doc:"The payload: any JSON value up to 9990 levels deep. It is delivered byte for byte."`
	TenantID   string          `json:"tenant_id,omitempty" doc:"The event's tenant. Defaults to the API key's tenant. With a platform key, omit it to publish a platform event."`
	IdentityID string          `json:"identity_id,omitempty" doc:"The user or account that the event is about, for filtering and erasure."`
	Owner      string          `json:"owner,omitempty" doc:"The ordered sequence that the event belongs to. Defaults to identity_id."`
	Subjects   []string        `json:"subjects,omitempty" maxItems:"16" doc:"The resources that the event is about, for filtering."`
	OccurredAt *time.Time      `json:"occurred_at,omitempty" doc:"When the event occurred, in RFC 3339 format. Defaults to now."`
}

// BatchInput is up to a thousand events.
type BatchInput struct {
	Events []EventInput `json:"events" maxItems:"1000" doc:"The events. Each is accepted or rejected separately, and the accepted events are stored in one transaction."`
}

// Receipt tells what became of an event.
type Receipt struct {
	ID         string `json:"id" doc:"The event's ID."`
	Duplicate  bool   `json:"duplicate" doc:"Whether an event with the same ID and content already existed."`
	Deliveries int    `json:"deliveries" doc:"The number of endpoints visible to the API key that will receive the event. It is 0 for a duplicate, or while earlier events of the same owner are in the outbox."`
}

// BatchResult is a receipt, or why the event was refused.
type BatchResult struct {
	ID         string      `json:"id,omitempty" doc:"The event's ID."`
	Duplicate  bool        `json:"duplicate,omitempty" doc:"Whether the event already existed."`
	Deliveries int         `json:"deliveries,omitempty" doc:"The number of endpoints that will receive the event."`
	Error      *BatchError `json:"error,omitempty" doc:"Why the event was rejected. If present, it is the only field."`
}

// BatchOutput is what became of a batch.
type BatchOutput struct {
	Results []BatchResult `json:"results" doc:"One result for each event, in request order."`
}

// BatchError is one event's refusal.
type BatchError struct {
	Code    surehook.ErrorCode    `json:"code" doc:"The error code."`
	Message string                `json:"message" doc:"A human-readable message."`
	Errors  []surehook.FieldError `json:"errors,omitempty" doc:"The invalid fields."`
}

func (s *server) events() {
	raw(s, op{method: "POST", path: "/v1/events", id: "publishEvent", tag: "Events", perm: surehook.PermEventsWrite, status: http.StatusAccepted,
		summary: "Publish an event", about: "Stores the event durably, then delivers it to every matching endpoint. Also accepts a CloudEvent 1.0 in structured or binary mode.",
		also: map[string]any{mediaCloudEvent: CloudEventInput{}}}, EventInput{}, Receipt{}, s.publishOne)
	raw(s, op{method: "POST", path: "/v1/events/batch", id: "publishEvents", tag: "Events", perm: surehook.PermEventsWrite, status: http.StatusAccepted,
		summary: "Publish a batch of events", about: "Accepts up to 1,000 events. Each is accepted or rejected separately, so check every result. For openapi-python-client, see docs/api.md.",
		also: map[string]any{mediaBatch: []CloudEventInput{}}}, BatchInput{}, BatchOutput{}, s.publishMany)
	route(s, op{method: "GET", path: "/v1/events", id: "listEvents", tag: "Events", perm: surehook.PermRead, summary: "List events",
		about: "Returns events without their data, newest first. Unless `status` is pending or dead, one page searches at most 50,000 events for `type` or `subject`, or 5,000 deliveries for `webhook_id`. A page can therefore be short or empty and still have `next`."}, s.listEvents)
	route(s, op{method: "GET", path: "/v1/events/{id}", id: "getEvent", tag: "Events", perm: surehook.PermRead, summary: "Get an event",
		about: "Returns the event with its data exactly as published.", out: EventView{}}, s.getEvent)
	route(s, op{method: "GET", path: "/v1/events/{id}/deliveries", id: "listEventDeliveries", tag: "Events", perm: surehook.PermRead,
		summary: "List an event's deliveries"}, s.eventDeliveries)
	route(s, op{method: "GET", path: "/v1/events/{id}/attempts", id: "listEventAttempts", tag: "Events", perm: surehook.PermRead,
		summary: "List an event's attempts"}, s.eventAttempts)
	route(s, op{method: "GET", path: "/v1/events/{id}/attempts/{attempt_id}", id: "getAttempt", tag: "Events", perm: surehook.PermRead,
		summary: "Get an attempt", about: "Returns the attempt with its request and response. Credentials and the signature are masked."}, s.getAttempt)
}

// EventView is an event as it is shown.
type EventView struct {
	ID         string          `json:"id" doc:"The object's ID."`
	Alias      string          `json:"alias,omitempty" doc:"Present if another tenant used the same event ID first. Partner and platform endpoints receive the alias as webhook-id. To get such an event with a partner key, use the alias or pass tenant_id."`
	Type       string          `json:"type" doc:"The event's type."`
	TenantID   text            `json:"tenant_id" doc:"The tenant's ID."`
	IdentityID text            `json:"identity_id" doc:"The user or account that the event is about, for filtering and erasure."`
	Owner      text            `json:"owner" doc:"The ordered sequence that the event belongs to."`
	Sequence   ordinal         `json:"sequence" doc:"The event's position among its owner's events, starting at 1 without gaps. Null if it has no owner."`
	Subjects   []string        `json:"subjects,omitempty" doc:"The resources that the event is about, for filtering."`
	OccurredAt stamp           `json:"occurred_at" doc:"When the event occurred."`
	CreatedAt  stamp           `json:"created_at" doc:"When the event was accepted."`
	Erased     bool            `json:"erased,omitempty" doc:"Whether the event's data was erased."`
	Deliveries *Fate           `json:"deliveries,omitempty" doc:"Delivery counts for the endpoints visible to the API key. Present only in lists."`
	CloudEvent json.RawMessage `json:"cloudevent,omitempty" doc:"The attributes of a CloudEvent: source, subject, time, datacontenttype, dataschema and extensions. Absent in lists."`
	Data       json.RawMessage `json:"data,omitempty" doc:"The data as published. A CloudEvent's binary data is a base64 string. Absent in lists."`
}

// Fate is what became of an event: its deliveries by status.
type Fate struct {
	Pending   int  `json:"pending"`
	Succeeded int  `json:"succeeded"`
	Dead      int  `json:"dead"`
	More      bool `json:"more,omitempty" doc:"Whether a count was capped at 100."`
}

// mostFates is how far the deliveries of an event are counted.
const mostFates = 100

func viewFate(f surehook.Fate) *Fate {
	return &Fate{min(f.Pending, mostFates), min(f.Succeeded, mostFates), min(f.Dead, mostFates), max(f.Pending, f.Succeeded, f.Dead) > mostFates}
}

func viewEvent(c *call, e *surehook.Event) EventView {
	v := EventView{ID: e.ID, Type: e.Type, TenantID: text(e.Tenant), IdentityID: text(e.Identity), Owner: text(e.Owner), Sequence: ordinal(e.Sequence), Subjects: e.Subjects,
		OccurredAt: stamp(e.OccurredAt), CreatedAt: stamp(e.CreatedAt), Erased: e.Erased}
	if c.tenant() == "" { // no tenant need know that another one has its id
		v.Alias = e.Alias
	}
	v.CloudEvent, _, _, _ = surehook.SplitCloudEvent(e.Data)
	return v
}

type eventsIn struct {
	Listing
	TenantID  string    `query:"tenant_id" doc:"Only results for this tenant."`
	Type      string    `query:"type" doc:"Only events of this type. To match a prefix, put * after a dot, slash or colon."`
	Subject   string    `query:"subject" maxLength:"256" doc:"Only events with this subject. Add since and until to speed up the search."`
	Since     time.Time `query:"since" doc:"Only events accepted at or after this time."`
	Until     time.Time `query:"until" doc:"Only events accepted before this time."`
	WebhookID string    `query:"webhook_id" doc:"Only events with a delivery to this endpoint."`
	Status    string    `query:"status" enum:"pending,succeeded,dead" doc:"Only events with a delivery in this status, to webhook_id or to any endpoint visible to the API key."`
}

func (s *server) listEvents(ctx context.Context, c *call, in *eventsIn) (*listOut[EventView], error) {
	p, err := in.page("events")
	if err != nil {
		return nil, err
	}
	tenant, err := c.scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	f := surehook.EventFilter{Tenant: tenant, Partner: c.partner(), Type: in.Type, Subject: in.Subject, Since: in.Since, Until: in.Until,
		Status: surehook.DeliveryStatus(in.Status), For: c.viewer()}
	if in.WebhookID != "" {
		ep, err := s.endpoint(ctx, c, in.WebhookID)
		if err != nil {
			return nil, err
		}
		f.Endpoint, f.Tenant = ep.Key, cmp.Or(f.Tenant, ep.Tenant) // it gets no other tenant's
	}
	if (f.Type != "" || f.Subject != "" || f.Endpoint != 0) && (f.Status == "" || f.Status == surehook.Succeeded) { // no index has these
		most := s.opt.LookThrough
		if f.Endpoint != 0 {
			most = (most + 9) / 10 // each costs more
		}
		if f.Above, err = s.store.EventBelow(ctx, f, p.Cursor, most); err != nil {
			return nil, err
		}
	}
	rows, err := s.store.ListEvents(ctx, f, p)
	if err != nil {
		return nil, err
	}
	keys := make([]int64, len(rows))
	for i, e := range rows {
		keys[i] = e.Key
	}
	fates, err := s.store.Fates(ctx, keys, c.viewer(), mostFates+1)
	if err != nil {
		return nil, err
	}
	out := paged("events", p, rows, func(e *surehook.Event) int64 { return e.Key }, func(e *surehook.Event) (EventView, bool) {
		v := viewEvent(c, e)
		v.Deliveries = viewFate(fates[e.Key])
		return v, c.seesEvent(e)
	})
	if out.Body.Next == "" && f.Above > 0 {
		out.Body.Next = cursor("events", f.Above)
	}
	return out, nil
}

// ByEvent names an event.
type ByEvent struct {
	ID       string `path:"id" doc:"The event's ID."`
	TenantID string `query:"tenant_id" doc:"The event's tenant. Needed only if several tenants use the same event ID."`
}

// findEvent reads an event that the caller may see.
func (s *server) findEvent(ctx context.Context, c *call, in ByEvent) (*surehook.Event, error) {
	tenant, err := c.scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	var of *string
	if tenant != "" {
		of = &tenant
	}
	ev, err := s.store.Event(ctx, of, in.ID)
	if err == nil && !c.seesEvent(ev) {
		err = surehook.Errorf(surehook.NotFound, "no such event")
	}
	return ev, err
}

// getEvent writes its answer by hand: encoding/json would compact the data.
func (s *server) getEvent(ctx context.Context, c *call, in *ByEvent) (*rawOut, error) {
	ev, err := s.findEvent(ctx, c, *in)
	if err != nil {
		return nil, err
	}
	head, err := json.Marshal(viewEvent(c, ev))
	if err != nil {
		return nil, err
	}
	if ev.Erased {
		return &rawOut{ContentType: "application/json", Body: head}, nil
	}
	body := slices.Concat(head[:len(head)-1], []byte(`,"data":`), ev.Content(), []byte{'}'})
	return &rawOut{ContentType: "application/json", Body: body}, nil
}

// rawOut is an answer whose bytes are ready.
type rawOut struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

// EventPage asks for a page of what belongs to an event.
type EventPage struct {
	ByEvent
	Listing
}

func (s *server) eventDeliveries(ctx context.Context, c *call, in *EventPage) (*listOut[DeliveryView], error) {
	p, err := in.page("event-deliveries")
	if err != nil {
		return nil, err
	}
	ev, err := s.findEvent(ctx, c, in.ByEvent)
	if err != nil {
		return nil, err
	}
	read := func(p surehook.Page) ([]surehook.DeliveryView, error) { return s.store.EventDeliveries(ctx, ev.Key, p) }
	return sifted("event-deliveries", p, read, func(d surehook.DeliveryView) int64 { return d.EndpointKey }, s.deliveryFor(ctx, c))
}

type eventAttemptsIn struct {
	EventPage
	WebhookID string `query:"webhook_id" doc:"Only attempts to this endpoint."`
}

func (s *server) eventAttempts(ctx context.Context, c *call, in *eventAttemptsIn) (*listOut[AttemptView], error) {
	p, err := in.page("event-attempts")
	if err != nil {
		return nil, err
	}
	ev, err := s.findEvent(ctx, c, in.ByEvent)
	if err != nil {
		return nil, err
	}
	endpoint := int64(0)
	if in.WebhookID != "" {
		ep, err := s.endpoint(ctx, c, in.WebhookID)
		if err != nil {
			return nil, err
		}
		endpoint = ep.Key
	}
	read := func(p surehook.Page) ([]surehook.Attempt, error) {
		return s.store.EventAttempts(ctx, ev.Key, endpoint, p)
	}
	visible := s.visibleEndpoints(ctx, c)
	return sifted("event-attempts", p, read, func(a surehook.Attempt) int64 { return a.Key },
		func(a surehook.Attempt) (AttemptView, bool) {
			return s.viewAttempt(ctx, c, &a), visible(a.EndpointKey, a.EndpointID)
		})
}
