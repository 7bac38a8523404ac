package app_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/sentinel/github"
	"github.com/surehook/surehook/internal/testkit/githubtest"
)

// situation is something that happens to the watched pull request, acme/shop#1.
type situation struct {
	name       string
	fork       bool
	repository bool     // the watch is on acme/shop
	omit       []string // events that the webhook does not select
	play       func(s *githubSite, pr *githubtest.PullRequest)
	want       []string
	ends       bool
}

var situations = []situation{
	{
		name: "checks fail and are fixed",
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			pr.Head().Status("jenkins", "pending")
			pr.Head().Status("jenkins", "failure")
			pr.Head().CheckSuite("CircleCI", "timed_out")
			pr.Head().WorkflowRun("Tests", "failure")
			s.repo.Open("Another").Head().Status("jenkins", "error")
			pr.Push().Status("jenkins", "success")
			pr.Merge()
		},
		want: []string{
			"acme/shop#1 status jenkins: failure",
			"acme/shop#1 check suite CircleCI: timed_out",
			"acme/shop#1 workflow Tests: failure",
			"acme/shop#1 new commits",
			"acme/shop#1 status jenkins: success",
			"acme/shop#1 merged by octocat",
		},
		ends: true,
	},
	{
		name: "a status changes within a second",
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			s.github.WithinOneSecond(func() {
				pr.Head().Status("jenkins", "failure")
				pr.Head().Status("jenkins", "success")
			})
		},
		want: []string{"acme/shop#1 status jenkins: failure", "acme/shop#1 status jenkins: success"},
	},
	{
		name: "checks of a fork",
		fork: true,
		play: func(_ *githubSite, pr *githubtest.PullRequest) {
			pr.Head().Status("jenkins", "error")
			pr.Head().CheckSuite("CircleCI", "failure")
			pr.Close()
		},
		want: []string{"acme/shop#1 status jenkins: error", "acme/shop#1 check suite CircleCI: failure", "acme/shop#1 closed without merging by octocat"},
		ends: true,
	},
	{
		name: "reviews and comments",
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			submit := pr.DraftReview("mona",
				githubtest.InlineComment{Path: "cart.go", Line: 12, Body: "This can be nil.\nSee the caller."},
				githubtest.InlineComment{Path: "go.mod", Body: "Why?"})
			s.poll()
			submit("changes_requested", "Two things")
			pr.Comment("hubot", "Ping")
		},
		want: []string{
			"acme/shop#1 review comment by mona on cart.go:12: This can be nil.",
			"acme/shop#1 review comment by mona on go.mod: Why?",
			"acme/shop#1 review: changes_requested by mona",
			"acme/shop#1 comment by hubot: Ping",
		},
	},
	{
		name: "the merge queue rejects it between two polls",
		play: func(_ *githubSite, pr *githubtest.PullRequest) {
			queued := pr.Enqueue()
			queued.CheckSuite("CircleCI", "success")
			queued.WorkflowRun("Tests", "failure")
			pr.Dequeue("CI_FAILURE")
			queued.Status("jenkins", "failure") // after its branch is gone
		},
		want: []string{
			"acme/shop#1 check suite CircleCI in the merge queue: success",
			"acme/shop#1 workflow Tests in the merge queue: failure",
			"acme/shop#1 left the merge queue: CI_FAILURE",
			"acme/shop#1 status jenkins in the merge queue: failure",
		},
	},
	{
		name: "it waits in the merge queue",
		omit: []string{"merge_group"},
		play: func(_ *githubSite, pr *githubtest.PullRequest) { pr.Enqueue().Status("jenkins", "success") },
		want: []string{"acme/shop#1 status jenkins in the merge queue: success"},
	},
	{
		name: "the merge queue merges it",
		play: func(_ *githubSite, pr *githubtest.PullRequest) {
			queued := pr.Enqueue()
			pr.Merge()
			queued.Status("deploy", "failure")
			queued.WorkflowRun("Release", "failure")
		},
		want: []string{"acme/shop#1 left the merge queue: MERGE", "acme/shop#1 merged by octocat"},
		ends: true,
	},
	{
		name: "a rename and a transfer, without repository events",
		omit: []string{"repository"},
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			s.repo.Rename("store")
			pr.Head().Status("jenkins", "failure")
			s.poll()
			s.repo.Rename("market")
			s.repo.Transfer("globex")
			pr.Merge()
		},
		want: []string{"acme/store#1 status jenkins: failure", "globex/market#1 merged by octocat"},
		ends: true,
	},
	{
		name:       "a watched repository is transferred and renamed back and forth",
		repository: true,
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			s.repo.Transfer("globex")
			s.poll()
			s.repo.Transfer("acme")
			s.poll()
			s.repo.Rename("store")
			pr.Merge()
		},
		want: []string{"acme/store#1 merged by octocat"},
	},
	{
		name: "a new repository takes the old name",
		omit: []string{"repository"},
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			s.repo.Rename("store")
			s.github.CreateRepository("acme/shop").Open("Unrelated").Close()
			pr.Comment("mona", "Still here")
		},
		want: []string{"acme/store#1 comment by mona: Still here"},
	},
	{
		name: "the repository is archived",
		play: func(s *githubSite, pr *githubtest.PullRequest) {
			pr.Comment("mona", "Goodbye")
			s.repo.Archive()
		},
		want: []string{"acme/shop#1 comment by mona: Goodbye", "acme/shop#1 repository archived"},
		ends: true,
	},
	{
		name:       "a watched repository is archived",
		repository: true,
		play:       func(s *githubSite, _ *githubtest.PullRequest) { s.repo.Archive() },
		want:       []string{"acme/shop repository archived"},
		ends:       true,
	},
}

func (c situation) run(t *testing.T, provider string) []githubEvent {
	t.Helper()
	s := newGitHubSite(t, provider, "github.com")
	s.hook(c.omit...)
	open := s.repo.Open
	if c.fork {
		open = s.repo.OpenFromFork
	}
	pr := open("Add a cart")
	pr.Head().Status("before the watch", "failure")
	subject := pr.Subject()
	if c.repository {
		subject = s.repo.Subject()
	}
	w := s.watch(subject)
	c.play(s, pr)
	s.poll()

	events := w.events()
	var summaries []string
	for _, e := range events {
		summary, _ := e.Data["summary"].(string)
		switch e.Name {
		case github.Synchronize, github.CheckSuite, github.Archived: // the REST API does not name their sender
			delete(e.Data, "sender")
			delete(e.Data, "actor")
			summary = strings.TrimSuffix(summary, " by "+githubtest.Author)
			e.Data["summary"] = summary
		}
		summaries = append(summaries, summary)
	}
	if !reflect.DeepEqual(summaries, c.want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(summaries, "\n"), strings.Join(c.want, "\n"))
	}
	if view := w.view(); (view.Status == "expired") != c.ends || view.LastError != "" {
		t.Errorf("the status is %s, with the error %q", view.Status, view.LastError)
	}
	return events
}

func TestBothGitHubProvidersReportTheSameEvents(t *testing.T) {
	for _, c := range situations {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			pushed := c.run(t, byWebhook)
			t.Run(byPolling, func(t *testing.T) {
				if polled := c.run(t, byPolling); !reflect.DeepEqual(polled, pushed) {
					t.Errorf("local-gh reports\n%v\nand webhook\n%v", polled, pushed)
				}
			})
		})
	}
}
