package display

import (
	"net/url"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/schema/outline"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/server/typepage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// EventLink returns the path of an event's page.
func EventLink(id, tenant string) string {
	return "/events/" + format.Segment(id) + tenantQuery(tenant)
}

// tenantQuery is needed because event IDs are unique only within a tenant.
func tenantQuery(tenant string) string {
	if tenant == "" {
		return ""
	}
	return "?tenant_id=" + url.QueryEscape(tenant)
}

// EventType is an entry of the catalog.
type EventType eventtypes.EventTypeView

// EventTypes reads the catalog.
func EventTypes(v *session.Visit) ([]EventType, error) {
	l, err := session.Call(v, v.Service.EventTypes.ListEventTypes, apitypes.NoInput{})
	types := make([]EventType, len(l.Items))
	for i, t := range l.Items {
		types[i] = EventType(t)
	}
	return types, err
}

// Summary returns the start of the type's description, without its Markdown.
func (t EventType) Summary() string { return typepage.Summary(t.Text()) }

// ExampleData returns the type's stored or generated example, or nil.
func (t EventType) ExampleData() []byte {
	data, _ := outline.Example(&surehook.EventType{Name: t.Name, Example: t.Example, Schema: t.Schema, Attributes: &surehook.EventTypeAttributes{Examples: t.Examples}})
	return data
}

// UsableBy reports whether a session has the permission that the type requires.
func (t EventType) UsableBy(v *session.Visit) bool {
	if surehook.IsOperational(t.Name) {
		return v.Allows(access.FeatureOperationalEvents)
	}
	return t.Requires == "" || v.May(t.Requires) || v.May(surehook.PermAdmin)
}

// OperationalTypes returns the event types that the server itself publishes.
func OperationalTypes() (types []EventType) {
	for _, t := range surehook.OperationalEventTypes() {
		types = append(types, EventType{Name: t.Name, EventTypeFields: eventtypes.EventTypeFields{Description: t.Description, Example: t.Example}})
	}
	return types
}

// Event is an event, with the methods that pages need.
type Event history.EventView

// Fate counts the deliveries of a listed event by status.
func (e Event) Fate() history.Fate { return format.ValueOrZero(e.Deliveries) }

// EndedEarly reports that the deliveries of a listed, scheduled event were all canceled or have failed before its time.
func (e Event) EndedEarly() bool {
	fate := e.Fate()
	return e.Status == "scheduled" && !fate.Pending.Any() && fate.Dead.Plus(fate.Canceled).Any()
}

// PendingCounts is storage.PendingCauses for a page, with the deliveries that have no particular cause.
type PendingCounts struct{ Retrying, Paused, BehindFailures, Other count.Count }

// PendingByCause counts the pending deliveries of a listed event.
func (e Event) PendingByCause() PendingCounts {
	fate := e.Fate()
	of := func(n int) count.Count { return count.Of(n, fate.Pending.CutOff()) }
	c := fate.Causes
	other := max(fate.Pending.Min()-c.Retrying-c.Paused-c.BehindFailures, 0) // the counts are from different snapshots
	return PendingCounts{Retrying: of(c.Retrying), Paused: of(c.Paused), BehindFailures: of(c.BehindFailures), Other: of(other)}
}

// ListEvents reads a page of events. In a search, the page's whole-value matches come first.
func ListEvents(v *session.Visit, in history.ListEventsRequest) (paging.List[Event], error) {
	in.Excerpts = true
	in.PendingCauses = true
	l, err := session.Call(v, v.Service.History.ListEvents, in)
	var whole, partial []history.EventView
	for _, e := range l.Items {
		if e.Match != nil && e.Match.Whole {
			whole = append(whole, e)
		} else {
			partial = append(partial, e)
		}
	}
	l.Items = slices.Concat(whole, partial)
	return tables.MapItems(l, func(e history.EventView) Event { return listedEvent(v, e) }), err
}

// IsTest reports whether the event was sent as a test.
func (e Event) IsTest() bool { return e.Type == surehook.TypeTest }

// listedEvent prepares an event for a list. A test has no delivery, so its only attempt is
// counted instead.
func listedEvent(v *session.Visit, listed history.EventView) Event {
	e := Event(listed)
	if !e.IsTest() {
		return e
	}
	by := history.EventPage{ByEvent: apitypes.ByEvent{ID: e.ID, TenantID: string(e.TenantID)}, Listing: paging.Listing{Limit: 1}}
	attempts, _ := session.Call(v, v.Service.History.ListEventAttempts, history.ListEventAttemptsRequest{EventPage: by}) // the list then omits the outcome
	if len(attempts.Items) == 0 {
		return e
	}
	e.Deliveries = &history.Fate{Dead: count.Exact(1)}
	if attempts.Items[0].Status == "succeeded" {
		e.Deliveries = &history.Fate{Succeeded: count.Exact(1)}
	}
	return e
}

// FindEvents returns the events that have an ID of any kind, and whether there are more.
func FindEvents(v *session.Visit, id, tenant string) (events []Event, more bool, err error) {
	found, err := session.Call(v, v.Service.History.FindEvents, history.FindEventsRequest{ID: id, TenantID: tenant})
	for _, e := range found.Items {
		events = append(events, listedEvent(v, e))
	}
	return events, found.More, err
}

// EventTenants returns the tenant of each item.
func EventTenants(items []Event) []string {
	return tables.TenantIDs(items, func(item Event) apitypes.NullString { return item.TenantID })
}

// Reference identifies an event among those of all tenants.
func (e Event) Reference() string {
	return url.Values{"event_id": {e.ID}, "tenant_id": {string(e.TenantID)}}.Encode()
}
