package app_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestWatchFollowsARenameAcrossRestartsAndNodes(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		t.Parallel()
		enginetest.EachStore(t, func(t *testing.T, dsn string) {
			s := newGitHubSite(t, provider, "github.com", func(c *config.Config) { c.Database = dsn })
			s.hook("repository")
			pr := s.repo.Open("Add a cart")
			w := s.watch("github:ACME/Shop#1")
			s.stop()
			s.repo.Rename("store")
			s.start()
			s.hook("repository")
			first := *s
			if dsn != "" {
				s.start() // a second node, which loads the old subject
			}
			pr.Comment("mona", "One")
			first.poll()
			s.hook("repository")
			pr.Merge()
			s.poll()
			w.want("expired", "acme/store#1 comment by mona: One", "acme/store#1 merged by octocat")
			if got := w.view().Match[0].Subject; got != pr.Subject() {
				t.Errorf("the subject is %s", got)
			}
		})
	})
}

func TestWatchOfAFormerNameFollowsItUntilItIsTaken(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		t.Parallel()
		s := newGitHubSite(t, provider, "github.com")
		s.hook()
		pr := s.repo.Open("Add a cart")
		before := s.watch("github:acme/shop#1")
		s.repo.Rename("store")
		after := s.watch("github:acme/shop#1")
		other := s.github.CreateRepository("acme/shop").Open("Unrelated")
		taken := s.watch("github:acme/shop#1")
		other.Close()
		pr.Comment("mona", "Still here")
		s.poll()
		before.want("active", "acme/store#1 comment by mona: Still here")
		after.want("active", "acme/store#1 comment by mona: Still here")
		taken.want("expired", "acme/shop#1 closed without merging by octocat")
	})
}

func TestDeletedRepositoryIsReported(t *testing.T) {
	eachProvider(t, func(t *testing.T, provider string) {
		t.Parallel()
		s := newGitHubSite(t, provider, "github.com")
		s.hook()
		pull := s.watch(s.repo.Open("Add a cart").Subject())
		forever, err := s.tryWatch(s.Client, client.SentinelInput{Subject: s.repo.Subject(), Until: "never"})
		s.check(err)
		s.repo.Delete()
		s.poll()
		s.poll()
		status, summary := "expired", "repository deleted"
		if provider == byPolling {
			status, summary = "error", "repository deleted, or no longer accessible"
		}
		pull.want(status, "acme/shop#1 "+summary)

		s.watches = []*watch{forever}
		successor := s.github.CreateRepository("acme/shop")
		s.poll()
		successor.Open("Start over").Comment("mona", "Welcome")
		s.poll()
		forever.want("active", "acme/shop "+summary, "acme/shop#1 comment by mona: Welcome")
	})
}

func TestWatchWaitsWhileAnotherRepositoryHasItsName(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com")
	s.hook("repository")
	w := s.watch(s.repo.Open("Add a cart").Subject())
	s.repo.Rename("store")
	s.github.CreateRepository("acme/shop").Open("Unrelated").Close()
	w.want("error")
	if got := w.view().LastError; !strings.Contains(got, "another repository now has the name acme/shop") {
		t.Error(got)
	}
}

func TestRedeliveriesDoNotUndoARename(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com")
	pr := s.repo.Open("Opened before the webhook")
	s.hook()
	w := s.watch(pr.Subject())
	s.repo.Rename("store")
	pr.Comment("mona", "One")
	s.repo.Transfer("globex")
	for _, delivery := range s.github.Deliveries() {
		s.github.Deliver(delivery)
		if got := w.view().Match[0].Subject; got != "github:globex/store#1" {
			t.Errorf("after %s, the subject is %s", delivery.Event, got)
		}
	}
	w.want("active", "acme/store#1 comment by mona: One")
}

func TestRedeliveredDeletionSparesTheNextRepository(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com")
	s.hook()
	s.repo.Delete()
	w := s.watch(s.github.CreateRepository("acme/shop").Open("Start over").Subject())
	s.github.Deliver(s.github.Deliveries()[0])
	w.want("active")
}

func TestRenameMovesOnlySentinelsThatReceiveTheEvents(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com", func(c *config.Config) { c.GitHubWebhookTenant = "ours" })
	s.hook()
	for _, tenant := range []string{"ours", "theirs"} {
		_, err := s.PutTenant(t.Context(), tenant, client.TenantInput{Name: tenant, PartnerID: tenant + "-partner"})
		s.check(err)
	}
	scopes := []struct {
		key  client.KeyInput
		want string
	}{
		{client.KeyInput{Platform: true}, "github:acme/store#1"},
		{client.KeyInput{TenantID: "ours"}, "github:acme/store#1"},
		{client.KeyInput{PartnerID: "ours-partner"}, "github:acme/store#1"},
		{client.KeyInput{TenantID: "theirs"}, "github:acme/shop#1"},
		{client.KeyInput{PartnerID: "theirs-partner"}, "github:acme/shop#1"},
	}
	watchInEachScope := func() {
		for _, scope := range scopes {
			scope.key.Permissions = []string{"webhooks:manage", "events:pull", "read"}
			key, err := s.CreateKey(t.Context(), scope.key)
			s.check(err)
			caller, err := client.New(s.url, key.Key)
			s.check(err)
			_, err = s.tryWatch(caller, client.SentinelInput{Subject: "github:acme/shop#1"})
			s.check(err)
		}
	}
	watchInEachScope()
	s.repo.Rename("store")
	watchInEachScope()
	for i, w := range s.watches {
		if scope := scopes[i%len(scopes)]; w.view().Match[0].Subject != scope.want {
			t.Errorf("watch %d of %+v has the subject %s", i, scope.key, w.view().Match[0].Subject)
		}
	}
}
