package deadletters

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/server/console/kit/tables"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/paging"
)

// page lists dead letters.
type page struct {
	paging.List[display.DeadLetter]
	Query   url.Values
	More    string
	Menu    []display.EndpointChoice
	Outcome *outcome
	Problem string
	Chosen  []string // the dead letters that were selected in the submitted form

	Failing []display.Endpoint // some of the failing endpoints, or else of the degraded ones, if the list is empty
	Tenants []display.TenantSuggestion
}

// Replayable reports whether the list may have a delivery to an endpoint that still exists.
func (p page) Replayable() bool {
	return p.More != "" || slices.ContainsFunc(p.Items, func(l display.DeadLetter) bool { return !l.WebhookDeleted })
}

// maxFailing limits the failing endpoints that an empty list names.
const maxFailing = 5

// PendingPath returns the path of the pending events of the filter's endpoint or tenant.
func (p page) PendingPath() string {
	query := forms.Only(p.Query, "webhook_id", "tenant_id")
	query.Set("status", "pending")
	return "/events?" + query.Encode()
}

// Filter returns the page's query string. It includes the question mark, because a template would
// escape the text after a literal one as a single value.
func (p page) Filter() string {
	if len(p.Query) == 0 {
		return ""
	}
	return "?" + p.Query.Encode()
}

// Ticked reports whether a dead letter was selected in the submitted form.
func (p page) Ticked(id string) bool { return slices.Contains(p.Chosen, id) }

// outcome is what became of those that were selected.
type outcome struct {
	Action  string // replay or discard
	Done    int
	Busy    int       // deliveries with an attempt in flight
	Refused []refusal // including those of earlier steps
	Next    string    // the cursor of the next step, if the action applies to the whole filter and more remain
}

// refusal is a group of dead letters that were left unchanged for one reason. Each step passes it to the next.
type refusal struct {
	Why   string `json:"why"`
	Count int    `json:"count"`
	Off   string `json:"off,omitempty"` // the disabled endpoint

	Endpoint *display.Endpoint `json:"-"`
}

// Title summarizes the outcome.
func (o *outcome) Title() string {
	title, none := format.Plural(int64(o.Done), "delivery", "deliveries")+" queued for replay", "Nothing was replayed"
	if o.Action == "discard" {
		title, none = format.Plural(int64(o.Done), "delivery", "deliveries")+" discarded", "Nothing was discarded"
	}
	if o.Done > 0 || o.Busy > 0 || len(o.Refused) == 0 {
		return title
	}
	for _, r := range o.Refused {
		if r.Off == "" {
			return none
		}
	}
	if len(o.Refused) > 1 {
		return none + ": the endpoints are disabled"
	}
	return none + ": the endpoint is disabled"
}

// Kept encodes a refusal for the next step.
func (r refusal) Kept() (string, error) {
	b, err := json.Marshal(r)
	return string(b), err
}

var filterNames = []string{"webhook_id", "tenant_id", "since", "until"}

func list(v *session.Visit) error { return render(v, http.StatusOK, page{}) }

// listRequest selects all dead letters of a filter.
func listRequest(filter url.Values) (history.ListDeadLettersRequest, error) {
	times, err := forms.ReadRange(filter)
	return history.ListDeadLettersRequest{WebhookID: filter.Get("webhook_id"), TenantID: filter.Get("tenant_id"), Since: times.Since, Until: times.Until}, err
}

func render(v *session.Visit, status int, p page) error {
	p.Query = forms.Only(v.R.URL.Query(), filterNames...)
	p.Menu = display.EndpointMenu(v, p.Query.Get("webhook_id"))
	in, err := listRequest(p.Query)
	if err != nil {
		p.Problem = err.Error()
		return v.ShowAs(http.StatusBadRequest, "letters.html", p)
	}
	in.Listing = v.Listing(tables.Rows)
	p.List, err = display.ListDeadLetters(v, in)
	if refused, ok := forms.InvalidInput(err); ok && (refused.Status == http.StatusBadRequest || refused.Status == http.StatusNotFound) {
		p.Problem = refused.Detail // 404 means an unknown endpoint
		return v.ShowAs(refused.Status, "letters.html", p)
	}
	if err != nil {
		return err
	}
	p.More = tables.More(p.Query, p.Next)
	if len(p.Items) == 0 && p.Outcome == nil { // just after a replay, an endpoint has had no time to recover
		for _, state := range []string{"failing", "degraded"} {
			found, err := display.ListEndpoints(v, endpoints.ListWebhooksRequest{Listing: paging.Listing{Limit: maxFailing}, State: state, Search: in.WebhookID, TenantID: in.TenantID})
			if err != nil {
				return err
			}
			if p.Failing = found.Items; len(p.Failing) > 0 {
				break
			}
		}
		p.Tenants = display.SuggestTenants(v, p.Query)
	}
	return v.ShowAs(status, "letters.html", p)
}

// refuse shows the page as it was, and why nothing was done.
func refuse(v *session.Visit, why string) error {
	return render(v, http.StatusBadRequest, page{Problem: why, Chosen: v.R.PostForm["ids"]})
}

// Limits of one change of dead letters, which keep the response fast.
const (
	maxSelected = 100 // the API's limit
	stepSize    = 500
	stepTime    = 3 * time.Second
)

// change replays or discards the selected dead letters, or all that match the filter.
func change(v *session.Visit) error {
	action := v.R.PostForm.Get("action")
	if action != "replay" && action != "discard" {
		return surehook.Invalid("action", "must be replay or discard")
	}
	if action == "discard" && !v.Confirmed() {
		return refuse(v, "Select Confirm to discard. Discarded deliveries are permanently removed from this list.")
	}
	o := &outcome{Action: action}
	if v.R.PostForm.Get("all") != "yes" {
		ids := v.R.PostForm["ids"]
		if len(ids) == 0 {
			return refuse(v, "Select at least one delivery.")
		}
		if len(ids) > maxSelected {
			ids = ids[:maxSelected]
		}
		if err := applyTicked(v, o, ids); err != nil {
			return err
		}
	} else if err := step(v, o); err != nil {
		return err
	}
	off := make([]string, 0, len(o.Refused))
	for _, r := range o.Refused {
		if r.Off != "" {
			off = append(off, r.Off)
		}
	}
	names := display.EndpointsByID(v, off...)
	for i, r := range o.Refused {
		o.Refused[i].Endpoint = names[r.Off]
	}
	return render(v, http.StatusOK, page{Outcome: o})
}

// step processes some of the dead letters that match the filter. The page shows the progress, and
// requests the next step automatically.
func step(v *session.Visit, o *outcome) error {
	for _, name := range filterNames {
		if slices.Contains(v.R.URL.Query()[name], "") {
			return surehook.Invalid(name, "must not be empty")
		}
	}
	in, err := listRequest(v.R.URL.Query())
	if err != nil {
		return err
	}
	in.Cursor = v.R.PostForm.Get("from")
	for name, to := range map[string]*int{"done": &o.Done, "busy": &o.Busy} {
		*to, _ = strconv.Atoi(v.R.PostForm.Get(name)) // the count of the earlier steps; 0 in the first
	}
	for _, text := range v.R.PostForm["refused"] {
		var r refusal
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			return surehook.Invalid("refused", "is invalid: reload the page and start again")
		}
		o.Refused = append(o.Refused, r)
	}
	if o.Action == "discard" {
		return discardMatching(v, o, in)
	}
	return replay(v, o, history.BulkReplayInput{WebhookID: forms.NonEmpty(in.WebhookID), TenantID: forms.NonEmpty(in.TenantID), Since: in.Since, Until: in.Until, Cursor: in.Cursor})
}

func applyTicked(v *session.Visit, o *outcome, ids []string) error {
	if o.Action == "discard" {
		return discard(v, o, ids)
	}
	return replay(v, o, history.BulkReplayInput{IDs: ids})
}

// replay makes one step of a bulk replay.
func replay(v *session.Visit, o *outcome, selection history.BulkReplayInput) error {
	result, err := session.Call(v, v.Service.History.BulkReplayDeadLetters, history.BulkReplayRequest{Body: selection})
	if err != nil {
		return err
	}
	o.Done += result.Queued
	o.Busy += result.InProgress
	o.Next = string(result.Next)
	for _, s := range result.Skipped {
		r := refusal{Why: s.Message, Count: s.Count}
		if s.Reason == "endpoint_disabled" {
			r.Off = s.WebhookID
		}
		o.refuse(r)
	}
	return nil
}

func discardMatching(v *session.Visit, o *outcome, in history.ListDeadLettersRequest) error {
	in.Limit = maxSelected
	for end, n := time.Now().Add(stepTime), 0; ; {
		l, err := session.Call(v, v.Service.History.ListDeadLetters, in)
		if err != nil {
			return err
		}
		var ids []string
		for _, x := range l.Items {
			ids = append(ids, x.ID)
		}
		if len(ids) > 0 {
			if err := discard(v, o, ids); err != nil {
				return err
			}
		}
		if n += len(l.Items); l.Next == "" {
			return nil
		}
		if n >= stepSize || time.Now().After(end) || v.R.Context().Err() != nil {
			o.Next = l.Next
			return nil //nolint:nilerr // the next step continues at the cursor
		}
		in.Cursor = l.Next
	}
}

// discard removes some dead letters. The API takes all or none, so after a refusal they
// are sent one by one.
func discard(v *session.Visit, o *outcome, ids []string) error {
	var in history.DeadLettersRequest
	in.Body.IDs = ids
	result, err := session.Call(v, v.Service.History.DiscardDeadLetters, in)
	o.Done += result.Discarded
	refused, ok := errors.AsType[*forms.Problem](err)
	if !ok || refused.Status != http.StatusBadRequest {
		return err
	}
	if len(ids) == 1 {
		o.refuse(refusal{Why: "it was already replayed or discarded", Count: 1})
		return nil
	}
	for _, id := range ids {
		if err := discard(v, o, []string{id}); err != nil {
			return err
		}
	}
	return nil
}

func (o *outcome) refuse(r refusal) {
	for i, x := range o.Refused {
		if x.Why == r.Why && x.Off == r.Off {
			o.Refused[i].Count += r.Count
			return
		}
	}
	o.Refused = append(o.Refused, r)
}

// TenantIDs lists the tenants that the page names.
func (p page) TenantIDs() []string {
	return display.DeadLetterTenants(p.Items)
}
