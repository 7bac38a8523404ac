package history

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// EventView is an event in a response.
type EventView struct {
	ID         string              `json:"id" doc:"The object's ID."`
	Alias      string              `json:"alias,omitempty" doc:"Present if another tenant used the same event ID first. Partner and platform endpoints receive the alias as webhook-id. To get such an event with a partner key, use the alias or pass tenant_id."`
	Type       string              `json:"type" doc:"The event's type."`
	TenantID   apitypes.NullString `json:"tenant_id" doc:"The tenant's ID."`
	IdentityID apitypes.NullString `json:"identity_id" doc:"The user or account that the event is about, for filtering and erasure."`
	Owner      apitypes.NullString `json:"owner" doc:"The ordered sequence that the event belongs to."`
	Sequence   apitypes.NullInt    `json:"sequence" doc:"The event's position among its owner's events, starting at 1 without gaps. Null if it has no owner or was scheduled."`
	Subjects   []string            `json:"subjects,omitempty" doc:"The resources that the event is about, for filtering."`
	WebhookIDs []string            `json:"webhook_ids,omitempty" doc:"The IDs of the only endpoints that can get the event, if it named any."`
	OccurredAt apitypes.Timestamp  `json:"occurred_at" doc:"When the event occurred."`
	CreatedAt  apitypes.Timestamp  `json:"created_at" doc:"When the event was accepted."`
	Erased     bool                `json:"erased,omitempty" doc:"Whether the event's data was erased."`
	Deliveries *Fate               `json:"deliveries,omitempty" doc:"Delivery counts for the endpoints visible to the API key. Present only in lists."`
	CloudEvent json.RawMessage     `json:"cloudevent,omitempty" doc:"The attributes of a CloudEvent: source, subject, time, datacontenttype, dataschema and extensions. Absent in lists."`
	Data       json.RawMessage     `json:"data,omitempty" doc:"The data as published. A CloudEvent's binary data is a base64 string. Absent in lists."`

	Headers map[string]string `json:"headers,omitempty" doc:"The headers that are forwarded to endpoints, if the event has any. Absent in lists, and whenever data is."`

	DataUnavailable string   `json:"data_unavailable,omitempty" doc:"Set to forbidden, instead of data and headers, if the event type requires a permission that the API key lacks."`
	OtherTenants    []string `json:"other_tenants,omitempty" doc:"Up to 20 other tenants that have an event with this ID. Select one with tenant_id. Absent in lists, and for tenant keys."`

	Status     string              `json:"status,omitempty" enum:"scheduled,canceled" doc:"Present while the event waits for deliver_at, or if it was canceled."`
	DeliverAt  *apitypes.Timestamp `json:"deliver_at,omitempty" doc:"When the event is or was due. Present if it was scheduled."`
	CanceledAt *apitypes.Timestamp `json:"canceled_at,omitempty" doc:"When the event was canceled, if it was."`

	UID  string   `json:"uid,omitempty" doc:"The eventId of a message from the Svix API."`
	Tags []string `json:"tags,omitempty" doc:"The tags of a message from the Svix API."`

	Match *TextMatch `json:"-"` // see ListEventsRequest.Excerpts
}

func (s *Service) viewEvent(c *access.Principal, e *surehook.Event) EventView {
	v := EventView{ID: e.ID, Type: e.Type, TenantID: apitypes.NullString(e.Tenant), IdentityID: apitypes.NullString(e.Identity), Owner: apitypes.NullString(e.Owner), Sequence: apitypes.NullInt(e.Sequence), Subjects: e.Subjects,
		OccurredAt: apitypes.Timestamp(e.OccurredAt), CreatedAt: apitypes.Timestamp(e.CreatedAt), Erased: e.Erased, WebhookIDs: e.WebhookIDs}
	v.Status = string(e.ScheduleStatus(s.policy.StoreNow()))
	if !e.DeliverAt.IsZero() {
		v.DeliverAt = new(apitypes.Timestamp(e.DeliverAt))
	}
	if !e.CanceledAt.IsZero() {
		v.CanceledAt = new(apitypes.Timestamp(e.CanceledAt))
	}
	if e.Message != nil {
		v.UID, v.Tags = e.Message.UID, e.Message.Tags
	}
	if c.Tenant() == "" { // an alias would tell a tenant that another one uses the same ID
		v.Alias = e.Alias
	}
	v.CloudEvent, _, _, _ = surehook.SplitCloudEvent(e.Data)
	return v
}

// ListEventsRequest is the input of ListEvents.
type ListEventsRequest struct {
	paging.Listing
	TenantID  string    `query:"tenant_id" doc:"Only results for this tenant."`
	Type      string    `query:"type" doc:"Only events of this type. To match a prefix, put * after a dot, slash or colon."`
	Subject   string    `query:"subject" maxLength:"256" doc:"Only events with this subject. Add since and until to speed up the search."`
	Since     time.Time `query:"since" doc:"Only events accepted at or after this time."`
	Until     time.Time `query:"until" doc:"Only events accepted before this time."`
	WebhookID string    `query:"webhook_id" doc:"Only events with a delivery to this endpoint."`
	Status    string    `query:"status" enum:"pending,succeeded,dead,skipped,scheduled,canceled" doc:"Only events with a delivery in this status, to webhook_id or to any endpoint visible to the API key. pending and canceled also match the replay of a delivered event. skipped selects the events that such an endpoint missed while it was disabled. scheduled selects by the event's own status, unless all of its deliveries have ended. canceled selects by either status."`
	Search    string    `query:"search" maxLength:"200" doc:"Only events with this text in their data, owner or identity, in any letter case. Erased data and expired Svix payloads do not match."`

	// Excerpts sets each event's Match in a search, from data that the caller may read.
	Excerpts bool `json:"-"`
	// PendingCauses sets the Causes of each event's Deliveries.
	PendingCauses bool `json:"-"`
}

// ListEvents lists events.
func (s *Service) ListEvents(ctx context.Context, c *access.Principal, in ListEventsRequest) (*paging.List[EventView], error) {
	p, err := s.gate.BeginList(c, operation.ListEvents, &in, "events")
	if err != nil {
		return nil, err
	}
	tenant, err := c.Scope(in.TenantID)
	if err != nil {
		return nil, err
	}
	f := surehook.EventFilter{Tenant: tenant, Partner: c.Partner(), Type: in.Type, Subject: in.Subject, Since: in.Since, Until: in.Until,
		For: c.Viewer()}
	search := s.searchEvents
	switch status := surehook.ScheduleStatus(in.Status); status {
	case statusSkipped:
		search = s.searchSkipped
	case surehook.Scheduled, surehook.Canceled:
		f.Schedule = status
	default:
		f.Status = surehook.DeliveryStatus(in.Status)
	}
	ep, err := s.policy.EndpointFilter(ctx, c, in.WebhookID)
	if err != nil {
		return nil, err
	}
	f.Endpoint = ep.Key
	f.Tenant = cmp.Or(f.Tenant, ep.Tenant) // an endpoint gets no other tenant's events
	var excerpts map[int64]*TextMatch
	if in.Excerpts {
		excerpts = make(map[int64]*TextMatch)
	}
	rows, resume, err := search(ctx, c, f, textQuery{text: in.Search, excerpts: excerpts}, p)
	if err != nil {
		return nil, err
	}
	key := func(e *surehook.Event) int64 { return e.Key }
	fates, err := s.fates(ctx, c, rows)
	if err != nil {
		return nil, err
	}
	if in.PendingCauses {
		if err := s.addPendingCauses(ctx, c, fates); err != nil {
			return nil, err
		}
	}
	out := paging.NewList("events", p, rows, key, func(e *surehook.Event) (EventView, bool) {
		v := s.viewEvent(c, e)
		v.Deliveries = fates[e.Key]
		v.Match = excerpts[e.Key]
		return v, c.SeesEvent(e, s.policy.StoreNow())
	})
	return out.ResumeAt("events", resume), nil
}

// searchEvents reads a page of events. If it stopped early, resume is the cursor from which to continue.
func (s *Service) searchEvents(ctx context.Context, c *access.Principal, f surehook.EventFilter, q textQuery, p surehook.Page) (rows []*surehook.Event, resume int64, err error) {
	if q.text != "" {
		return s.searchText(ctx, c, f, q, p)
	}
	scanLimit := s.eventScanLimit(f)
	if scanLimit == 0 {
		rows, err = s.store.ListEvents(ctx, f, p)
		return rows, 0, err
	}
	return paging.SearchInSteps(p, scanLimit, func(p surehook.Page, n int) (rows []*surehook.Event, resume int64, err error) {
		if f.Above, err = s.store.EventBelow(ctx, f, p.Cursor, n); err != nil {
			return nil, 0, err
		}
		rows, err = s.store.ListEvents(ctx, f, p)
		return rows, f.Above, err
	})
}

// eventScanLimit returns how many rows one page may examine, or 0 if an index serves the
// whole filter. Clients may stop at a short page, so a limit must never be added or lowered.
func (s *Service) eventScanLimit(f surehook.EventFilter) int {
	byContent := f.Type != "" || f.Subject != "" || f.Schedule != ""
	switch {
	case f.Status == surehook.Pending || f.Status == surehook.Dead:
		if byContent {
			return math.MaxInt
		}
	case f.Endpoint != 0:
		// A tenth, because each row costs more, for each of attempts, pending rows and dead letters.
		return 3 * ((s.scanLimit + 9) / 10)
	case byContent:
		return s.scanLimit
	case f.Status == surehook.Succeeded:
		return math.MaxInt
	}
	return 0
}

// GetEvent returns an event with its data exactly as published.
func (s *Service) GetEvent(ctx context.Context, c *access.Principal, in apitypes.ByEvent) (*EventView, error) {
	if err := s.gate.Begin(c, operation.GetEvent, &in); err != nil {
		return nil, err
	}
	ev, err := storage.RequireIntact(s.policy.Event(ctx, c, in))
	if err != nil {
		return nil, err
	}
	eventType, err := s.policy.ContentType(ctx, ev)
	if err != nil {
		return nil, err
	}
	forbidden, err := s.policy.DataForbidden(ctx, c, eventType, ev.Partner)
	if err != nil {
		return nil, err
	}
	if forbidden {
		ev.Data = nil
	}
	v := s.viewEvent(c, ev)
	if forbidden {
		v.DataUnavailable = access.WithheldForbidden
	} else if !ev.Erased {
		v.Data = ev.Content()
		v.Headers = ev.Headers
	}
	if c.Tenant() != "" {
		return &v, nil
	}
	others, err := storage.OtherTenants(ctx, s.store, ev)
	if err != nil {
		return nil, err
	}
	others = slices.DeleteFunc(others, func(tenant string) bool { return tenant == "" })
	v.OtherTenants, err = s.tenantsWithEvent(ctx, c, others, ev.ID, len(others))
	return &v, err
}

// Payloads reads the data of events in the given order, until it has at least maxBytes.
// Events that are gone, erased or damaged have none.
func Payloads(ctx context.Context, from storage.History, events []int64, maxBytes int) (map[int64][]byte, error) {
	var distinct []int64
	for _, key := range events {
		if !slices.Contains(distinct, key) {
			distinct = append(distinct, key)
		}
	}
	if len(distinct) == 0 {
		return map[int64][]byte{}, nil
	}
	return from.Payloads(ctx, distinct, maxBytes)
}

// tenantsWithEvent returns up to limit of the tenants that have an event with an ID: those
// that the caller sees, and whose event it sees too.
func (s *Service) tenantsWithEvent(ctx context.Context, c *access.Principal, tenants []string, id string, limit int) ([]string, error) {
	var visible []string
	for _, tenant := range tenants {
		if len(visible) == limit {
			break
		}
		if !c.Sees(tenant) {
			continue
		}
		if !c.IsPlatform() {
			ev, err := storage.AllowDamaged(s.store.Event(ctx, &tenant, id))
			if storage.IgnoreNotFound(err) != nil {
				return nil, err
			}
			if ev == nil || !c.SeesEvent(ev, s.policy.StoreNow()) {
				continue
			}
		}
		visible = append(visible, tenant)
	}
	return visible, nil
}

// CanceledEvent is the result of CancelEvent. It has none of the event's content, because
// the caller may lack the permission to read.
type CanceledEvent struct {
	ID         string              `json:"id" doc:"The event's ID."`
	TenantID   apitypes.NullString `json:"tenant_id" doc:"The tenant's ID."`
	Status     string              `json:"status" enum:"canceled" doc:"Always canceled."`
	DeliverAt  apitypes.Timestamp  `json:"deliver_at" doc:"When the event would have been delivered."`
	CanceledAt apitypes.Timestamp  `json:"canceled_at" doc:"When the event was canceled."`
}

// CancelEvent cancels a scheduled event whose time has not come.
func (s *Service) CancelEvent(ctx context.Context, c *access.Principal, in apitypes.ByEvent) (*CanceledEvent, error) {
	if err := s.gate.Begin(c, operation.CancelEvent, &in); err != nil {
		return nil, err
	}
	ev, err := s.policy.Event(ctx, c, in)
	if err != nil {
		return nil, err
	}
	if ev.Tenant != "" && !c.Sees(ev.Tenant) {
		// A former partner still reads the events of its time, but no longer acts for the tenant.
		return nil, &access.PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	if err := s.refuseAmbiguous(ctx, c, in, ev); err != nil {
		return nil, err
	}
	ev, err = s.e.CancelEvent(ctx, ev.Tenant, ev.ID, c.Actor())
	if err != nil {
		return nil, err
	}
	return &CanceledEvent{ID: ev.ID, TenantID: apitypes.NullString(ev.Tenant), Status: string(surehook.Canceled),
		DeliverAt: apitypes.Timestamp(ev.DeliverAt), CanceledAt: apitypes.Timestamp(ev.CanceledAt)}, nil
}

// refuseAmbiguous fails if the request could mean another event than ev in the caller's
// scope. An alias is unique, and an event without a tenant has no other name.
func (s *Service) refuseAmbiguous(ctx context.Context, c *access.Principal, in apitypes.ByEvent, ev *surehook.Event) error {
	namesTenant := in.TenantID != "" || c.Tenant() != ""
	unique := ev.ID != in.ID || ev.Tenant == ""
	if namesTenant || unique {
		return nil
	}
	tenants, err := s.store.EventTenants(ctx, ev.ID, maxSharingTenants)
	if err != nil {
		return fmt.Errorf("finding events with the same ID: %w", err)
	}
	others := slices.DeleteFunc(tenants, func(tenant string) bool { return tenant == ev.Tenant })
	visible, err := s.tenantsWithEvent(ctx, c, others, ev.ID, maxFoundEvents)
	if err != nil {
		return fmt.Errorf("finding events with the same ID: %w", err)
	}
	if len(visible) == 0 {
		return nil
	}
	candidates := strings.Join(slices.Sorted(slices.Values(append(visible, ev.Tenant))), ", ")
	if len(visible) == maxFoundEvents {
		candidates += ", and possibly more"
	}
	return surehook.Invalid("tenant_id", "is required, because several tenants have an event with this ID: "+candidates)
}

// EventPage selects a page of an event's deliveries, attempts or endpoints.
type EventPage struct {
	apitypes.ByEvent
	paging.Listing
}

// ListEventDeliveries lists an event's deliveries.
func (s *Service) ListEventDeliveries(ctx context.Context, c *access.Principal, in EventPage) (*paging.List[DeliveryView], error) {
	p, err := s.gate.BeginList(c, operation.ListEventDeliveries, &in, "event-deliveries")
	if err != nil {
		return nil, err
	}
	ev, err := s.policy.Event(ctx, c, in.ByEvent)
	if err != nil {
		return nil, err
	}
	read := func(p surehook.Page) ([]surehook.DeliveryView, error) { return s.store.EventDeliveries(ctx, ev.Key, p) }
	visible := s.policy.VisibleEndpoints(ctx, c)
	return paging.Sift("event-deliveries", p, read, func(d surehook.DeliveryView) int64 { return d.EndpointKey },
		func(d surehook.DeliveryView) (DeliveryView, bool) {
			return s.viewDelivery(&d), visible(d.EndpointKey, d.EndpointID)
		})
}

// ListEventAttemptsRequest is the input of ListEventAttempts.
type ListEventAttemptsRequest struct {
	EventPage
	WebhookID string `query:"webhook_id" doc:"Only attempts to this endpoint."`
}

// ListEventAttempts lists an event's attempts.
func (s *Service) ListEventAttempts(ctx context.Context, c *access.Principal, in ListEventAttemptsRequest) (*paging.List[AttemptView], error) {
	p, err := s.gate.BeginList(c, operation.ListEventAttempts, &in, "event-attempts")
	if err != nil {
		return nil, err
	}
	ev, err := s.policy.Event(ctx, c, in.ByEvent)
	if err != nil {
		return nil, err
	}
	ep, err := s.policy.EndpointFilter(ctx, c, in.WebhookID)
	if err != nil {
		return nil, err
	}
	read := func(p surehook.Page) ([]surehook.Attempt, error) {
		return s.store.EventAttempts(ctx, ev.Key, ep.Key, p)
	}
	visible := s.policy.VisibleEndpoints(ctx, c)
	return paging.Sift("event-attempts", p, read, func(a surehook.Attempt) int64 { return a.Key },
		func(a surehook.Attempt) (AttemptView, bool) {
			return ViewAttempt(ctx, s.policy, c, &a), visible(a.EndpointKey, a.EndpointID)
		})
}
