package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/sentinel/github"
	"github.com/surehook/surehook/internal/sentinel/localgh"
)

// sentinels makes the service of sentinels, with the providers that there are. What
// they do goes on until the app stops.
func (a *App) sentinels(ctx context.Context, cfg config.Config, opt Options, e *engine.Engine, served bool) *sentinel.Service {
	environ := opt.Environ
	if environ == nil {
		environ = os.Environ
	}
	host := localgh.Host(environ())
	var svc *sentinel.Service // it is there before the first look
	local := localgh.New(localgh.Options{Command: cfg.GHCommand, Every: cfg.GHEvery, Polls: engineparts.Of(e).Store, Publish: e.EnqueueObserved, Logger: a.log,
		Repositories: github.NewRepositories(e, ""),
		Environ:      func() []string { return slices.DeleteFunc(slices.Clone(environ()), secretEnv) },
		Report: func(ctx context.Context, id string, broken bool, message string) error {
			return svc.Reported(ctx, id, broken, message)
		}})
	pushed := github.Provider{Path: a.prefix + cfg.GitHubWebhookPath, Served: served, Repositories: github.NewRepositories(e, cfg.GitHubWebhookTenant)}
	svc = sentinel.New(sentinel.Options{Engine: e, Logger: a.log, GitHubHost: host, Trigger: a.trigger("watch cancellation"),
		Providers: sentinel.NewRegistry(pushed, local, sentinel.AgentPush{})})
	a.runUnlessRestored(ctx, "the local-gh poller", func() stopFunc { //nolint:contextcheck // it polls until it is stopped
		local.Start()
		return local.Stop
	})
	return svc
}

// githubRoute is where GitHub's webhooks are taken; nil: there is no secret.
func (a *App) githubRoute(cfg config.Config, e *engine.Engine) (http.Handler, error) {
	secrets, err := githubSecrets(cfg)
	if err != nil || len(secrets) == 0 {
		return nil, err
	}
	publish := func(ctx context.Context, ev surehook.Event) (engine.Receipt, error) {
		receipts, err := e.EnqueueObserved(ctx, ev) // GitHub does not retry a refused request
		if err != nil {
			return engine.Receipt{}, err
		}
		return receipts[0], receipts[0].Err
	}
	h, err := github.New(github.Options{Publish: publish, Store: engineparts.Of(e).Store, Secrets: secrets, Tenant: cfg.GitHubWebhookTenant, Logger: a.log,
		Repositories: github.NewRepositories(e, cfg.GitHubWebhookTenant)})
	if err != nil {
		return nil, fmt.Errorf("github-webhook-secret: %w", err)
	}
	return h, nil
}

const minGitHubSecret = 16

// githubSecrets reads the secrets, one a line.
func githubSecrets(cfg config.Config) ([]string, error) {
	from, text := "SUREHOOK_GITHUB_WEBHOOK_SECRET", cfg.GitHubWebhookSecret
	if cfg.GitHubWebhookSecretFile != "" {
		secrets, err := usertext.ReadSecret(cfg.GitHubWebhookSecretFile)
		if err != nil {
			return nil, fmt.Errorf("github-webhook-secret-file: %w", err)
		}
		from, text = "github-webhook-secret-file", secrets
		if text == "" {
			return nil, errors.New("github-webhook-secret-file: the file is empty")
		}
	}
	var out []string
	for line := range strings.Lines(text) {
		switch s := parse.Trim(line); {
		case s == "":
		case len(s) < minGitHubSecret:
			return nil, fmt.Errorf("%s: a secret must have at least %d characters; generate one with openssl rand -hex 32", from, minGitHubSecret)
		default:
			out = append(out, s)
		}
	}
	if len(out) > 8 {
		return nil, fmt.Errorf("%s: must have at most 8 secrets", from)
	}
	return out, nil
}

// at serves one path apart from all others.
func at(path string, h, others http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path {
			h.ServeHTTP(w, r)
			return
		}
		others.ServeHTTP(w, r)
	})
}
