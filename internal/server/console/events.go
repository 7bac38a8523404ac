package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/rawjson"
	"github.com/surehook/surehook/internal/service"
)

// event is an event, with the methods that pages need.
type event service.EventView

// Fate counts the deliveries of a listed event by status.
func (e event) Fate() service.Fate { return valueOrZero(e.Deliveries) }

func (v *visit) listEvents(in service.ListEventsRequest) (service.List[event], error) {
	l, err := call(v, v.svc.ListEvents, in)
	return mapItems(l, func(e service.EventView) event { return event(e) }), err
}

func (v *visit) byEvent() service.ByEvent {
	return service.ByEvent{ID: v.r.PathValue("id"), TenantID: v.query("tenant_id")}
}

// attempt is one request and its outcome.
type attempt service.AttemptView

// Unsent tells that the delivery ended while it waited.
func (a attempt) Unsent() bool { return a.Status == "dead" && a.DurationMS == 0 }

// Where is the URL that a redirect leads to, which the message has: "answered 301 to
// https://new.example/hook; redirects aren't followed". Empty: it was none, or says no URL.
func (a attempt) Where() string {
	if a.Error != "redirect" || a.hasDestinationMessage() {
		return ""
	}
	says, _, _ := strings.Cut(string(a.Message), "; ")
	_, where, _ := strings.Cut(says, " to ")
	return where
}

// Spent is where its time went.
func (a attempt) Spent() phases {
	return phases{Phases: a.Phases, Mute: a.HTTPStatus == 0}
}

// delivery is an event at an endpoint.
type delivery struct {
	service.DeliveryView

	Tries    []attempt            // oldest first
	Endpoint *endpoint            // nil: it isn't there any more
	Lane     service.WebhookQueue // of one that is pending
	Overdue  bool
}

func (s *site) eventRoutes() {
	s.page("GET", "/events", (*visit).events)
	s.page("GET", "/events/{id}", (*visit).event)
	s.page("GET", "/events/{id}/data", (*visit).eventData)
	s.page("POST", "/events/{id}/replay", (*visit).replayEvent)
	s.page("POST", "/events/{id}/cancel", (*visit).cancelEvent)
}

// eventsPage lists events.
type eventsPage struct {
	service.List[event]
	Query   url.Values
	More    string
	Types   []eventType
	Problem string
	Missed  bool // somebody asked for an event that isn't there
	Days    int  // events are kept; 0: for ever, or nobody knows

	MoreTenants bool // more tenants share the ID than are listed
}

func (v *visit) events() error {
	given := v.r.URL.Query()
	given.Set("search", strings.TrimSpace(given.Get("search")))
	if id := strings.TrimSpace(given.Get("id")); id != "" {
		return v.findEvent(id, given.Get("tenant_id"))
	}
	shown := only(given, "search", "tenant_id", "type", "subject", "webhook_id", "status", "since", "until")
	p := eventsPage{Query: shown}
	times, err := readRange(shown)
	if err != nil {
		p.Problem = err.Error()
	}
	if p.Types, err = v.eventTypes(); err != nil {
		return err
	}
	status := http.StatusBadRequest
	if p.Problem == "" {
		status = http.StatusOK
		p.List, err = v.listEvents(service.ListEventsRequest{Listing: v.listing(rows), TenantID: shown.Get("tenant_id"), Type: shown.Get("type"), Subject: shown.Get("subject"),
			WebhookID: shown.Get("webhook_id"), Status: choice(shown.Get("status")), Since: times.since, Until: times.until, Search: shown.Get("search")})
		if refused, ok := errors.AsType[*problem](err); ok && (refused.Status == http.StatusBadRequest || refused.Status == http.StatusNotFound) {
			p.Problem, status = refused.Detail, refused.Status // the latter of an endpoint
		} else if err != nil {
			return err
		}
	}
	p.More = more(shown, p.Next)
	return v.showAs(status, "events.html", p)
}

// findEvent opens the event with an ID of any kind, or lists the events that share the ID.
func (v *visit) findEvent(id, tenant string) error {
	found, more, err := v.findEvents(id, tenant)
	if err != nil {
		return err
	}
	switch len(found) {
	case 0:
		return v.redirect(eventPath(id, tenant)) // that page explains that it is missing
	case 1:
		return v.redirect(v.pathOf(found[0]))
	}
	p := eventsPage{Query: url.Values{"id": {id}}, MoreTenants: more}
	p.Items = found
	if p.Types, err = v.eventTypes(); err != nil {
		return err
	}
	return v.show("events.html", p)
}

func (v *visit) findEvents(id, tenant string) (events []event, more bool, err error) {
	found, err := call(v, v.svc.FindEvents, service.FindEventsRequest{ID: id, TenantID: tenant})
	for _, e := range found.Items {
		events = append(events, event(e))
	}
	return events, found.More, err
}

// pathOf returns the path of an event's page. The portal's links do not name the tenant.
func (v *visit) pathOf(e event) string {
	if v.portal() {
		return eventPath(e.ID, "")
	}
	return eventPath(e.ID, string(e.TenantID))
}

func eventPath(id, tenant string) string {
	if tenant == "" {
		return "/events/" + seg(id)
	}
	return "/events/" + seg(id) + "?tenant_id=" + url.QueryEscape(tenant)
}

// missed keeps what somebody looked for in the form: an id is easily mistyped.
func (v *visit) missed() error {
	of := v.r.URL.Query().Get("tenant_id")
	p := eventsPage{Query: url.Values{"id": {v.r.PathValue("id")}, "tenant_id": {of}}, Missed: true}
	if v.platform() { // others aren't told how long theirs are kept
		p.Days = int(v.opt.Retain.Hours() / 24)
		if of != "" {
			if t, err := call(v, v.svc.GetTenant, service.ByID{ID: of}); err == nil && t.EventsDays > 0 {
				p.Days = t.EventsDays
			}
		}
	}
	var err error
	if p.Types, err = v.eventTypes(); err != nil {
		return err
	}
	return v.showAs(http.StatusNotFound, "events.html", p)
}

// shownData bounds how much of an event's data a page shows; the rest is a file.
const shownData = 24 << 10

// indentedDepth limits pretty-printing, whose output grows with the square of the depth.
const indentedDepth = 64

// eventPage is an event's way.
type eventPage struct {
	Event          event
	Data           string // as it is stored
	Pretty         string // with line breaks; numbers as they are written
	Size           int
	Cut            bool
	Deliveries     []delivery
	More           bool // there are more deliveries than are shown
	Query          string
	NotSent        string // the reason, if there are no deliveries
	Exclusions     []exclusion
	MoreExclusions bool
	Attempts       []attempt // of an event without deliveries, such as a test
}

func (v *visit) eventOf() (event, string, error) {
	q := only(v.r.URL.Query(), "tenant_id")
	e, err := call(v, v.svc.GetEvent, v.byEvent())
	query := ""
	if len(q) > 0 {
		query = "?" + q.Encode()
	}
	return event(e), query, err
}

func (v *visit) event() error {
	e, query, err := v.eventOf()
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status == http.StatusNotFound {
		return v.missed()
	}
	if err != nil {
		return err
	}
	p := eventPage{Event: e, Size: len(e.Data), Query: query}
	data := []byte(e.Data)
	if p.Cut = len(data) > shownData; p.Cut {
		data = data[:shownData]
	}
	p.Data = strings.ToValidUTF8(string(data), "\uFFFD")
	var pretty bytes.Buffer
	if !p.Cut && !rawjson.ExceedsDepth(e.Data, indentedDepth) && json.Indent(&pretty, e.Data, "", "  ") == nil {
		p.Pretty = pretty.String()
	}
	ds, err := call(v, v.svc.ListEventDeliveries, service.EventPage{ByEvent: v.byEvent(), Listing: service.Listing{Limit: rows}})
	if err != nil {
		return err
	}
	tries, err := call(v, v.svc.ListEventAttempts, service.ListEventAttemptsRequest{EventPage: service.EventPage{ByEvent: v.byEvent(), Listing: service.Listing{Limit: 200}}})
	if err != nil {
		return err
	}
	as := mapItems(tries, asAttempt)
	p.Deliveries = mapItems(ds, func(d service.DeliveryView) delivery { return delivery{DeliveryView: d} }).Items
	p.More = ds.Next != ""
	if len(ds.Items) == 0 {
		p.Attempts = as.Items
	}
	if len(p.Attempts) == 0 && e.CanceledAt == nil {
		p.explainNotSent(v)
	}
	ids := make([]string, len(ds.Items))
	for i, d := range ds.Items {
		ids[i] = d.WebhookID
	}
	names := v.names(ids...)
	for i := range p.Deliveries {
		d := &p.Deliveries[i]
		for j := len(as.Items) - 1; j >= 0; j-- {
			if as.Items[j].WebhookID == d.WebhookID {
				d.Tries = append(d.Tries, as.Items[j])
			}
		}
		if d.Endpoint = names[d.WebhookID]; d.Endpoint != nil && d.Status == "pending" {
			d.Lane, _ = call(v, v.svc.GetWebhookQueue, service.ByWebhook{ID: d.WebhookID}) // it may have gone meanwhile
			d.Overdue = d.NextAttemptAt.Time().Before(v.now())
		}
	}
	return v.show("event.html", p)
}

// eventData gives the stored bytes as a file: nothing opens it as a page.
func (v *visit) eventData() error {
	e, _, err := v.eventOf()
	if err != nil {
		return err
	}
	if e.Erased {
		return surehook.Errorf(surehook.NotFound, "This event’s data was erased.")
	}
	if e.DataUnavailable != "" {
		return surehook.Errorf(surehook.Forbidden, "You do not have access to the data of this event type.")
	}
	v.download("event.json", e.Data)
	return nil
}

// download responds with a file that browsers save and never render.
func (v *visit) download(name string, content []byte) {
	h := v.w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	_, _ = v.w.Write(content) // the reader may have gone
}

// Retryable reports that a pending delivery is waiting for its retry delay.
func (d delivery) Retryable() bool {
	return d.WaitingReason == "scheduled" || d.Attempts > 0 && (d.WaitingReason == "breaker" || d.WaitingReason == "retry_after" || d.WaitingReason == "other_node")
}

// replayEvent delivers an event again at one endpoint.
func (v *visit) replayEvent() error {
	id := v.r.PathValue("id")
	q := only(v.r.URL.Query(), "tenant_id")
	by := service.ByDelivery{ByWebhook: service.ByWebhook{ID: v.r.PostForm.Get("webhook_id")}, EventID: id, TenantID: q.Get("tenant_id")}
	if v.r.PostForm.Has("enable") {
		enable := service.UpdateWebhookRequest{ByWebhook: by.ByWebhook, Body: service.WebhookPatch{Enabled: new(true)}}
		if _, err := call(v, v.svc.UpdateWebhook, enable); err != nil {
			return err
		}
	}
	out, err := call(v, v.svc.ReplayDelivery, service.ReplayDeliveryRequest{ByDelivery: by})
	if err != nil {
		return err
	}
	q.Set("done", "replayed")
	if out.Queued == 0 {
		q.Set("done", "in-progress")
	}
	return v.redirect("/events/" + seg(id) + "?" + q.Encode())
}

// cancelEvent cancels a scheduled event.
func (v *visit) cancelEvent() error {
	if v.r.PostForm.Get("sure") != "yes" {
		return surehook.Errorf(surehook.InvalidRequest, "Canceling cannot be undone. Select the Confirm checkbox and try again.")
	}
	if _, err := call(v, v.svc.CancelEvent, v.byEvent()); err != nil {
		return err
	}
	q := only(v.r.URL.Query(), "tenant_id")
	q.Set("done", "unscheduled")
	return v.redirect("/events/" + seg(v.r.PathValue("id")) + "?" + q.Encode())
}
