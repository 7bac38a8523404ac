package history

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// filterCheckTime limits how long one page waits to evaluate its endpoints' filters.
const filterCheckTime = 2 * time.Second

// StatusNotSent is the status of an EventEndpoint without a delivery.
const StatusNotSent = "not_sent"

// EventEndpoint is what became of an event at one endpoint.
type EventEndpoint struct {
	WebhookID   string              `json:"webhook_id" doc:"The endpoint's ID."`
	TenantID    apitypes.NullString `json:"tenant_id" doc:"The endpoint's tenant, or null for a partner's or the platform's endpoint."`
	URL         string              `json:"url" doc:"The endpoint's URL, with its query and token-like path segments hidden. Empty if it has none."`
	Description string              `json:"description" doc:"The endpoint's description."`
	Status      string              `json:"status" doc:"One of pending, succeeded, dead (failed permanently), canceled or not_sent."`
	Reason      apitypes.NullString `json:"reason" doc:"For not_sent, one of not_subscribed, filtered, disabled, created_later, deleted, canceled, not_addressed or unknown. More values may be added."`
	Message     apitypes.NullString `json:"message" doc:"The reason as a sentence for people. For a delivery, it says if the endpoint has been deleted, or got another URL after the last attempt."`
	Delivery    *DeliveryView       `json:"delivery,omitempty" doc:"The delivery, unless the status is not_sent."`

	// Sendable reports that a replay of the event would pass the endpoint's current subscription.
	Sendable bool `json:"-"`
	// Deleted reports that an endpoint without a delivery no longer exists.
	Deleted bool `json:"-"`
}

// eventEndpointRow has at least one of its fields.
type eventEndpointRow struct {
	scoped   *storage.ScopedEndpoint
	delivery *surehook.DeliveryView
}

func (r eventEndpointRow) key() int64 {
	if r.scoped != nil {
		return r.scoped.Key
	}
	return r.delivery.EndpointKey
}

// ListEventEndpoints lists the endpoints in an event's scope and all others that have a delivery
// of it, oldest first.
func (s *Service) ListEventEndpoints(ctx context.Context, c *access.Principal, in EventPage) (*paging.List[EventEndpoint], error) {
	p, err := s.gate.BeginList(c, operation.ListEventEndpoints, &in, "event-endpoints")
	if err != nil {
		return nil, err
	}
	ev, err := s.policy.Event(ctx, c, in.ByEvent)
	if err != nil {
		return nil, err
	}
	if err := s.refuseAmbiguous(ctx, c, in.ByEvent, ev); err != nil {
		return nil, err
	}
	hidden, err := s.policy.DataForbidden(ctx, c, ev.Type, ev.Partner)
	if err != nil {
		return nil, err
	}
	filterCtx, cancel := context.WithTimeout(ctx, filterCheckTime)
	defer cancel()
	visible := s.policy.VisibleEndpoints(ctx, c)
	read := func(p surehook.Page) ([]eventEndpointRow, error) { return s.readEventEndpoints(ctx, c, ev, p) }
	return paging.Sift("event-endpoints", p, read, eventEndpointRow.key, func(r eventEndpointRow) (EventEndpoint, bool) {
		switch {
		case r.scoped == nil:
			return s.viewDelivered(s.e.Endpoint(r.key()), r.delivery), visible(r.key(), r.delivery.EndpointID)
		case !c.SeesEndpoint(r.scoped.Endpoint):
			return EventEndpoint{}, false
		case r.delivery != nil:
			v := s.viewDelivered(r.scoped.Endpoint, r.delivery)
			v.Message = apitypes.NullString(laterChange(r.scoped, r.delivery))
			return v, true
		}
		why := s.parts.Router.Exclusion(filterCtx, *r.scoped, ev)
		if hidden {
			why.MissingField = ""
		}
		return s.viewNotSent(*r.scoped, ev, why), true
	})
}

// readEventEndpoints merges a page of the event's scope with a page of its deliveries.
func (s *Service) readEventEndpoints(ctx context.Context, c *access.Principal, ev *surehook.Event, p surehook.Page) ([]eventEndpointRow, error) {
	if ev.Type == surehook.TypeTest {
		return s.readTestEndpoint(ctx, ev, p)
	}
	scope, err := s.store.EndpointsInScope(ctx, ev, c.Viewer(), p)
	if err != nil {
		return nil, err
	}
	deliveries, err := s.store.EventDeliveries(ctx, ev.Key, p)
	if err != nil {
		return nil, err
	}
	byKey := map[int64]eventEndpointRow{}
	for i := range scope {
		byKey[scope[i].Key] = eventEndpointRow{scoped: &scope[i]}
	}
	for i := range deliveries {
		row := byKey[deliveries[i].EndpointKey]
		row.delivery = &deliveries[i]
		byKey[row.key()] = row
	}
	rows := slices.SortedFunc(maps.Values(byKey), func(a, b eventEndpointRow) int { return cmp.Compare(a.key(), b.key()) })
	return rows[:min(len(rows), p.Limit)], nil
}

// readTestEndpoint presents the only attempt of a test as a delivery.
func (s *Service) readTestEndpoint(ctx context.Context, ev *surehook.Event, p surehook.Page) ([]eventEndpointRow, error) {
	attempts, err := s.store.EventAttempts(ctx, ev.Key, 0, surehook.Page{Limit: 1})
	if err != nil || len(attempts) == 0 || attempts[0].EndpointKey <= p.Cursor {
		return nil, err
	}
	a := attempts[0]
	d := &surehook.DeliveryView{EventID: ev.ID, EventType: ev.Type, EndpointKey: a.EndpointKey, EndpointID: a.EndpointID, Status: surehook.Dead,
		Attempts: 1, LastCode: a.Code, LastStatus: a.HTTPStatus, LastAttemptAt: a.CreatedAt}
	if a.Status == surehook.AttemptSucceeded {
		d.Status = surehook.Succeeded
	}
	return []eventEndpointRow{{delivery: d}}, nil
}

func describeEndpoint(ep *surehook.Endpoint) EventEndpoint {
	if ep == nil {
		return EventEndpoint{}
	}
	url, _ := credential.Display(ep.URL, nil, false)
	return EventEndpoint{WebhookID: ep.ID, TenantID: apitypes.NullString(ep.Tenant), URL: url, Description: ep.Description}
}

func (s *Service) viewDelivered(ep *surehook.Endpoint, d *surehook.DeliveryView) EventEndpoint {
	v := describeEndpoint(ep)
	v.WebhookID = d.EndpointID
	v.Status = string(d.Status)
	v.Delivery = new(s.viewDelivery(d))
	return v
}

// laterChange returns what a reader would otherwise misread about a delivery, or "".
func laterChange(ep *storage.ScopedEndpoint, d *surehook.DeliveryView) string {
	var notes []string
	if !d.LastAttemptAt.IsZero() && !ep.URLChangedAt.Before(d.LastAttemptAt) {
		notes = append(notes, "The event went to an earlier URL, which was changed at "+readableTime(ep.URLChangedAt)+".")
	}
	if ep.Deleted {
		notes = append(notes, "The endpoint was deleted at "+readableTime(ep.UpdatedAt)+", which ended any retries.")
	}
	return strings.Join(notes, " ")
}

func (s *Service) viewNotSent(ep storage.ScopedEndpoint, ev *surehook.Event, why engineparts.Exclusion) EventEndpoint {
	v := describeEndpoint(ep.Endpoint)
	v.Status = StatusNotSent
	v.Deleted = ep.Deleted
	reason, message := explainExclusion(ep, ev, why)
	v.Reason = apitypes.NullString(reason)
	v.Message = apitypes.NullString(message)
	if slices.Contains([]string{"created_later", "disabled", "unknown"}, reason) || ep.Then != ep.Endpoint && why.Cause != engineparts.FilterMismatch {
		v.Sendable = !ep.Deleted && s.parts.Router.Subscribed(ep.Endpoint, ev)
	}
	return v
}

// explainExclusion returns the reason and the message of an EventEndpoint.
func explainExclusion(ep storage.ScopedEndpoint, ev *surehook.Event, why engineparts.Exclusion) (reason, message string) {
	switch why.Cause {
	case engineparts.CreatedLater:
		return "created_later", "The endpoint was created after this event, at " + readableTime(ep.CreatedAt) + "."
	case engineparts.Deleted:
		return "deleted", "The endpoint was deleted at " + readableTime(ep.UpdatedAt) + "."
	case engineparts.Canceled:
		return "canceled", "The event was canceled before its delivery time."
	case engineparts.NotAddressed:
		return "not_addressed", "The event was meant only for other endpoints."
	case engineparts.TypeMismatch:
		if ep.Then != ep.Endpoint {
			return "not_subscribed", "The endpoint was not subscribed to " + ev.Type + " at the time."
		}
		return "not_subscribed", "The endpoint is not subscribed to " + ev.Type + "."
	case engineparts.SubjectMismatch:
		return "filtered", explainMismatch(ep, "subject filter")
	case engineparts.IdentityMismatch:
		return "filtered", explainMismatch(ep, "identity filter")
	case engineparts.FilterMismatch:
		return "filtered", explainFilter(ep, ev, why.MissingField)
	case engineparts.Disabled:
		return "disabled", explainDisabled(ep)
	case engineparts.SubscriptionChanged:
		return "unknown", "The cause cannot be known, because the endpoint's subscription was changed after this event, at " + readableTime(ep.ChangedAt) + "."
	case engineparts.FilterUnknown:
		return "unknown", "The endpoint had a filter, which cannot be checked against this event now."
	case engineparts.Unexplained:
	}
	return "unknown", "No cause is recorded. If the event is new and has thousands of endpoints, it may still be being routed."
}

func explainMismatch(ep storage.ScopedEndpoint, setting string) string {
	if ep.Then != ep.Endpoint {
		return "The " + setting + " that the endpoint had at the time did not match."
	}
	return "The endpoint's " + setting + " does not match."
}

func explainFilter(ep storage.ScopedEndpoint, ev *surehook.Event, missingField string) string {
	text := "The endpoint's filter does not match"
	if ep.FilterChangedAt.After(ev.CreatedAt) {
		text = "The filter that the endpoint had at the time did not match"
	}
	if missingField != "" {
		return text + ": the event has no field " + missingField + ", or it is null."
	}
	return text + "."
}

func explainDisabled(ep storage.ScopedEndpoint) string {
	since := readableTime(ep.DisabledAt)
	if !ep.EnabledAt.IsZero() {
		return "The endpoint was disabled from " + since + " to " + readableTime(ep.EnabledAt) + "."
	}
	text := "The endpoint has been disabled since " + since
	switch ep.DisabledReason {
	case surehook.ReasonGone:
		return text + ", because the receiver returned 410 Gone."
	case surehook.ReasonFailing:
		return text + ", because its deliveries kept failing."
	case surehook.ReasonURLChanged:
		return text + ", because its new URL has not passed a test."
	}
	return text + "."
}

// readableTime formats a time for a sentence.
func readableTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
