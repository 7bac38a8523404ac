package localgh

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/githubtest"
)

// downgrade removes from a stored state what version 1.0.0 did not have.
func downgrade(t *testing.T, raw []byte) []byte {
	t.Helper()
	var members map[string]any
	if err := json.Unmarshal(raw, &members); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"origin", "extended", "review_comments", "queue"} {
		delete(members, name)
	}
	heads, _ := members["heads"].([]any)
	for _, h := range heads {
		delete(h.(map[string]any), "statuses")
	}
	for _, name := range []string{"base", "state"} {
		delete(members["pull"].(map[string]any), name)
	}
	raw, err := json.Marshal(members)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func TestUpgradedPollReportsNewEventsButNoHistory(t *testing.T) {
	gh := githubtest.New(t, "github.com")
	pr := gh.CreateRepository("octocat/Hello-World").Open("Add a cart")
	s := &site{t: t, w: newWorld(t), path: filepath.Join(t.TempDir(), "surehook.db")}
	s.open()
	t.Cleanup(s.close)
	s.gh.command = testkit.Program(t, "gh")
	s.gh.environ = gh.Env

	watched := target{subject: pr.Subject(), owner: "octocat", repo: "Hello-World", number: pr.Number, host: "github.com"}
	start, err := s.firstState(t.Context(), watched, false)
	if err != nil {
		t.Fatal(err)
	}
	pr.Head().Status("old", "failure")
	pr.Enqueue()
	pr.Dequeue("MANUAL")
	pr.Review("mona", "commented", "", githubtest.InlineComment{Path: "old.go", Line: 1, Body: "Old"})
	_, polled, err := lookAt(t.Context(), &s.gh, watched, start)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := json.Marshal(polled)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.store.WatchPoll(t.Context(), Slug, pr.Subject(), "sen_1", downgrade(t, stored), hold); err != nil {
		t.Fatal(err)
	}

	// These happen while the server is down for the upgrade.
	pr.Head().Status("new", "failure")
	pr.Review("mona", "commented", "", githubtest.InlineComment{Path: "new.go", Line: 1, Body: "New"})
	s.gh.environ = func() []string { return append(gh.Env(), "GH_HOST=git.example.com") } // stored polls stay on github.com
	if n := s.poll("sen_1 " + pr.Subject()); n != 3 {
		t.Errorf("%d events instead of the new status, comment and review", n)
	}
}
