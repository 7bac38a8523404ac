package endpoints

import (
	"errors"
	"net/http"
	"path"
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// filterAttempts loads the requested page of an endpoint's attempts. An invalid
// filter is reported in FilterProblem.
func (p *Page) filterAttempts(v *session.Visit) error {
	given := v.R.URL.Query()
	for name := range given {
		given.Set(name, parse.Trim(given.Get(name)))
	}
	p.Filter = forms.Only(given, "outcome", "http_status", "event_type", "event_id", "since", "until")
	times, err := forms.ReadRange(p.Filter)
	if invalid, ok := errors.AsType[*surehook.Error](err); ok {
		p.FilterProblem = invalid.Message
		return nil
	}
	status, err := readHTTPStatus(given.Get("http_status"))
	if err != nil {
		p.FilterProblem = err.Error()
		return nil //nolint:nilerr // the page shows it
	}
	tenants, err := p.tenantsWithEvent(v, given.Get("event_id"))
	if err != nil {
		return err
	}
	if len(tenants) > 1 {
		p.FilterProblem = "Several tenants have an event with this ID. Search for the ID, and open one of the events to see its attempts."
		return nil
	}
	var tenant string
	if len(tenants) == 1 {
		tenant = tenants[0]
	}
	p.Attempts, err = display.ListAttempts(v, history.ListWebhookAttemptsRequest{ByWebhook: p.Endpoint.Ref(), Listing: paging.Listing{Cursor: given.Get("cursor"), Limit: display.AttemptRows},
		Outcome: forms.Choice(given.Get("outcome")), HTTPStatus: status, EventType: given.Get("event_type"), EventID: given.Get("event_id"), TenantID: tenant,
		Since: times.Since, Until: times.Until})
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusBadRequest {
		p.FilterProblem = refused.Detail
		return nil
	}
	if p.Attempts.Next != "" {
		p.More = v.LinkBase(v.R) + "/endpoints/" + format.Segment(p.Endpoint.ID) + tables.More(p.Filter, p.Attempts.Next) + "#attempts"
	}
	return err
}

// tenantsWithEvent returns the tenants that use an event ID, unless the endpoint has its own tenant.
func (p *Page) tenantsWithEvent(v *session.Visit, id string) ([]string, error) {
	if id == "" || p.Endpoint.TenantID != "" {
		return nil, nil
	}
	found, _, err := display.FindEvents(v, id, "")
	if _, invalid := forms.InvalidInput(err); invalid {
		return nil, nil // the list of attempts reports it
	}
	found = slices.DeleteFunc(found, func(e display.Event) bool { return e.ID != id })
	return display.EventTenants(found), err
}

// readHTTPStatus returns 0 for an empty filter. The service checks the range of other values.
func readHTTPStatus(text string) (int, error) {
	if text == "" {
		return 0, nil
	}
	status, err := strconv.Atoi(text)
	if err != nil {
		return 0, forms.InvalidField("http_status", "invalid integer")
	}
	if status == 0 {
		return 0, forms.InvalidField("http_status", "must be at least 100")
	}
	return status, nil
}

// endpointTab is one tab of an endpoint's page.
type endpointTab struct {
	Name, Title string
	Anchors     []string // the IDs of its sections, which also select it in a URL
	// Results are the forms, and the notes after forms, that lead to this tab.
	Results []string
}

var endpointTabs = []endpointTab{
	{Name: "overview", Title: "Overview", Anchors: []string{"attempts"}},
	{Name: "history", Title: "History", Anchors: []string{"history"}},
	{Name: "replay", Title: "Replay events", Anchors: []string{"replay"}, Results: []string{"replay"}},
	{Name: "settings", Title: "Settings", Anchors: []string{"settings", "signing", "rotate", "format", "verify", "retries"},
		Results: []string{"saved", "delete", "secret", "rotate", "rotated", "revoke-previous", "revoked", "replace-secondary", "secondary"}},
}

// chooseTab lists the tabs that apply to the endpoint and the session, and selects one.
func (p *Page) chooseTab(v *session.Visit) {
	result := v.Query("done")
	if v.R.Method == http.MethodPost {
		result = path.Base(v.R.URL.Path)
	}
	if p.Created && !p.Endpoint.Pulled() { // an inbox's overview shows how to pull
		result = "saved"
	}
	if p.Saved {
		result = "saved"
	}
	p.Tab = endpointTabs[0].Name
	for _, tab := range endpointTabs {
		if tab.Name == "replay" && !v.Allowed(operation.Replay) {
			continue
		}
		p.Tabs = append(p.Tabs, tab)
		if requested := v.Query("tab"); tab.Name == requested || slices.Contains(tab.Anchors, requested) || slices.Contains(tab.Results, result) {
			p.Tab = tab.Name
		}
	}
}

// loadTab loads only the data that the selected tab shows.
func (p *Page) loadTab(v *session.Visit) (err error) {
	switch p.Tab {
	case "overview":
		return p.loadOverview(v)
	case "history":
		p.History, err = historyOf(v, p.Endpoint.ID)
	case "settings":
		p.Policies = savedPolicies(v, p.Endpoint)
		err = p.explainFormat(v)
	case "replay":
		p.Since, err = missingSince(v, p.Endpoint)
	}
	return err
}

func (p *Page) loadOverview(v *session.Visit) (err error) {
	if p.Pending, err = session.Call(v, v.Service.Status.CountPending, p.Endpoint.Ref()); err != nil {
		return err
	}
	if err := p.filterAttempts(v); err != nil {
		return err
	}
	if err := p.pulled(v); err != nil {
		return err
	}
	if err := p.loadUndelivered(v); err != nil {
		return err
	}
	p.latest(v)
	if v.Query("chart") == "" {
		return nil
	}
	chart, err := charts.Load(v, p.Endpoint.ID, charts.WindowOf(v.Query("window")))
	p.Chart = &chart
	return err
}
