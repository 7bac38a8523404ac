package app_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/githubtest"
)

const (
	byWebhook = "webhook"
	byPolling = "local-gh"

	githubSecret = "the secret of the GitHub webhook"
	watcherKey   = "admin-key-of-the-github-tests"
)

// githubSite is a server that follows one GitHub with one provider.
type githubSite struct {
	*client.Client
	t        *testing.T
	provider string
	github   *githubtest.GitHub
	repo     *githubtest.Repository // acme/shop
	cfg      config.Config
	url      string
	stop     func()
	watches  []*watch
}

func newGitHubSite(t *testing.T, provider, host string, configure ...func(*config.Config)) *githubSite {
	t.Helper()
	cfg := config.Default()
	cfg.Listen = "127.0.0.1:0"
	cfg.Data = t.TempDir()
	cfg.DatabaseReserve = false
	cfg.AdminKey = watcherKey
	cfg.MasterKey = strings.Repeat("B", 42) + "A="
	cfg.GitHubWebhookSecret = githubSecret
	cfg.GHEvery = time.Hour // the tests poll
	cfg.GHCommand = "off"
	if provider == byPolling {
		cfg.GHCommand = testkit.Program(t, "gh")
	}
	for _, change := range configure {
		change(&cfg)
	}
	if cfg.Database == "" {
		enginetest.MigratedFile(t, cfg.Data)
	}
	s := &githubSite{t: t, provider: provider, cfg: cfg, github: githubtest.New(t, host)}
	s.repo = s.github.CreateRepository("acme/shop")
	s.start()
	return s
}

// start starts a node, to which all later requests go.
func (s *githubSite) start() {
	s.t.Helper()
	node, err := app.Start(s.t.Context(), s.cfg, apptest.Seeded(s.t, app.Options{Environ: s.github.Env}))
	s.check(err)
	s.stop = sync.OnceFunc(func() { s.check(node.Stop(context.Background())) })
	s.t.Cleanup(s.stop)
	s.url = "http://" + node.Addr.String()
	s.Client, err = client.New(s.url, watcherKey)
	s.check(err)
}

// hook adds the webhook, if that is the site's provider.
func (s *githubSite) hook(omit ...string) {
	if s.provider == byWebhook {
		s.github.SendWebhooks(githubtest.Webhook{URL: s.url + s.cfg.GitHubWebhookPath, Secret: githubSecret, Omit: omit})
	}
}

// poll gives local-gh the chance to see the current state.
func (s *githubSite) poll() {
	s.t.Helper()
	for _, w := range s.watches {
		if w.view().Status != "expired" {
			_, err := s.PollSentinel(s.t.Context(), w.id)
			if err != nil && w.view().LastError == "" {
				s.t.Fatal(err)
			}
		}
	}
}

func (s *githubSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// watch is a sentinel with the default types and a session of its own.
type watch struct {
	site        *githubSite
	id, session string
}

func (s *githubSite) watch(subject string) *watch {
	s.t.Helper()
	w, err := s.tryWatch(s.Client, client.SentinelInput{Subject: subject})
	s.check(err)
	return w
}

func (s *githubSite) tryWatch(caller *client.Client, in client.SentinelInput) (*watch, error) {
	s.t.Helper()
	in.Provider = s.provider
	in.SessionID = fmt.Sprint("session-", len(s.watches))
	_, err := caller.OpenSession(s.t.Context(), in.SessionID, false)
	s.check(err)
	created, err := caller.Watch(s.t.Context(), in)
	if err != nil {
		return nil, err
	}
	w := &watch{site: s, id: created.ID, session: in.SessionID}
	s.watches = append(s.watches, w)
	return w, nil
}

func (w *watch) view() client.Sentinel {
	w.site.t.Helper()
	view, err := w.site.Sentinel(w.site.t.Context(), w.id)
	w.site.check(err)
	return view
}

type githubEvent struct {
	Name string         `json:"name"`
	Data map[string]any `json:"data"`
}

func (w *watch) events() []githubEvent {
	w.site.t.Helper()
	page, err := w.site.Pull(w.site.t.Context(), client.SessionInbox(w.session, ""), client.PullInput{Limit: 500})
	w.site.check(err)
	events := make([]githubEvent, len(page.Items))
	for i, item := range page.Items {
		w.site.check(json.Unmarshal(item.Body, &events[i]))
	}
	return events
}

// want checks the sentinel's status and the summaries of all its events.
func (w *watch) want(status string, summaries ...string) {
	t := w.site.t
	t.Helper()
	var got []string
	for _, e := range w.events() {
		got = append(got, fmt.Sprint(e.Data["summary"]))
	}
	if !slices.Equal(got, summaries) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(summaries, "\n"))
	}
	if view := w.view(); view.Status != status {
		t.Errorf("the status is %s (%s), want %s", view.Status, view.LastError, status)
	}
}

func eachProvider(t *testing.T, test func(t *testing.T, provider string)) {
	t.Helper()
	for _, provider := range []string{byWebhook, byPolling} {
		t.Run(provider, func(t *testing.T) { test(t, provider) })
	}
}
