package github

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestChecksFromForksAreMatchedByHeadCommit(t *testing.T) {
	store := enginetest.SQLite(t)
	e := enginetest.New(t, engine.Options{Store: store})
	const (
		check  = `{"head_sha":"abc","pull_requests":[]}`
		pull7  = `{"number":7,"head":{"sha":"abc"}}`
		pull8  = `{"number":8,"head":{"sha":"abc"}}`
		parent = "github:o/r github:o"
	)
	for _, step := range []struct {
		id, kind, action, object string
		repository               int
		subjects                 string
	}{
		{"unannounced", "check_suite", "completed", check, 1, parent},
		{"opened", "pull_request", "opened", pull7, 1, ""},
		{"unannounced", "check_suite", "completed", check, 1, parent}, // a redelivery
		{"run", "workflow_run", "completed", check, 1, "github:o/r#7 " + parent},
		{"elsewhere", "workflow_run", "completed", check, 2, parent},
		{"pushed", "pull_request", "synchronize", pull8, 1, ""},
		{"both", "check_suite", "completed", check, 1, "github:o/r#7 github:o/r#8 " + parent},
		{"closed", "pull_request", "closed", pull7, 1, ""},
		{"later", "check_suite", "completed", check, 1, "github:o/r#8 " + parent},
		{"run", "workflow_run", "completed", check, 1, "github:o/r#7 " + parent},
		{"started", "check_run", "created", `{"head_sha":"abc","pull_requests":[{"number":9,"base":{"repo":{"id":3}}}]}`, 3, ""},
		{"learned", "check_suite", "completed", check, 3, "github:o/r#9 " + parent},
	} {
		h, err := New(Options{Publish: e.Publish, Secrets: []string{"0123456789abcdef"}, Store: store}) // as after a restart
		if err != nil {
			t.Fatal(err)
		}
		body := fmt.Appendf(nil, `{"action":%q,"repository":{"id":%d,"full_name":"o/r"},%q:%s}`, step.action, step.repository, step.kind, step.object)
		if _, err := h.publish(t.Context(), step.id, step.kind, body); err != nil {
			t.Fatalf("%s: %v", step.id, err)
		}
		if step.subjects == "" {
			continue
		}
		if ev, err := store.Event(t.Context(), nil, step.id); err != nil || strings.Join(ev.Subjects, " ") != step.subjects {
			t.Errorf("%s: %+v, %v", step.id, ev, err)
		}
	}
}
