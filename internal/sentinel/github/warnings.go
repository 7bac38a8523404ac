package github

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/sentinel"
)

// Warnings implements sentinel.Adviser.
func (p Provider) Warnings(ctx context.Context, w sentinel.Watch) []string {
	onGitHub := func(subject string) bool {
		name, _ := splitSubject(subject)
		return name != ""
	}
	if !slices.ContainsFunc(w.Subjects, onGitHub) {
		return nil
	}
	if !p.Served {
		return []string{"This server has no GitHub webhook secret, so the watch gets no events from GitHub. Set up the webhook provider, or watch with the provider local-gh."}
	}
	receives, err := p.Repositories.audience(ctx)
	if err != nil {
		return nil
	}
	if !receives(w.Tenant, w.Partner) {
		return []string{"This server's GitHub webhooks belong to another scope, so the watch gets no events from GitHub. See --github-webhook-tenant."}
	}
	index := headIndex{settings: engineparts.Of(p.Repositories.engine).Store, prefix: headsPrefix}
	var found []string
	for _, subject := range w.Subjects {
		name, rest := splitSubject(subject)
		number, err := strconv.Atoi(strings.TrimPrefix(rest, "#"))
		if err != nil {
			continue
		}
		switch entry, err := index.pull(ctx, name, number); {
		case err != nil:
		case entry == nil:
			found = append(found, "No webhook has named a commit of "+subject+" yet. "+
				"Until one does, such as that of a push or a review, the watch misses commit statuses and the checks of forks.")
		case entry.Closed:
			found = append(found, subject+" is already closed, so the watch ends only if it is reopened and closed again.")
		}
	}
	return found
}
