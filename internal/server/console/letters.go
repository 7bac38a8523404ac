package console

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
)

// letter is a delivery that ended dead.
type letter struct {
	service.DeadLetterView
	Endpoint *endpoint // nil: it isn't there any more
}

// EventLink returns the path of the event's page.
func (l letter) EventLink() string { return eventLink(l.EventID, l.TenantID) }

func (s *site) letterRoutes() {
	s.page("GET", "/dead-letters", (*visit).letters)
	s.page("POST", "/dead-letters", (*visit).changeLetters)
}

// lettersPage lists dead letters.
type lettersPage struct {
	service.List[letter]
	Query   url.Values
	More    string
	Outcome *lettersOutcome
	Problem string
	Chosen  []string // ticked before
}

// Filter is the page's own query. It has its question mark: a template would take
// what follows one for a single value.
func (p lettersPage) Filter() string {
	if len(p.Query) == 0 {
		return ""
	}
	return "?" + p.Query.Encode()
}

// Ticked tells whether a dead letter was ticked before.
func (p lettersPage) Ticked(id string) bool { return slices.Contains(p.Chosen, id) }

// lettersOutcome is what became of those that were selected.
type lettersOutcome struct {
	Action  string // replay or discard
	Done    int
	Busy    int       // an attempt is being made right now
	Refused []refusal // by earlier steps, too
	Next    string    // all of the filter are meant, and there are more: where the next step goes on
}

// refusal is a group of dead letters that stay, and why. It goes along from step to step.
type refusal struct {
	Why   string `json:"why"`
	Count int    `json:"count"`
	Off   string `json:"off,omitempty"` // the endpoint that is disabled

	Endpoint *endpoint `json:"-"`
}

// Title sums it up.
func (o *lettersOutcome) Title() string {
	title, none := plural(int64(o.Done), "delivery", "deliveries")+" queued for replay", "Nothing was replayed"
	if o.Action == "discard" {
		title, none = plural(int64(o.Done), "delivery", "deliveries")+" discarded", "Nothing was discarded"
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

// Kept is a refusal as the next step gets it.
func (r refusal) Kept() (string, error) {
	b, err := json.Marshal(r)
	return string(b), err
}

var letterFilter = []string{"webhook_id", "tenant_id", "since", "until"}

func (v *visit) letters() error { return v.showLetters(http.StatusOK, lettersPage{}) }

// lettersRequest selects all dead letters of a filter.
func lettersRequest(filter url.Values) (service.ListDeadLettersRequest, error) {
	times, err := readRange(filter)
	return service.ListDeadLettersRequest{WebhookID: filter.Get("webhook_id"), TenantID: filter.Get("tenant_id"), Since: times.since, Until: times.until}, err
}

// deadLetters reads dead letters, with their endpoints.
func (v *visit) deadLetters(in service.ListDeadLettersRequest) (service.List[letter], error) {
	found, err := call(v, v.svc.ListDeadLetters, in)
	l := mapItems(found, func(d service.DeadLetterView) letter { return letter{DeadLetterView: d} })
	ids := make([]string, len(l.Items))
	for i, x := range l.Items {
		ids[i] = x.WebhookID
	}
	names := v.names(ids...)
	for i := range l.Items {
		l.Items[i].Endpoint = names[l.Items[i].WebhookID]
	}
	return l, err
}

func (v *visit) showLetters(status int, p lettersPage) error {
	p.Query = only(v.r.URL.Query(), letterFilter...)
	in, err := lettersRequest(p.Query)
	if err != nil {
		p.Problem = err.Error()
		return v.showAs(http.StatusBadRequest, "letters.html", p)
	}
	in.Listing = v.listing(rows)
	if p.List, err = v.deadLetters(in); err != nil {
		return err
	}
	p.More = more(p.Query, p.Next)
	return v.showAs(status, "letters.html", p)
}

// stay shows the page as it was, and why nothing was done.
func (v *visit) stay(why string) error {
	return v.showLetters(http.StatusBadRequest, lettersPage{Problem: why, Chosen: v.r.PostForm["ids"]})
}

// Bounds of one change of dead letters: a page must answer while somebody waits.
const (
	lettersAtOnce = 100 // what the API takes
	lettersStep   = 500
	lettersTime   = 3 * time.Second
)

// changeLetters replays or discards dead letters: those that were ticked, or all of
// the filter.
func (v *visit) changeLetters() error {
	action := v.r.PostForm.Get("action")
	if action != "replay" && action != "discard" {
		return surehook.Invalid("action", "must be replay or discard")
	}
	if action == "discard" && !v.sure() {
		return v.stay("Select Confirm to discard. Discarded deliveries are permanently removed from this list.")
	}
	o := &lettersOutcome{Action: action}
	if v.r.PostForm.Get("all") != "yes" {
		ids := v.r.PostForm["ids"]
		if len(ids) == 0 {
			return v.stay("Select at least one delivery.")
		}
		if len(ids) > lettersAtOnce {
			ids = ids[:lettersAtOnce]
		}
		if err := v.applyTicked(o, ids); err != nil {
			return err
		}
	} else if err := v.step(o); err != nil {
		return err
	}
	off := make([]string, 0, len(o.Refused))
	for _, r := range o.Refused {
		if r.Off != "" {
			off = append(off, r.Off)
		}
	}
	names := v.names(off...)
	for i, r := range o.Refused {
		o.Refused[i].Endpoint = names[r.Off]
	}
	return v.showLetters(http.StatusOK, lettersPage{Outcome: o})
}

// step does a part of all dead letters of the filter: the page shows how far it is,
// and goes on by itself.
func (v *visit) step(o *lettersOutcome) error {
	for _, name := range letterFilter {
		if slices.Contains(v.r.URL.Query()[name], "") {
			return surehook.Invalid(name, "must not be empty")
		}
	}
	in, err := lettersRequest(v.r.URL.Query())
	if err != nil {
		return err
	}
	in.Cursor = v.r.PostForm.Get("from")
	for name, to := range map[string]*int{"done": &o.Done, "busy": &o.Busy} {
		*to, _ = strconv.Atoi(v.r.PostForm.Get(name)) // what a step before it has done; 0 for the first
	}
	for _, text := range v.r.PostForm["refused"] {
		var r refusal
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			return surehook.Invalid("refused", "is invalid: reload the page and start again")
		}
		o.Refused = append(o.Refused, r)
	}
	if o.Action == "discard" {
		return v.discardMatching(o, in)
	}
	return v.replayLetters(o, service.BulkReplayInput{WebhookID: nonEmpty(in.WebhookID), TenantID: nonEmpty(in.TenantID), Since: in.Since, Until: in.Until, Cursor: in.Cursor})
}

func (v *visit) applyTicked(o *lettersOutcome, ids []string) error {
	if o.Action == "discard" {
		return v.discard(o, ids)
	}
	return v.replayLetters(o, service.BulkReplayInput{IDs: ids})
}

// replayLetters makes one step of a bulk replay.
func (v *visit) replayLetters(o *lettersOutcome, selection service.BulkReplayInput) error {
	result, err := call(v, v.svc.BulkReplayDeadLetters, service.BulkReplayRequest{Body: selection})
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

func (v *visit) discardMatching(o *lettersOutcome, in service.ListDeadLettersRequest) error {
	in.Limit = lettersAtOnce
	for end, n := time.Now().Add(lettersTime), 0; ; {
		l, err := call(v, v.svc.ListDeadLetters, in)
		if err != nil {
			return err
		}
		var ids []string
		for _, x := range l.Items {
			ids = append(ids, x.ID)
		}
		if len(ids) > 0 {
			if err := v.discard(o, ids); err != nil {
				return err
			}
		}
		if n += len(l.Items); l.Next == "" {
			return nil
		}
		if n >= lettersStep || time.Now().After(end) || v.r.Context().Err() != nil {
			o.Next = l.Next
			return nil //nolint:nilerr // whoever looks again goes on there
		}
		in.Cursor = l.Next
	}
}

// discard removes some dead letters. The API takes all or none, so after a refusal they
// are sent one by one.
func (v *visit) discard(o *lettersOutcome, ids []string) error {
	var in service.DeadLettersRequest
	in.Body.IDs = ids
	result, err := call(v, v.svc.DiscardDeadLetters, in)
	o.Done += result.Discarded
	refused, ok := errors.AsType[*problem](err)
	if !ok || refused.Status != http.StatusBadRequest {
		return err
	}
	if len(ids) == 1 {
		o.refuse(refusal{Why: "it was already replayed or discarded", Count: 1})
		return nil
	}
	for _, id := range ids {
		if err := v.discard(o, []string{id}); err != nil {
			return err
		}
	}
	return nil
}

func (o *lettersOutcome) refuse(r refusal) {
	for i, x := range o.Refused {
		if x.Why == r.Why && x.Off == r.Off {
			o.Refused[i].Count += r.Count
			return
		}
	}
	o.Refused = append(o.Refused, r)
}
