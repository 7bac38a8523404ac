package github

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/testkit"
)

func TestDefaultTypes(t *testing.T) {
	want := []string{CheckSuite, WorkflowRun, Review, Closed, Synchronize, Comment, Status, Dequeued, ReviewComment, Archived, Deleted}
	if got := sentinel.DefaultTypes("github:o/r#7"); !slices.Equal(got, want) {
		t.Errorf("the default types are %q, want %q", got, want)
	}
}

func TestEventsHaveAgentProtosFields(t *testing.T) {
	ev, err := sampleEvent(t, Closed, true)
	if err != nil {
		t.Fatal(err)
	}
	fields := fieldsOf(t, ev)
	for name, want := range map[string]any{"repo": "o/r", "number": 7.0, "actor": "hubot"} {
		if fields[name] != want {
			t.Errorf("%s is %v, want %v", name, fields[name], want)
		}
	}
}

func TestRedeliveryAfterAnUpgradeIsADuplicate(t *testing.T) {
	h, e := site(t)
	h.opt.Store = engineparts.Of(e).Store
	old := surehook.Event{ID: "gh:1", Tenant: "acme", Type: Closed, Data: []byte(`{"action":"closed","repository":"o/r"}`)}
	if _, err := e.Publish(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	kind, body := sample(t, Closed, true)
	if w := post(t, h, kind, "1", body); !strings.Contains(w.Body.String(), `"duplicate":true`) {
		t.Errorf("got %s, want a duplicate", w.Body)
	}
	post(t, h, kind, "2", body)
	if w := post(t, h, kind, "2", change(t, body, map[string]any{"pull_request.merged": true})); w.Code != http.StatusConflict {
		t.Errorf("got %s, want a conflict for another body with a known ID", w.Body)
	}
}

func TestEventsAreBoundedWhateverTheText(t *testing.T) {
	testkit.SkipUnderRace(t, "it is sequential")
	const (
		common = `"repository":{"id":1,"full_name":"o/r","html_url":TEXT},"sender":{"login":TEXT},` +
			`"pull_request":{"number":7,"title":TEXT,"html_url":TEXT,"head":{"sha":TEXT,"ref":TEXT}}`
		remark = `{"state":TEXT,"body":TEXT,"path":TEXT,"html_url":TEXT,"user":{"login":TEXT}}`
		check  = `{"app":{"name":TEXT},"conclusion":TEXT,"head_sha":TEXT,"head_branch":TEXT}`
	)
	payloads := map[string]string{
		"pull_request":                `"action":"dequeued","reason":TEXT`,
		"pull_request_review":         `"action":"submitted","review":` + remark,
		"pull_request_review_comment": `"action":"created","comment":` + remark,
		"issue_comment":               `"action":"created","issue":{"number":7,"title":TEXT,"pull_request":{}},"comment":` + remark,
		"check_suite":                 `"action":"completed","check_suite":` + check,
		"status":                      `"sha":TEXT,"state":TEXT,"context":TEXT,"description":TEXT,"target_url":TEXT`,
	}
	for _, unit := range []string{"a", "<", "\x01", "a\r\n", "\"", "a\u2028", "\ufffd", "😀"} {
		text, err := json.Marshal(strings.Repeat(unit, 1<<14))
		if err != nil {
			t.Fatal(err)
		}
		for kind, members := range payloads {
			ev, known, err := Map(kind, []byte(strings.ReplaceAll("{"+common+","+members+"}", "TEXT", string(text))))
			if !known || len(ev.Data) > 32<<10 {
				t.Fatalf("%s of %q: %d bytes, %v", kind, unit, len(ev.Data), err)
			}
			cloud, _ := ev.CloudEvent()
			if summary := fmt.Sprint(cloud.Extensions["summary"]); len(summary) > maxSummary+len("…") || strings.ContainsAny(summary, "\r\n\x01\u2028") {
				t.Errorf("%s: the summary is %q", kind, summary)
			}
		}
	}
}

func TestInlineCommentNamesItsLineAndCommit(t *testing.T) {
	for position, want := range map[string]string{
		`"line":12`:   `"head_sha":"new","body":"Why?","author":"mona","path":"a.go","line":12,"review_id":5}`,
		`"line":null`: `"head_sha":"old","body":"Why?","author":"mona","path":"a.go","line":9,"review_id":5}`,
	} {
		raw := `{"action":"created","repository":{"full_name":"o/r"},"pull_request":{"number":7,"head":{"sha":"new"}},"comment":{` + position +
			`,"original_line":9,"original_commit_id":"old","path":"a.go","body":"Why?","user":{"login":"mona"},"pull_request_review_id":5}}`
		if ev, _, err := Map("pull_request_review_comment", []byte(raw)); err != nil || !strings.HasSuffix(string(ev.Content()), want) {
			t.Errorf("%s: %s, %v", position, ev.Content(), err)
		}
	}
}

func TestOnlyTheMergeQueuesOwnBranchNamesAPullRequest(t *testing.T) {
	const run = `{"action":"completed","repository":{"id":1,"full_name":"o/r"},"workflow_run":{"head_branch":%q,"head_repository":{"id":%d}}}`
	for _, c := range []struct {
		branch     string
		repository int
		want       string
	}{
		{"gh-readonly-queue/main/pr-7-abc", 1, "github:o/r#7"},
		{"gh-readonly-queue/release/pr-1-x/pr-7-abc", 1, "github:o/r#7"},
		{"gh-readonly-queue/main/pr-7-abc", 2, "github:o/r"},
		{"fix/pr-7-abc", 1, "github:o/r"},
	} {
		if ev, _, err := Map("workflow_run", fmt.Appendf(nil, run, c.branch, c.repository)); err != nil || ev.Subjects[0] != c.want {
			t.Errorf("%+v: %q, %v", c, ev.Subjects, err)
		}
	}
}

func TestPushWebhookWithUnixTimesIsIgnored(t *testing.T) {
	if _, known, err := Map("push", []byte(`{"repository":{"full_name":"o/r","created_at":1,"updated_at":null}}`)); known || err != nil {
		t.Error(known, err)
	}
}
