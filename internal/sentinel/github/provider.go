package github

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/sentinel"
)

// Provider is the provider webhook of a server. It is always ready: events may come
// by POST /v1/events. What it adds to sentinel.Pushed is how GitHub's come as well.
type Provider struct {
	sentinel.Pushed

	Path   string // of the route
	Served bool   // there is a secret, so the route is

	Repositories *Repositories // those of the route
}

var _ sentinel.TypeLister = Provider{}

// EventTypes implements sentinel.TypeLister.
func (p Provider) EventTypes() []sentinel.EventType { return sentinel.GitHubTypes(p.Slug()) }

// Resolve implements sentinel.Resolver, with the renames that webhooks have revealed.
func (p Provider) Resolve(ctx context.Context, w sentinel.Watch) ([]string, error) {
	subjects, err := p.Repositories.resolve(ctx, w)
	if err != nil {
		return nil, surehook.Errorf(surehook.Unavailable, "cannot read the stored repository names").WithCause(err)
	}
	return subjects, nil
}

// Readiness implements sentinel.Provider.
func (p Provider) Readiness(context.Context) sentinel.Readiness {
	r := sentinel.Readiness{Ready: true}
	if !p.Served {
		r.Setup = append(r.Setup, "To receive GitHub events, choose a secret and start surehook with SUREHOOK_GITHUB_WEBHOOK_SECRET or --github-webhook-secret-file.")
	}
	r.Setup = append(r.Setup,
		"In the GitHub repository or organization settings, add a webhook with payload URL https://THIS-SERVER"+p.Path+", content type application/json, the secret, and the events "+
			"Check suites, Issue comments, Pull requests, Pull request reviews, Pull request review comments, Repositories, Statuses and Workflow runs.",
		"Other sources can publish events or CloudEvents with a subject to POST /v1/events.")
	return r
}
