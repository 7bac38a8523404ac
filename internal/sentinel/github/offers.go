package github

import (
	"context"

	"github.com/surehook/surehook/internal/sentinel"
)

var _ sentinel.Offerer = Provider{}

// Offers implements sentinel.Offerer for the scopes that receive the webhook's events.
func (p Provider) Offers(ctx context.Context, tenant, partner string) (bool, error) {
	if !p.Served {
		return false, nil
	}
	receives, err := p.Repositories.audience(ctx)
	if err != nil {
		return false, err
	}
	return receives(tenant, partner), nil
}
