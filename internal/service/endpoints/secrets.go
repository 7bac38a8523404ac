package endpoints

import (
	"cmp"
	"context"
	"encoding/base64"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
)

const oldSecondaryWarning = "the secondary signature still uses the old signing secret, which stays valid for it until you set secondary_signature.secret"

// Rotate replaces the secret of an endpoint that the caller may change.
func Rotate(ctx context.Context, e *engine.Engine, c *access.Principal, id, given string, overlap time.Duration) (*RotatedSecret, error) {
	before, err := engineparts.Of(e).Store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	after, secret, err := e.RotateSecretTo(ctx, id, given, overlap, c.Actor())
	if err != nil {
		return nil, err
	}
	out := &RotatedSecret{
		Secret:                 secret,
		PreviousSecretUntil:    apitypes.Timestamp(after.Secrets.PreviousUntil),
		PreviousExpiresAt:      apitypes.Timestamp(cmp.Or(after.Secrets.PreviousUntil, after.UpdatedAt)),
		SecondaryUsesOldSecret: engineparts.Of(e).SecondaryKeepsOldSecret(before, after),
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

// RotateSecretRequest is the input of RotateSecret.
type RotateSecretRequest struct {
	apitypes.ByWebhook
	apitypes.Idempotency
	Body struct {
		OverlapHours *float64 `json:"overlap_hours,omitempty" minimum:"0" maximum:"168" example:"24" doc:"How long the old secret keeps signing. The default is 24, or the endpoint's max_overlap_hours if that is lower. 0 revokes it immediately."`
		Secret       string   `json:"secret,omitempty" maxLength:"16384" doc:"The new signing secret (whsec_…, or up to 16,384 bytes of any text for purple-wolf and custom profiles). Generated if omitted."`
	} `nameHint:"RotateInBody"`
}

// RotatedSecret is an endpoint's new signing secret.
type RotatedSecret struct {
	Secret              string             `json:"secret" doc:"The new signing secret, or the public key for v1a signatures. It will not be shown again."`
	PreviousSecretUntil apitypes.Timestamp `json:"previous_secret_until" doc:"When the overlap ends. Null if there is no overlap."`
	PreviousExpiresAt   apitypes.Timestamp `json:"previous_secret_expires_at" doc:"When the old secret stops signing: the end of the overlap, or the time of this rotation."`

	SecondaryUsesOldSecret bool   `json:"secondary_uses_old_secret,omitempty" doc:"Whether the secondary signature has the same secret as was rotated. A rotation does not change it; update secondary_signature to replace it."`
	Warning                string `json:"warning,omitempty" doc:"A problem that the rotation leaves, for people to read."`
}

// RotateSecret rotates the signing secret.
func (s *Service) RotateSecret(ctx context.Context, c *access.Principal, in RotateSecretRequest) (*RotatedSecret, error) {
	if _, err := s.gate.BeginWebhook(ctx, c, operation.RotateSecret, &in, in.ID); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "rotateSecret:"+in.ID, in.IdempotencyKey, in.Body, func() (*RotatedSecret, error) {
		overlap := engine.DefaultOverlap
		if hours := in.Body.OverlapHours; hours != nil {
			overlap = time.Duration(*hours * float64(time.Hour))
		}
		return Rotate(ctx, s.e, c, in.ID, in.Body.Secret, overlap)
	})
}

// RevokePreviousSecret revokes the previous signing secret.
func (s *Service) RevokePreviousSecret(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) error {
	if _, err := s.gate.BeginWebhook(ctx, c, operation.RevokePreviousSecret, &in, in.ID); err != nil {
		return err
	}
	_, err := s.e.RevokePrevious(ctx, in.ID, c.Actor())
	return err
}

// RevealedSecret is an endpoint's signing secret, or its public key.
type RevealedSecret struct{ Secret string }

// RevealSecret reads back a signing secret, and records that in the audit log.
// Unlike the Svix API, it also finds endpoints whose tenant is not an application.
func (s *Service) RevealSecret(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*RevealedSecret, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.RevealSecret, &in, in.ID)
	if err != nil {
		return nil, err
	}
	secret, err := s.policy.ReadSecret(ctx, c, ep)
	if err != nil {
		return nil, err
	}
	return &RevealedSecret{Secret: secret}, nil
}
