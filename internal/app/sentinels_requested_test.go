package app_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/githubtest"
)

func (s *githubSite) watchTypes(subject string, types ...string) *watch {
	s.t.Helper()
	w, err := s.tryWatch(s.Client, client.SentinelInput{Subject: subject, Types: types})
	s.check(err)
	return w
}

// wantResponse sends a webhook, and checks that the response contains a text.
func (s *githubSite) wantResponse(d githubtest.Delivery, want string) {
	s.t.Helper()
	if got := s.github.Deliver(d); !strings.Contains(got, want) {
		s.t.Errorf("the response is %s, want it to contain %s", got, want)
	}
}

// issueComment returns a webhook about a comment on the issue acme/shop#9.
func issueComment(action string) githubtest.Delivery {
	const body = `{"action":%q,"repository":{"full_name":"acme/shop"},"issue":{"number":9},"comment":{"body":"Me too"}}`
	return githubtest.Delivery{ID: action, Event: "issue_comment", Body: fmt.Appendf(nil, body, action)}
}

func TestOnlyWatchesThatAskGetFurtherGitHubActions(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newGitHubSite(t, byWebhook, "github.com", func(c *config.Config) { c.Database = dsn })
		s.hook()
		unchanged := []*watch{s.watch(s.repo.Subject()), s.watch("github:*"), s.watchTypes(s.repo.Subject(), "github.issue_comment.created")}
		pulls := s.watchTypes("github:ACME/*", "github.pull_request.opened")
		comments := s.watchTypes(s.repo.Subject(), "github.issue_comment.*")

		s.repo.Open("Add a cart").Comment("mona", "Nice")
		for _, action := range []string{"created", "deleted"} {
			s.wantResponse(issueComment(action), `"deliveries":1`)
			s.wantResponse(issueComment(action), `"duplicate":true`)
		}

		pulls.want("active", "acme/shop#1 opened by octocat: Add a cart")
		comments.want("active", "acme/shop#1 comment by mona: Nice", "acme/shop#9 comment: Me too", "acme/shop#9 comment deleted")
		for _, w := range unchanged {
			w.want("active", "acme/shop#1 comment by mona: Nice")
		}
	})
}

func TestFurtherGitHubActionsAreNotStoredUnlessAWatchAsks(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com", func(c *config.Config) { c.GitHubWebhookTenant = "acme" })
	s.hook()
	watchAs := func(tenant string) {
		key, err := s.CreateKey(t.Context(), client.KeyInput{Name: tenant, TenantID: tenant, Permissions: []string{"webhooks:manage", "events:pull"}})
		s.check(err)
		caller, err := client.New(s.url, key.Key)
		s.check(err)
		_, err = s.tryWatch(caller, client.SentinelInput{Subject: s.repo.Subject(), Types: []string{"*"}})
		s.check(err)
	}
	s.watch(s.repo.Subject())
	s.watch("*")
	s.watchTypes("github:acme/shop#8", "*")
	watchAs("globex")
	s.wantResponse(issueComment("created"), "no watch asks for github.issue_comment.created_on_issue")

	watchAs("acme")
	s.wantResponse(issueComment("created"), `"duplicate":false,"deliveries":2`) // the watch on * gets every stored event
}

func TestAForksWorkflowStartReachesItsPullRequest(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com")
	s.hook()
	pr := s.repo.OpenFromFork("Add a cart")
	w := s.watchTypes(pr.Subject(), "github.workflow_run.in_progress")
	for _, d := range s.github.Delay(func() { pr.Head().WorkflowRun("Tests", "failure") }) {
		d.Body = []byte(strings.ReplaceAll(string(d.Body), `"completed"`, `"in_progress"`))
		s.github.Deliver(d)
	}
	w.want("active", "acme/shop#1 workflow Tests: in progress")
}
