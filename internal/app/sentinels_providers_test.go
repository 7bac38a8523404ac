package app_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit/githubtest"
)

func TestStatusFindsAPullRequestThatIsOlderThanTheWebhook(t *testing.T) {
	for name, reveal := range map[string]func(*githubtest.PullRequest){
		"a review":      func(pr *githubtest.PullRequest) { pr.Review("mona", "approved", "") },
		"a check suite": func(pr *githubtest.PullRequest) { pr.Head().CheckSuite("CircleCI", "success") },
		"a push":        func(pr *githubtest.PullRequest) { pr.Push() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newGitHubSite(t, byWebhook, "github.com")
			pr := s.repo.Open("Add a cart")
			s.hook()
			reveal(pr)
			w := s.watch(pr.Subject())
			pr.Head().Status("jenkins", "failure")
			s.hook("pull_request") // the next status overtakes its push
			pr.Push().Status("jenkins", "success")
			w.want("active", "acme/shop#1 status jenkins: failure", "acme/shop#1 status jenkins: success")
		})
	}
}

func TestResultsThatOvertakeTheirPushReachAForksPullRequest(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com")
	s.hook()
	pr := s.repo.OpenFromFork("Add a cart")
	w := s.watch(pr.Subject())
	repository := s.watch(s.repo.Subject())
	push := s.github.Delay(func() { pr.Push() })
	pr.Head().Status("dco", "failure")
	pr.Head().CheckSuite("CLA", "failure")
	w.want("active")
	for _, delivery := range slices.Concat(push, s.github.Deliveries(), push) {
		s.github.Deliver(delivery)
	}
	w.want("active", "acme/shop#1 new commits by octocat", "acme/shop#1 status dco: failure", "acme/shop#1 check suite CLA: failure")
	repository.want("active", "acme/shop status dco: failure", "acme/shop check suite CLA: failure", "acme/shop#1 new commits by octocat")
}

func TestLocalGHReportsTheRestWithAFineGrainedToken(t *testing.T) {
	t.Parallel()
	s := newGitHubSite(t, byPolling, "github.com")
	s.github.Deny("check-suites")
	pr := s.repo.Open("Add a cart")
	first := s.watch(pr.Subject())
	pr.Push().Status("jenkins", "failure")
	_, err := s.PollSentinel(t.Context(), first.id)
	s.check(err)
	first.want("active", "acme/shop#1 new commits", "acme/shop#1 status jenkins: failure")

	second := s.watch(pr.Subject())
	s.github.Requests()
	_, err = s.PollSentinel(t.Context(), second.id)
	s.check(err)
	const want = "cannot read check suites: GitHub denied access to gh's account: gh: Resource not accessible by personal access token (HTTP 403)"
	for _, w := range s.watches {
		if got := w.view().LastError; got != want {
			t.Errorf("lastError is %q", got)
		}
	}
	var counted []githubtest.Request
	for _, request := range s.github.Requests() {
		if request.Status != http.StatusNotModified {
			counted = append(counted, request)
		}
	}
	if len(counted) != 1 {
		t.Errorf("an unchanged poll used the rate limit for %v", counted)
	}

	s.github.Deny()
	_, err = s.PollSentinel(t.Context(), first.id)
	s.check(err)
	if got := second.view().LastError; got != "" {
		t.Errorf("with the permission, lastError is %q", got)
	}
}

func TestLocalGHPollsGitHubEnterprise(t *testing.T) {
	t.Parallel()
	s := newGitHubSite(t, byPolling, "git.example.com:8443")
	provider, err := s.SentinelProvider(t.Context(), byPolling)
	if err != nil || !provider.Ready {
		t.Fatalf("%+v, %v", provider, err)
	}
	pr := s.repo.Open("Add a cart")
	_, err = s.tryWatch(s.Client, client.SentinelInput{PRURL: "https://github.com/acme/shop/pull/1"})
	if err == nil || !strings.Contains(err.Error(), "must be https://git.example.com:8443/") {
		t.Errorf("a URL of another host: %v", err)
	}
	w, err := s.tryWatch(s.Client, client.SentinelInput{PRURL: pr.URL()})
	s.check(err)

	const comments = 101 // two pages
	for i := range comments {
		pr.Comment("mona", fmt.Sprint(i))
	}
	pr.Head().CheckSuite("CircleCI", "failure")
	pr.Enqueue()
	pr.Dequeue("MANUAL")
	s.repo.Rename("store")
	s.poll()
	events := w.events()
	if len(events) != comments+2 {
		t.Fatalf("%d events: %s", len(events), w.view().LastError)
	}
	suite, dequeued := events[comments].Data, events[comments+1].Data
	if want := "https://git.example.com:8443/acme/store/commit/" + pr.Head().SHA + "/checks"; suite["url"] != want || suite["name"] != "CircleCI" {
		t.Error(suite)
	}
	if dequeued["reason"] != "MANUAL" || dequeued["url"] != pr.URL() {
		t.Error(dequeued)
	}
}
