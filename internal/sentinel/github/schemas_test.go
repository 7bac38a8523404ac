package github

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/sentinel"
)

// sample returns a webhook for a type. A full one has every member that is read, and
// any other has only the required members.
func sample(t *testing.T, typ string, full bool) (kind string, body []byte) {
	t.Helper()
	const (
		pull   = `"pull_request":{"number":7,"title":"x","html_url":"x","draft":true,"head":{"sha":"x","ref":"x"},"base":{"ref":"x"}}`
		remark = `{"state":"x","body":"x","html_url":"x","user":{"login":"mona"},"path":"x","line":1,"pull_request_review_id":1}`
		check  = `{"name":"x","conclusion":"x","head_sha":"x","head_branch":"gh-readonly-queue/main/pr-7-x"}`
		issue  = `"issue":{"number":7,"title":"x","pull_request":{}}`
		detail = `"reason":"x","label":{"name":"bug"},"assignee":{"login":"ann"},"milestone":{"title":"v2"},` +
			`"requested_reviewer":{"login":"bob"},"requested_team":{"slug":"core"}`
	)
	kind, action, _ := strings.Cut(strings.TrimPrefix(typ, "github."), ".")
	members := `"pull_request":{"number":7},"issue":{"number":7,"pull_request":{}},"review":{},"comment":{},"check_suite":{},"workflow_run":{}`
	if full {
		members = `"sender":{"login":"hubot"},` + map[string]string{
			"pull_request":                pull + "," + detail,
			"pull_request_review":         pull + `,"review":` + remark,
			"pull_request_review_comment": pull + `,"comment":` + remark,
			"issue_comment":               issue + `,"comment":` + remark,
			"check_suite":                 `"check_suite":` + check,
			"workflow_run":                `"workflow_run":` + check,
			"status":                      `"context":"x","description":"x","branches":[{"name":"gh-readonly-queue/main/pr-7-x","commit":{"sha":"x"}}]`,
		}[kind]
	}
	body = []byte(`{"repository":{"id":1,"full_name":"o/r"},"sha":"x","state":"failure",` + members + `}`)
	if typ == IssueComment {
		return kind, change(t, body, map[string]any{"action": "created", "issue.pull_request": nil})
	}
	return kind, change(t, body, map[string]any{"action": action})
}

func sampleEvent(t *testing.T, typ string, full bool) (surehook.Event, error) {
	t.Helper()
	if strings.HasPrefix(typ, "github.repository.") {
		end := End{Repository: Repository{FullName: "o/r"}, Deleted: typ == Deleted}
		if full {
			end.Number = 7
			end.Sender = "hubot"
		}
		return end.Event()
	}
	ev, _, err := Map(sample(t, typ, full))
	return ev, err
}

func TestEveryListedTypeIsProducedAndSatisfiesItsSchema(t *testing.T) {
	for _, listed := range slices.Concat(Provider{}.EventTypes(), sentinel.GitHubTypes(sentinel.LocalGH)) {
		var schema jsonschema.Schema
		if err := json.Unmarshal(listed.Schema, &schema); err != nil {
			t.Fatal(err)
		}
		resolved, err := schema.Resolve(nil)
		if err != nil {
			t.Fatal(err)
		}
		seen := make(map[string]any)
		for _, full := range []bool{false, true} {
			ev, err := sampleEvent(t, listed.Name, full)
			if ev.Type != listed.Name {
				t.Fatalf("got the type %q (%v), want %s", ev.Type, err, listed.Name)
			}
			fields := fieldsOf(t, ev)
			if err := resolved.Validate(fields); err != nil {
				t.Errorf("%s: want %s to satisfy the schema: %v", listed.Name, ev.Content(), err)
			}
			maps.Copy(seen, fields)
		}
		maps.DeleteFunc(schema.Properties, func(_ string, field *jsonschema.Schema) bool { return field.Type == "" })
		got := slices.Sorted(maps.Keys(schema.Properties))
		if want := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, want) {
			t.Errorf("%s: the schema describes %q, want the events' fields %q", listed.Name, got, want)
		}
	}
}

func fieldsOf(t *testing.T, ev surehook.Event) map[string]any {
	t.Helper()
	var fields map[string]any
	if err := json.Unmarshal(ev.Content(), &fields); err != nil {
		t.Fatal(err)
	}
	return fields
}
