package localgh

import (
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/sentinel/github"
)

const conflictSummary = "has a merge conflict with master"

func TestANewConflictIsReportedOnce(t *testing.T) {
	w := newWorld(t)
	s := newSite(t, w)
	h := s.watch("sen_1")
	for _, step := range []struct {
		name      string
		mergeable any
		change    func()
		want      int
	}{
		{name: "the base moves", mergeable: false, want: 1},
		{name: "not computed"},
		{name: "the same conflict", mergeable: false},
		{name: "resolved in the base", mergeable: true},
		{name: "the base moves again", mergeable: false, want: 1},
		{name: "a push does not resolve it", mergeable: false, change: func() { w.push(second) }, want: 2},
		{name: "a push resolves it", mergeable: true, change: func() { w.push(third) }, want: 1},
		{name: "closed", mergeable: false, change: w.merge, want: 1},
	} {
		if step.change != nil {
			w.do(step.change)
		}
		w.do(func() { w.pull["mergeable"] = step.mergeable })
		if got := s.poll(h); got != step.want {
			t.Errorf("%s: got %d events, want %d", step.name, got, step.want)
		}
	}
	s.want(conflictSummary, conflictSummary, "new commits", conflictSummary, "new commits", "merged by octocat")
}

func TestAConflictFromBeforeTheWatchIsNotReported(t *testing.T) {
	w := newWorld(t)
	w.pull["mergeable"] = false
	s := newSite(t, w)
	s.poll(s.watch("sen_1"))
	s.want()
}

func TestPollsOfAPullRequestAndItsRepositoryShareAConflict(t *testing.T) {
	w := newWorld(t)
	s := newSite(t, w)
	handles := []string{s.watchRepo("sen_1"), s.watch("sen_2")}
	w.do(func() { w.pull["mergeable"] = false })
	for _, h := range handles {
		w.do(w.touch)
		s.poll(h)
		s.want(conflictSummary)
	}
}

func TestADefaultWatchAsksForConflicts(t *testing.T) {
	if got := New(Options{}).DefaultTypes(subject); !slices.Contains(got, github.Conflicted) {
		t.Errorf("the default types are %q, want them to include %s", got, github.Conflicted)
	}
}
