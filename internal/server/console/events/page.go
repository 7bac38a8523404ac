package events

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/status"
)

func byEvent(v *session.Visit) apitypes.ByEvent {
	return apitypes.ByEvent{ID: v.R.PathValue("id"), TenantID: v.Query("tenant_id")}
}

// delivery is an event's delivery to one endpoint.
type delivery struct {
	history.DeliveryView

	Tries    []display.Attempt   // oldest first
	Endpoint *display.Endpoint   // nil if the endpoint no longer exists
	Lane     status.WebhookQueue // set for a pending delivery
	Overdue  bool
	Note     string           // a later change of the endpoint
	Blocker  *display.Attempt // the failed attempt of another event that this delivery waits behind
}

// page is an event's way.
type page struct {
	Event          display.Event
	Data           string // as it is stored
	Pretty         string // indented, with numbers unchanged
	Size           int
	Cut            bool
	Deliveries     []delivery
	More           bool // there are more deliveries than are shown
	Query          string
	NotSent        string // the reason, if there are no deliveries
	Exclusions     []exclusion
	NextExclusions string // the cursor of further endpoints
	Continued      bool   // the page shows such further endpoints
	Retry          *retryStatus
	Attempts       []display.Attempt // of an event without deliveries, such as a test
}

func eventOf(v *session.Visit) (display.Event, string, error) {
	q := forms.Only(v.R.URL.Query(), "tenant_id")
	e, err := session.Call(v, v.Service.History.GetEvent, byEvent(v))
	query := ""
	if len(q) > 0 {
		query = "?" + q.Encode()
	}
	return display.Event(e), query, err
}

func show(v *session.Visit) error {
	e, query, err := eventOf(v)
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusNotFound {
		return showMissing(v)
	}
	if err != nil {
		return err
	}
	if by := byEvent(v); by.TenantID == "" && by.ID == e.ID && e.TenantID != "" && len(e.OtherTenants) > 0 {
		return findEvent(v, e.ID, "") // lists the tenants that use the ID
	}
	p := page{Event: e, Query: query}
	p.formatData()
	ds, err := session.Call(v, v.Service.History.ListEventDeliveries, history.EventPage{ByEvent: byEvent(v), Listing: paging.Listing{Limit: tables.Rows}})
	if err != nil {
		return err
	}
	tries, err := session.Call(v, v.Service.History.ListEventAttempts, history.ListEventAttemptsRequest{EventPage: history.EventPage{ByEvent: byEvent(v), Listing: paging.Listing{Limit: 200}}})
	if err != nil {
		return err
	}
	as := tables.MapItems(tries, display.AsAttempt)
	p.Deliveries = tables.MapItems(ds, func(d history.DeliveryView) delivery { return delivery{DeliveryView: d} }).Items
	p.More = ds.Next != ""
	if len(ds.Items) == 0 {
		p.Attempts = as.Items
	}
	if len(p.Attempts) == 0 && e.CanceledAt == nil {
		if err := p.explainNotSent(v); err != nil {
			return err
		}
	}
	p.sortDeliveries() // only the first few endpoints are looked up
	ids := make([]string, len(p.Deliveries))
	for i, d := range p.Deliveries {
		ids[i] = d.WebhookID
	}
	names := display.EndpointsByID(v, ids...)
	for i := range p.Deliveries {
		d := &p.Deliveries[i]
		for j := len(as.Items) - 1; j >= 0; j-- {
			if as.Items[j].WebhookID == d.WebhookID {
				d.Tries = append(d.Tries, as.Items[j])
			}
		}
		if d.Endpoint = names[d.WebhookID]; d.Endpoint != nil && d.Run() == "pending" {
			d.Lane, _ = session.Call(v, v.Service.Status.GetWebhookQueue, apitypes.ByWebhook{ID: d.WebhookID}) // the endpoint may have been deleted in the meantime
		}
		d.Overdue = d.NextAttemptAt.Time().Before(v.Now())
	}
	p.sortDeliveries() // a delivery to a paused endpoint is not retrying
	p.findBlocker(v)
	p.followRetry(v)
	return v.Show("event.html", p)
}

func (p *page) formatData() {
	data := []byte(p.Event.Data)
	p.Size = len(data)
	if p.Cut = len(data) > format.MaxShownData; p.Cut {
		data = data[:format.MaxShownData]
	}
	p.Data = strings.ToValidUTF8(string(data), "\uFFFD")
	var pretty bytes.Buffer
	if !p.Cut && !rawjson.ExceedsDepth(data, format.IndentedDepth) && json.Indent(&pretty, data, "", "  ") == nil {
		p.Pretty = pretty.String()
	}
}

// eventData sends the stored bytes as a download, so that no browser renders them.
func eventData(v *session.Visit) error {
	e, _, err := eventOf(v)
	if err != nil {
		return err
	}
	if e.Erased {
		return surehook.Errorf(surehook.NotFound, "This event’s data was erased.")
	}
	if e.DataUnavailable != "" {
		return surehook.Errorf(surehook.Forbidden, "You do not have access to the data of this event type.")
	}
	v.Download("event.json", e.Data)
	return nil
}

// Retryable reports that a retry could send a pending delivery sooner, or say why it cannot.
func (d delivery) Retryable() bool {
	return d.WaitingReason != "in_flight" && d.WaitingReason != "pull"
}

// cancelEvent cancels a scheduled event.
func cancelEvent(v *session.Visit) error {
	if v.R.PostForm.Get("sure") != "yes" {
		return surehook.Errorf(surehook.InvalidRequest, "Canceling cannot be undone. Select the Confirm checkbox and try again.")
	}
	if _, err := session.Call(v, v.Service.History.CancelEvent, byEvent(v)); err != nil {
		return err
	}
	q := forms.Only(v.R.URL.Query(), "tenant_id")
	q.Set("done", "unscheduled")
	return v.Redirect("/events/" + format.Segment(v.R.PathValue("id")) + "?" + q.Encode())
}

// TenantIDs lists the tenants that the page names.
func (p page) TenantIDs() []string {
	return append([]string{string(p.Event.TenantID)}, p.Event.OtherTenants...)
}
