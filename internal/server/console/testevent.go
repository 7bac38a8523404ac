package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf16"

	"github.com/surehook/surehook/internal/core/rawjson"
	"github.com/surehook/surehook/internal/core/usertext"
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
	types, err := get[list[eventType]](v, "/v1/event-types", nil)
	if err != nil {
		return err
	}
	types.Items = append(types.Items, operationalTypes()...)
	example := `{"message": "hello"}`
	for _, t := range types.Items {
		if string(t.Name) == p.Type {
			example = editableJSON(t.Example)
		}
	}
	if p.Types = types.Items; p.Data == "" {
		p.Data = example
	}
	return v.showAs(status, "endpoint-test.html", p)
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
	return usertext.Escape(string(raw), func(r rune) string {
		var escaped strings.Builder
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
		return escaped.String()
	})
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

func (v *visit) sendTest(p testPage) (*attempt, error) {
	in := map[string]any{}
	if p.Type != "" {
		in["type"] = p.Type
	}
	if p.Data != "" {
		var data json.RawMessage
		if err := json.Unmarshal([]byte(p.Data), &data); err != nil {
			return nil, refusedForm(map[string]string{"data": "must be valid JSON: " + err.Error()})
		}
		in["data"] = data
	}
	a := &attempt{}
	return a, v.ask(http.MethodPost, "/v1/webhooks/"+seg(v.r.PathValue("id"))+"/test", in, a)
}
