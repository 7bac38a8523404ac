package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/parse"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service"
)

// problem is an error of the service as the REST API would report it, or a refused form.
type problem httperror.Problem

func (p *problem) Error() string { return p.Detail }

// words are what a form says above its fields: those say themselves what is wrong.
func (p *problem) words() string {
	if len(p.Errors) > 0 {
		return "Correct the errors below and try again."
	}
	return p.Detail
}

// ofSchemas are the beginnings of what the API's schemas say, and the same for who fills
// in a form. A number may follow, in place of %s.
var ofSchemas = []struct{ says, means string }{
	{"expected number >= ", "must be at least %s"},
	{"expected number <= ", "must be at most %s"},
	{"expected length <= ", "must be at most %s characters"},
	{"expected length >= ", "is required"},
	{"expected array length <= ", "must have at most %s items"},
	{"expected array length >= ", "must have at least one item"},
	{"expected value to be one of ", "must be one of %s"},
	{"must be 100 to 60000", "must be 0.1 to 60"}, // of a timeout, which forms have in seconds
	{"expected ", "is invalid"},
}

// ofOperators takes out of refusals what only who runs the server can set.
var ofOperators = strings.NewReplacer("; see --allow-networks", "", " (--allow-networks)", "")

// plain puts what a schema refused into words.
func (p *problem) plain() {
	for i, f := range p.Errors {
		for _, x := range ofSchemas {
			rest, ok := strings.CutPrefix(f.Message, x.says)
			if !ok {
				continue
			}
			if ms, err := strconv.Atoi(rest); err == nil && f.Path == "limits.timeout_ms" {
				rest = strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64) // the form has seconds
			}
			p.Errors[i].Message = strings.Replace(x.means, "%s", rest, 1)
			p.Detail = strings.Replace(p.Detail, f.Message, p.Errors[i].Message, 1)
			break
		}
	}
}

// call runs a use case for the visit's session. Its error is a *problem.
func call[I, O any](v *visit, useCase func(context.Context, *service.Principal, I) (*O, error), in I) (O, error) {
	var out *O
	err := v.run(func(caller *service.Principal) (err error) {
		out, err = useCase(v.r.Context(), caller, in)
		return err
	})
	if err != nil {
		out = nil
	}
	return valueOrZero(out), err
}

// callNoResult is call for a use case that returns only an error.
func callNoResult[I any](v *visit, useCase func(context.Context, *service.Principal, I) error, in I) error {
	return v.run(func(caller *service.Principal) error { return useCase(v.r.Context(), caller, in) })
}

// run gives one call its own request ID. The copies of a principal share one count
// against the rate limits, so a page counts once.
func (v *visit) run(do func(*service.Principal) error) (err error) {
	caller := *v.caller
	caller.RequestID = v.svc.NewRequestID()
	defer func() {
		if cause := recover(); cause != nil {
			err = v.problem(caller.RequestID, fmt.Errorf("panic: %v\n%s", cause, debug.Stack()))
		}
	}()
	if err := do(&caller); err != nil {
		return v.problem(caller.RequestID, err)
	}
	v.again = v.again || caller.Replayed
	return nil
}

// problem words an error of the service for a page.
func (v *visit) problem(requestID string, err error) *problem {
	reported := v.reporter.Report(requestID, err)
	if after := reported.GetHeaders().Get("Retry-After"); after != "" {
		v.w.Header().Set("Retry-After", after)
	}
	p := problem(*reported)
	p.Errors = slices.Clone(p.Errors) // the service may share them between calls
	p.plain()
	if v.portal() {
		p.Detail = ofOperators.Replace(p.Detail)
		for i, f := range p.Errors {
			p.Errors[i].Message = ofOperators.Replace(f.Message)
		}
	}
	return &p
}

// invalidField refuses a value that the service's typed input cannot carry, in the
// words of the REST API.
func invalidField(path, message string) error {
	return (*problem)(httperror.Invalid([]surehook.FieldError{fieldError(path, message)}))
}

// mapItems converts the items of a listing to the type that a template shows.
func mapItems[V, T any](l service.List[V], convert func(V) T) service.List[T] {
	out := service.List[T]{Next: l.Next}
	for _, item := range l.Items {
		out.Items = append(out.Items, convert(item))
	}
	return out
}

// rows is how many rows a page shows.
const rows = 50

// query returns a parameter of the request's URL.
func (v *visit) query(name string) string { return v.r.URL.Query().Get(name) }

// listing selects the rows that the request's cursor leads to.
func (v *visit) listing(limit int) service.Listing {
	return service.Listing{Cursor: v.query("cursor"), Limit: limit}
}

// byID and byWebhook select the object in the request's path.
func (v *visit) byID() service.ByID           { return service.ByID{ID: v.r.PathValue("id")} }
func (v *visit) byWebhook() service.ByWebhook { return service.ByWebhook{ID: v.r.PathValue("id")} }

// choice normalizes a filter with a fixed set of values, which are all in lower case.
// A blank value stays, so that the service refuses it.
func choice(text string) string { return cmp.Or(strings.ToLower(parse.Trim(text)), text) }

// set returns an optional input that has a value.
func set[T any](value T) service.Optional[T] { return service.Optional[T]{Set: true, Value: value} }

// null returns an optional input that removes a setting.
func null[T any]() service.Optional[T] { return service.Optional[T]{Set: true, Null: true} }

// nonEmpty returns nil for an empty string.
func nonEmpty(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// compactJSON checks the JSON in a form field and removes its white space.
func compactJSON(text string) (json.RawMessage, error) {
	if text == "" {
		return nil, nil
	}
	var raw json.RawMessage
	if err := json.Unmarshal([]byte(text), &raw); err != nil {
		return nil, err
	}
	return json.Marshal(raw)
}

// only keeps those parameters of a request that have a value.
func only(from url.Values, names ...string) url.Values {
	q := url.Values{}
	for _, n := range names {
		if x := from.Get(n); x != "" {
			q.Set(n, x)
		}
	}
	return q
}

// seg is an id as a part of a path.
func seg[T ~string](id T) string { return url.PathEscape(string(id)) }
