package service

import (
	"cmp"
	"context"
	"encoding/base64"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

const oldSecondaryWarning = "the secondary signature still uses the old signing secret, which stays valid for it until you set secondary_signature.secret"

// rotateSecret replaces the secret of an endpoint that the caller may change.
func (s *Service) rotateSecret(ctx context.Context, c *access.Principal, id, given string, overlap time.Duration) (*RotatedSecret, error) {
	before, err := s.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	after, secret, err := s.e.RotateSecretTo(ctx, id, given, overlap, c.Actor())
	if err != nil {
		return nil, err
	}
	out := &RotatedSecret{
		Secret:                 secret,
		PreviousSecretUntil:    apitypes.Timestamp(after.Secrets.PreviousUntil),
		PreviousExpiresAt:      apitypes.Timestamp(cmp.Or(after.Secrets.PreviousUntil, after.UpdatedAt)),
		SecondaryUsesOldSecret: s.parts.SecondaryKeepsOldSecret(before, after),
	}
	if out.SecondaryUsesOldSecret {
		out.Warning = oldSecondaryWarning
	}
	return out, nil
}

// AcceptOfferRequest is the input of AcceptSecondarySecret.
type AcceptOfferRequest struct {
	apitypes.ByWebhook
	Offer string
}

func offerName(id string) string { return "secondary secret of " + id }

// OfferSecondarySecret lets a page offer to give a secondary signature the secret from a rotation.
// An offer is that secret in encrypted form, so only a caller who had the secret can use it.
func (s *Service) OfferSecondarySecret(id, secret string) (string, error) {
	sealed, err := s.e.SealAnswer(offerName(id), []byte(secret))
	return base64.RawURLEncoding.EncodeToString(sealed), err
}

// AcceptSecondarySecret updates the secondary signature's secret, with the permissions of UpdateWebhook.
func (s *Service) AcceptSecondarySecret(ctx context.Context, c *access.Principal, in AcceptOfferRequest) (*WebhookView, error) {
	ep, err := s.policy.Endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	secret, ok := s.openOffer(ep, in.Offer)
	if !ok {
		return nil, surehook.Errorf(surehook.Conflict, "the endpoint has changed since the rotation; set the secondary signature's secret under Authentication")
	}
	signature := SecondarySignatureInput(*ep.Credentials.SecondarySignature)
	signature.Secret = secret
	update := UpdateWebhookRequest{ByWebhook: in.ByWebhook}
	update.Body.SecondarySignature = apitypes.Optional[SecondarySignatureInput]{Set: true, Value: signature}
	return s.UpdateWebhook(ctx, c, update)
}

// openOffer returns an offer's secret if it is still the endpoint's, and there is a secondary signature to take it.
func (s *Service) openOffer(ep *surehook.Endpoint, offer string) (secret string, ok bool) {
	if ep.Credentials.SecondarySignature == nil {
		return "", false
	}
	sealed, err := base64.RawURLEncoding.DecodeString(offer)
	if err != nil {
		return "", false
	}
	plain, err := s.e.OpenAnswer(offerName(ep.ID), sealed)
	if err != nil {
		return "", false
	}
	current, err := s.e.IsCurrentSecret(ep, string(plain))
	return string(plain), err == nil && current
}
