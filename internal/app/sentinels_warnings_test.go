package app_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
)

func TestANewWatchWarnsIfItMayWaitInVain(t *testing.T) {
	s := newGitHubSite(t, byWebhook, "github.com")
	earlier := s.repo.Open("Before the webhook")
	s.hook()
	later := s.repo.Open("After the webhook")
	merged := s.repo.Open("Done")
	merged.Merge()
	key, err := s.CreateKey(t.Context(), client.KeyInput{Name: "agent", TenantID: "globex", Permissions: []string{"webhooks:manage", "events:pull"}})
	s.check(err)
	tenant, err := client.New(s.url, key.Key)
	s.check(err)
	noSecret := newGitHubSite(t, byWebhook, "github.com", func(c *config.Config) { c.GitHubWebhookSecret = "" })

	for _, c := range []struct {
		caller  *client.Client
		subject string
		types   []string
		want    string
	}{
		{caller: s.Client, subject: later.Subject()},
		{caller: s.Client, subject: strings.ToUpper(later.Subject()), types: []string{"github.pull_request.*", "*"}},
		{caller: s.Client, subject: "github:acme/*"},
		{caller: s.Client, subject: later.Subject(), types: []string{"github.check_run.completed"}, want: "No GitHub provider produces events of type github.check_run.completed."},
		{caller: s.Client, subject: later.Subject(), types: []string{"github.status"}, want: "Did you mean github.status.completed?"},
		{caller: s.Client, subject: earlier.Subject(), want: "No webhook has named a commit of github:acme/shop#1"},
		{caller: s.Client, subject: merged.Subject(), want: "already closed"},
		{caller: s.Client, subject: later.URL(), want: "No GitHub event has the subject"},
		{caller: s.Client, subject: "acme/shop#2", want: "No GitHub event has the subject"},
		{caller: s.Client, subject: "github:acme/shop/pull/2", want: "No GitHub event has the subject"},
		{caller: s.Client, subject: "github:acme/shop#02", want: "No GitHub event has the subject"},
		{caller: tenant, subject: later.Subject(), want: "belong to another scope"},
		{caller: tenant, subject: earlier.Subject(), want: "belong to another scope"},
		{caller: noSecret.Client, subject: later.Subject(), want: "no GitHub webhook secret"},
		{caller: noSecret.Client, subject: "build:1", types: []string{"anything"}},
	} {
		_, err := c.caller.OpenSession(t.Context(), "s1", false)
		s.check(err)
		created, err := c.caller.Watch(t.Context(), client.SentinelInput{Subject: c.subject, Types: c.types, SessionID: "s1"})
		s.check(err)
		if c.want == "" && len(created.Warnings) == 0 {
			continue
		}
		if c.want == "" || len(created.Warnings) != 1 || !strings.Contains(created.Warnings[0], c.want) {
			t.Errorf("%s %v: got %q, want %q", c.subject, c.types, created.Warnings, c.want)
		}
	}
}
