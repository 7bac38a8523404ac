package service

import (
	"context"

	"github.com/surehook/surehook/internal/service/operation"
)

// RevealedSecret is an endpoint's signing secret, or its public key.
type RevealedSecret struct{ Secret string }

// RevealSecret reads back a secret of the svix profile, and records that in the audit log.
// Unlike the Svix API, it also finds endpoints whose tenant is not an application.
func (s *Service) RevealSecret(ctx context.Context, c *Principal, in ByWebhook) (*RevealedSecret, error) {
	ep, err := s.beginWebhook(ctx, c, operation.RevealSecret, &in, in.ID)
	if err != nil {
		return nil, err
	}
	secret, err := s.e.ReadSecret(ctx, ep.ID, c.Actor())
	if err != nil {
		return nil, err
	}
	return &RevealedSecret{Secret: secret}, nil
}
