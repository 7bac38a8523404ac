package endpoints

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/server/console/display"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/history"
)

// testPage is the form that sends a test event.
type testPage struct {
	Endpoint   display.Endpoint
	Types      []display.EventType
	Type, Data string
	Problem    string
	Problems   map[string]string
}

func testForm(v *session.Visit) error {
	return showTestForm(v, http.StatusOK, testPage{Type: v.R.FormValue("type")})
}

func showTestForm(v *session.Visit, status int, p testPage) (err error) {
	if p.Endpoint, err = display.EndpointInPath(v); err != nil {
		return err
	}
	types, err := display.EventTypes(v)
	if err != nil {
		return err
	}
	for _, t := range display.OperationalTypes() {
		if !v.Portal() || accept.MatchesType(p.Endpoint.EventTypes, t.Name) {
			types = append(types, t)
		}
	}
	types = slices.DeleteFunc(types, func(t display.EventType) bool { return !t.UsableBy(v) })
	example := `{"message": "hello"}`
	for _, t := range types {
		if t.Name == p.Type {
			example = format.EditableJSON(t.ExampleData())
		}
	}
	if p.Types = types; p.Data == "" {
		p.Data = example
	}
	return v.ShowAs(status, "endpoint-test.html", p)
}

func testEndpoint(v *session.Visit) error {
	if v.R.PostForm.Has("load_example") { // without JavaScript
		return testForm(v)
	}
	p := testPage{Type: v.R.PostForm.Get("type"), Data: strings.TrimSpace(v.R.PostForm.Get("data"))}
	a, err := sendTest(v, p)
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status < http.StatusInternalServerError && refused.Status != http.StatusNotFound {
		p.Problem, p.Problems = refused.Detail, forms.FieldProblems(refused)
		return showTestForm(v, refused.Status, p)
	}
	if err != nil {
		return err
	}
	query := secretQuery(v) // a test from the page with a secret returns to it
	query.Set("tested", a.EventID)
	return v.Redirect("/endpoints/" + format.Segment(a.WebhookID) + "?" + query.Encode())
}

// testResult returns the attempt of the test that the URL names. It is nil if there is none,
// as after the event has expired.
func testResult(v *session.Visit) (*display.Attempt, error) {
	if v.Query("tested") == "" {
		return nil, nil
	}
	in := history.ListEventAttemptsRequest{WebhookID: v.ByWebhook().ID}
	in.ID = v.Query("tested")
	in.Limit = display.AttemptRows
	attempts, err := session.Call(v, v.Service.History.ListEventAttempts, in)
	if refused, ok := errors.AsType[*forms.Problem](err); ok && refused.Status == http.StatusNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, a := range attempts.Items {
		if a.Test {
			return new(display.Attempt(a)), nil
		}
	}
	return nil, nil
}

// TestSaved sends a test to the endpoint that a form has just saved. An error becomes a note,
// because the form has succeeded.
func TestSaved(v *session.Visit, p *Page) {
	a, err := sendTest(v, testPage{})
	if err != nil {
		p.Problem = unsentNote(err)
		return
	}
	p.Tested = a
}

func unsentNote(err error) string {
	return "The endpoint was saved, but the test was not sent. " + err.Error()
}

func sendTest(v *session.Visit, p testPage) (*display.Attempt, error) {
	data, err := forms.CompactJSON(p.Data)
	if err != nil {
		return nil, forms.Refused(map[string]string{"data": "must be valid JSON: " + err.Error()})
	}
	result, err := session.Call(v, v.Service.Endpoints.TestWebhook, endpoints.TestWebhookRequest{ByWebhook: v.ByWebhook(), Body: &endpoints.TestInput{Type: p.Type, Data: data}})
	return new(display.Attempt(result.AttemptView)), err
}
