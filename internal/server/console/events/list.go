package events

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// listPage lists events.
type listPage struct {
	paging.List[display.Event]
	Query   url.Values
	More    string
	Types   []display.EventType
	Menu    []display.EndpointChoice
	Problem string
	Missed  bool // the requested event was not found
	Days    int  // how long events are kept; 0: forever, or unknown

	MoreTenants bool // more tenants share the ID than are listed
	Tenants     []display.TenantSuggestion
	Elsewhere   *display.Elsewhere
	Refused     []display.Refused // set if a search found no event
}

func list(v *session.Visit) error {
	given := v.R.URL.Query()
	given.Set("search", strings.TrimSpace(given.Get("search")))
	if id := strings.TrimSpace(given.Get("id")); id != "" {
		return findEvent(v, id, forms.Only(given, "tenant_id").Get("tenant_id"))
	}
	shown := forms.Only(given, "search", "tenant_id", "type", "subject", "webhook_id", "status", "since", "until")
	p := listPage{Query: shown, Menu: display.EndpointMenu(v, shown.Get("webhook_id"))}
	times, err := forms.ReadRange(shown)
	if err != nil {
		p.Problem = err.Error()
	}
	if p.Types, err = display.EventTypes(v); err != nil {
		return err
	}
	status := http.StatusBadRequest
	in := history.ListEventsRequest{Listing: v.Listing(tables.Rows), TenantID: shown.Get("tenant_id"), Type: shown.Get("type"), Subject: shown.Get("subject"),
		WebhookID: shown.Get("webhook_id"), Status: forms.Choice(shown.Get("status")), Since: times.Since, Until: times.Until, Search: shown.Get("search")}
	if p.Problem == "" {
		status = http.StatusOK
		p.List, err = display.ListEvents(v, in)
		if refused, ok := errors.AsType[*forms.Problem](err); ok && (refused.Status == http.StatusBadRequest || refused.Status == http.StatusNotFound) {
			p.Problem, status = refused.Detail, refused.Status // 404 means an unknown endpoint
		} else if err != nil {
			return err
		}
	}
	if p.searchFoundNothing() {
		// People paste an event's ID into the first field that they see.
		found, more, err := display.FindEvents(v, shown.Get("search"), shown.Get("tenant_id"))
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return showFound(v, shown.Get("search"), found, more)
		}
		if in.Cursor == "" { // an earlier page may have had matches
			if err := p.searchFurther(v, in); err != nil {
				return err
			}
		}
	}
	if len(p.Items) == 0 {
		p.Tenants = display.SuggestTenants(v, shown)
	}
	p.More = tables.More(shown, p.Next)
	return v.ShowAs(status, "events.html", p)
}

// searchFurther looks where an event that is not in the list may have ended up.
func (p *listPage) searchFurther(v *session.Visit, in history.ListEventsRequest) (err error) {
	if in.TenantID != "" {
		if p.Elsewhere, err = display.FindElsewhere(v, in.TenantID, in.Search); err != nil {
			return err
		}
	}
	p.Refused, err = display.SearchRefused(v, in.Search)
	return err
}

func (p listPage) searchFoundNothing() bool {
	return p.Query.Get("search") != "" && p.Problem == "" && len(p.Items) == 0
}

// findEvent looks for the events with an ID of any kind.
func findEvent(v *session.Visit, id, tenant string) error {
	found, more, err := display.FindEvents(v, id, tenant)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return v.Redirect(eventPath(id, tenant)) // that page explains that it is missing
	}
	return showFound(v, id, found, more)
}

// showFound opens the only event with an ID, or lists the events that share it.
func showFound(v *session.Visit, id string, found []display.Event, more bool) (err error) {
	if len(found) == 1 {
		return v.Redirect(pathOf(v, found[0]))
	}
	p := listPage{Query: url.Values{"id": {id}}, MoreTenants: more}
	p.Items = found
	if p.Types, err = display.EventTypes(v); err != nil {
		return err
	}
	return v.Show("events.html", p)
}

// pathOf returns the path of an event's page. The portal's links do not name the tenant.
func pathOf(v *session.Visit, e display.Event) string {
	if v.Portal() {
		return eventPath(e.ID, "")
	}
	return eventPath(e.ID, string(e.TenantID))
}

func eventPath(id, tenant string) string {
	if tenant == "" {
		return "/events/" + format.Segment(id)
	}
	return "/events/" + format.Segment(id) + "?tenant_id=" + url.QueryEscape(tenant)
}

// showMissing keeps what somebody looked for in the form: an id is easily mistyped.
func showMissing(v *session.Visit) error {
	of := v.R.URL.Query().Get("tenant_id")
	p := listPage{Query: url.Values{"id": {v.R.PathValue("id")}, "tenant_id": {of}}, Missed: true}
	if v.Platform() { // only the platform's sessions see the retention period
		if v.Settings.Retain != nil {
			p.Days = int(v.Settings.Retain().Hours() / 24)
		}
		if of != "" {
			if t, err := session.Call(v, v.Service.Tenants.GetTenant, apitypes.ByID{ID: of}); err == nil && t.EventsDays > 0 {
				p.Days = t.EventsDays
			}
		}
	}
	var err error
	if p.Types, err = display.EventTypes(v); err != nil {
		return err
	}
	return v.ShowAs(http.StatusNotFound, "events.html", p)
}

// TenantIDs lists the tenants that the page names.
func (p listPage) TenantIDs() []string {
	return append(display.EventTenants(p.Items), p.Elsewhere.TenantIDs()...)
}
