package events

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/history"
)

const cancelPath = "/events/cancel/deliveries"

// cancelFilters are the query parameters that select the deliveries.
var cancelFilters = []string{"id", "tenant_id", "webhook_id", "type", "since", "until", "unsubscribed"}

// cancelPage previews a cancellation, or shows its progress and result.
type cancelPage struct {
	Query   url.Values
	Menu    []display.EndpointChoice
	Problem string
	Preview *history.CanceledDeliveries
	Result  *history.CanceledDeliveries // of all steps so far
}

// Matching counts the pending deliveries of the preview.
func (p cancelPage) Matching() count.Count { return count.Of(p.Preview.Canceled, p.Preview.Next != "") }

// AlreadySent counts the selected deliveries that have succeeded.
func (p cancelPage) AlreadySent() count.Count {
	found := cmp.Or(p.Result, p.Preview)
	return count.Of(found.AlreadySent, found.MoreSent)
}

// Path returns the page's path with its filters.
func (p cancelPage) Path() string { return cancelPath + "?" + p.Query.Encode() }

// CancelPath returns the page that cancels the listed events' deliveries. A cancellation cannot
// select by text or subject, so it then starts without filters instead of selecting more than the list.
func (p listPage) CancelPath() string {
	if p.Query.Has("search") || p.Query.Has("subject") {
		return cancelPath
	}
	return cancelPage{Query: forms.Only(p.Query, cancelFilters...)}.Path()
}

// CancelPath returns the page that cancels the event's delivery to an endpoint.
func (p page) CancelPath(webhook string) string {
	query := url.Values{"id": {p.Event.ID}, "tenant_id": {string(p.Event.TenantID)}, "webhook_id": {webhook}}
	return cancelPage{Query: forms.Only(query, cancelFilters...)}.Path()
}

func newCancelPage(v *session.Visit) cancelPage {
	query := forms.Only(v.R.URL.Query(), cancelFilters...)
	return cancelPage{Query: query, Menu: display.EndpointMenu(v, query.Get("webhook_id"))}
}

// step makes one request for the page's selection.
func (p cancelPage) step(v *session.Visit, dryRun bool, cursor string) (history.CanceledDeliveries, error) {
	times, err := forms.ReadRange(p.Query)
	if err != nil {
		return history.CanceledDeliveries{}, &forms.Problem{Status: http.StatusBadRequest, Detail: err.Error()}
	}
	in := history.CancelDeliveriesInput{IDs: p.Query["id"], TenantID: forms.NonEmpty(p.Query.Get("tenant_id")), WebhookID: forms.NonEmpty(p.Query.Get("webhook_id")),
		Type: forms.NonEmpty(p.Query.Get("type")), Since: times.Since, Until: times.Until, Unsubscribed: p.Query.Has("unsubscribed"), DryRun: dryRun, Cursor: cursor}
	return session.Call(v, v.Service.History.CancelDeliveries, history.CancelDeliveriesRequest{Body: in})
}

// show renders the page, with err if that is about the selection.
func (p cancelPage) show(v *session.Visit, err error) error {
	if refused, ok := errors.AsType[*forms.Problem](err); ok && (refused.Status == http.StatusBadRequest || refused.Status == http.StatusNotFound) {
		p.Problem = refused.Detail
		return v.ShowAs(refused.Status, "cancel.html", p)
	}
	if err != nil {
		return err
	}
	return v.Show("cancel.html", p)
}

// previewCancellation counts the selected deliveries.
func previewCancellation(v *session.Visit) error {
	p := newCancelPage(v)
	if len(p.Query) == 0 {
		return p.show(v, nil)
	}
	preview, err := p.step(v, true, "")
	if err == nil {
		p.Preview = &preview
	}
	return p.show(v, err)
}

// cancelDeliveries makes one step. The page shows the progress, and requests the next step automatically.
func cancelDeliveries(v *session.Visit) error {
	if !v.Confirmed() {
		return surehook.Errorf(surehook.InvalidRequest, "Select the Confirm checkbox and try again.")
	}
	for _, name := range cancelFilters { // ignoring an empty filter would cancel more
		if slices.Contains(v.R.URL.Query()[name], "") {
			return surehook.Invalid(name, "must not be empty")
		}
	}
	p := newCancelPage(v)
	result, err := p.step(v, false, v.R.PostForm.Get("from"))
	if err != nil {
		return p.show(v, err)
	}
	for name, sum := range map[string]*int{"canceled": &result.Canceled, "in_flight": &result.InFlight, "sent": &result.AlreadySent} {
		earlier, _ := strconv.Atoi(v.R.PostForm.Get(name)) // 0 in the first step
		*sum += earlier
	}
	p.Result = &result
	return p.show(v, nil)
}
