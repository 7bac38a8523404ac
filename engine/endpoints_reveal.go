package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// reveal implements engineparts.Common.RevealSecret.
func (rt *rotator) reveal(ctx context.Context, id, actor, requestID string) (string, error) {
	ep, err := rt.store.Endpoint(ctx, id)
	if err != nil {
		return "", err
	}
	secret, err := rt.writer.History.Reveal(ctx, ep)
	if err != nil {
		return "", err
	}
	if err := rt.auditRead(ctx, ep, Actor{ID: actor, RequestID: requestID}); err != nil {
		return "", err
	}
	return secret, nil
}

// auditRead must succeed before a stored secret is returned.
func (rt *rotator) auditRead(ctx context.Context, ep *surehook.Endpoint, by Actor) error {
	return rt.store.Audit(ctx, rt.audit(by, "webhook.read_secret", ep.ID, ep.Tenant, ""))
}
