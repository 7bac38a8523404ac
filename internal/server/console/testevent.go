package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/rawjson"
	"github.com/surehook/surehook/internal/core/usertext"
	"github.com/surehook/surehook/internal/service"
)

// testPage is the form that sends a test event.
type testPage struct {
	Endpoint   endpoint
	Types      []eventType
	Type, Data string
	Problem    string
	Problems   map[string]string
}

func (v *visit) testForm() error {
	return v.showTestForm(http.StatusOK, testPage{Type: v.r.FormValue("type")})
}

func (v *visit) showTestForm(status int, p testPage) (err error) {
	if p.Endpoint, err = v.endpointOf(); err != nil {
		return err
	}
	types, err := v.eventTypes()
	if err != nil {
		return err
	}
	types = append(types, operationalTypes()...)
	if v.r.Method == http.MethodGet && !v.r.URL.Query().Has("type") {
		p.Type = v.exampleType(p.Endpoint, types)
	}
	example := `{"message": "hello"}`
	for _, t := range types {
		if t.Name == p.Type {
			example = editableJSON(t.Example)
		}
	}
	if p.Types = types; p.Data == "" {
		p.Data = example
	}
	return v.showAs(status, "endpoint-test.html", p)
}

// exampleType returns the first type that has an example, that the endpoint subscribes to
// and that the session may send. It is empty if there is none.
func (v *visit) exampleType(e endpoint, types []eventType) string {
	for _, t := range types {
		if t.Requires != "" && !v.may(t.Requires) {
			continue
		}
		if len(t.Example) > 0 && accept.MatchesType(e.EventTypes, t.Name) {
			return t.Name
		}
	}
	return ""
}

// editableJSON indents a value and writes invisible characters as JSON escapes, so
// that submitting the text yields the same value.
func editableJSON(raw json.RawMessage) string {
	if len(raw) == 0 {
		return "{}"
	}
	var indented bytes.Buffer
	if !rawjson.ExceedsDepth(raw, indentedDepth) && json.Indent(&indented, raw, "", "  ") == nil {
		raw = indented.Bytes()
	}
	return usertext.EscapeJSON(string(raw))
}

func (v *visit) testEndpoint() error {
	if v.r.PostForm.Has("load_example") { // without JavaScript
		return v.testForm()
	}
	p := testPage{Type: v.r.PostForm.Get("type"), Data: strings.TrimSpace(v.r.PostForm.Get("data"))}
	a, err := v.sendTest(p)
	if refused, ok := errors.AsType[*problem](err); ok && refused.Status < http.StatusInternalServerError && refused.Status != http.StatusNotFound {
		p.Problem, p.Problems = refused.Detail, fields(refused)
		return v.showTestForm(refused.Status, p)
	}
	if err != nil {
		return err
	}
	return v.showEndpoint(http.StatusOK, endpointPage{Tested: a})
}

// testSaved sends a test to the endpoint that a form has just saved. An error becomes a note,
// because the page may be the only one to show the signing secret.
func (v *visit) testSaved(p *endpointPage) {
	a, err := v.sendTest(testPage{})
	if err != nil {
		p.Problem = "The endpoint was saved, but the test was not sent. " + err.Error()
		return
	}
	p.Tested = a
}

func (v *visit) sendTest(p testPage) (*attempt, error) {
	data, err := compactJSON(p.Data)
	if err != nil {
		return nil, refusedForm(map[string]string{"data": "must be valid JSON: " + err.Error()})
	}
	result, err := call(v, v.svc.TestWebhook, service.TestWebhookRequest{ByWebhook: v.byWebhook(), Body: &service.TestInput{Type: p.Type, Data: data}})
	return new(attempt(result.AttemptView)), err
}
