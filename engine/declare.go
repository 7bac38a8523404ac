package engine

import (
	"bytes"
	"cmp"
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointsettings"
	"github.com/surehook/surehook/internal/core/seal"
)

// Declare makes the endpoint of an id, or brings it to what w says, secret
// included: for programs whose endpoints stand in a file. It is enabled unless w
// says otherwise. Where CreateWebhook and UpdateWebhook serve people who register
// a receiver, whoever wrote the file knows it: a new URL needs no test,
// and its name isn't looked up before the first attempt. What waits for the endpoint goes on by the new settings. Declaring the same again
// changes nothing. A legacy concurrency cap stays unless w sets a cap; Patch.Concurrency
// removes it. A destination that moves is held until a test passes, as with UpdateWebhook.
func (e *Engine) Declare(ctx context.Context, id string, w Webhook, by Actor) (*surehook.Endpoint, error) {
	want := e.endpoint(id, w)
	was, err := e.store.Endpoint(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		was = nil
	} else if err != nil {
		return nil, err
	}
	if err := cmp.Or(e.checkEndpoint(want, was), checkHeaders(w.Headers), checkFilters(&w.Subjects, &w.Identities)); err != nil {
		return nil, err
	}
	if err := cmp.Or(e.canonical(want), e.checkChangedExpressions(ctx, want, was)); err != nil {
		return nil, err
	}
	if was != nil {
		want.Credentials = was.Credentials
	}
	w.Credentials.Destination, err = e.resolveDestination(ctx, want, w.Credentials.Destination)
	if err != nil {
		return nil, err
	}
	if err := e.setCredentials(want, w.Credentials); err != nil {
		return nil, err
	}
	if err := e.checkDeclaredDestination(ctx, was, want); err != nil {
		return nil, err
	}
	if was == nil {
		was, _, err = e.create(ctx, want, w.Secret, by)
		return was, err
	}
	raw, _, err := e.secret(want, w.Secret)
	if err != nil {
		return nil, err
	}
	want.Limits = keepLegacyCap(was.Limits, w.Limits)
	sameSecret := w.Secret == "" || e.holds(was, raw)
	if sameSecret && endpointsettings.MatchesDeclaration(was, want) {
		return was, nil
	}
	return e.change(ctx, id, func(ep *surehook.Endpoint) error {
		if !sameSecret {
			sealed, err := e.keys.Seal(seal.SecretTable, seal.CurrentColumn, id, raw)
			if err != nil {
				return err
			}
			ep.Secrets = surehook.Secrets{Current: sealed, Readable: isSvix(want)}
			ep.RetiredSecrets = nil
		}
		if !ep.Enabled && want.Enabled {
			ep.Health = surehook.Health{LastSuccessAt: ep.Health.LastSuccessAt}
		}
		endpointsettings.ApplyDeclaration(ep, want)
		ep.UpdatedAt = e.now()
		return nil
	}, e.audit(by, "webhook.update", id, was.Tenant, ""))
}

// holds tells whether an endpoint's secret is this one.
func (e *Engine) holds(ep *surehook.Endpoint, raw []byte) bool {
	has, err := e.keys.Open(seal.SecretTable, seal.CurrentColumn, ep.ID, ep.Secrets.Current)
	return err == nil && ep.Secrets.Previous == "" && len(ep.RetiredSecrets) == 0 && bytes.Equal(has, raw)
}
