package endpoints

import (
	"cmp"
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/catalog"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
)

// viewWebhook returns an endpoint's view. A URL and headers may hold the
// receiver's own secrets, so only keys that manage webhooks see them.
func (s *Service) viewWebhook(c *access.Principal, e *surehook.Endpoint) WebhookView {
	v := WebhookView{ID: e.ID, Scope: string(e.Scope()), TenantID: apitypes.NullString(e.Tenant), PartnerID: apitypes.NullString(e.Partner), Target: target(e),
		IdentityIDs: e.Identities, Limits: viewLimits(e.Limits), Effective: viewLimits(s.e.EffectiveLimits(e)), Ordering: ordering(e.Ordered), Paused: e.Limits.Paused,
		ExpressionFailures: e.Health.ExpressionFailures,
		ExpiredDeliveries:  e.Health.ExpiredDeliveries, LastExpiredAt: apitypes.Timestamp(e.Health.LastExpiredAt),
		ConsecutiveFailures: e.Health.ConsecutiveFailures, FirstFailureAt: apitypes.Timestamp(e.Health.FirstFailureAt), LastFailureAt: apitypes.Timestamp(e.Health.LastFailureAt), LastSuccessAt: apitypes.Timestamp(e.Health.LastSuccessAt),
		CreatedAt: apitypes.Timestamp(e.CreatedAt), UpdatedAt: apitypes.Timestamp(e.UpdatedAt), Urgency: e.Urgency}
	endpointsettings.Copy(&v, c.Readable(e))
	if engineparts.Of(s.e).HasOverlap(e) {
		v.PreviousSecretUntil = apitypes.Timestamp(e.Secrets.PreviousUntil)
	}
	v.Held = s.e.Held(e)
	v.Envelope = string(engine.Envelope(e))
	v.Adaptive = s.e.Adaptive(e)
	v.URL, v.Headers = credential.Display(e.URL, e.Headers, c.EditsEndpoints())
	v.setMethod(e)
	v.Batch = viewBatch(e.Batch)
	v.Managed = e.Managed
	v.ProfileDefinition = e.ProfileDefinition
	v.MaxOverlapHours = profiles.Of(e).OverlapMax.Hours()
	v.CredentialsView = viewCredentials(c, e.Credentials)
	return v
}

// CreateWebhookRequest is the input of CreateWebhook.
type CreateWebhookRequest struct {
	apitypes.Idempotency
	Body WebhookInput
}

// CreateWebhook creates an endpoint.
func (s *Service) CreateWebhook(ctx context.Context, c *access.Principal, in CreateWebhookRequest) (*WebhookCreated, error) {
	if err := s.gate.Begin(c, operation.CreateWebhook, &in); err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "createWebhook", in.IdempotencyKey, in.Body, func() (*WebhookCreated, error) {
		w, err := NewWebhook(ctx, s.policy, c, &in.Body)
		if err != nil {
			return nil, err
		}
		ep, secret, err := s.e.CreateWebhook(ctx, *w, c.Actor())
		if err != nil {
			return nil, err
		}
		v, err := s.views(ctx, c, ep)
		if err != nil {
			return nil, err
		}
		v[0].Warnings = slices.Concat(s.eventTypes.SubscriptionWarnings(ctx, c, w.EventTypes), envelopeWarnings(in.Body.Envelope, ep),
			signatureWarnings(in.Body.Signature))
		return &WebhookCreated{WebhookView: v[0], Secret: secret}, nil
	})
}

// NewWebhook converts an input, and checks that the caller may create such an endpoint.
func NewWebhook(ctx context.Context, policy *access.Policy, c *access.Principal, b *WebhookInput) (*engine.Webhook, error) {
	scope, err := c.EndpointScope(b.TenantID, b.PartnerID)
	if err != nil {
		return nil, err
	}
	if err := c.PermitPlatform(b.Platform); err != nil {
		return nil, err
	}
	if scope.Partner != b.PartnerID && b.SessionID == "" {
		return nil, surehook.Invalid("tenant_id", "is required: name the customer (--tenant), or give partner_id (--partner) to receive the events of all of the partner's tenants")
	}
	w := &engine.Webhook{Tenant: scope.Tenant, Partner: scope.Partner, Platform: b.Platform, Identities: b.IdentityIDs, Limits: b.Limits.domain(), Batch: b.Batch.domain(),
		Ordered: b.Ordering == inSequence, Secret: b.Secret, Disabled: b.Enabled != nil && !*b.Enabled,
		Pull: b.Target == TargetPull, Session: b.SessionID, Urgency: b.Urgency, Credentials: b.Credentials()}
	endpointsettings.Copy(w, b, "event_types")
	if err := cmp.Or(checkFeatures(c, b), checkTarget(b), refuseEmptyCredentials(b.OAuth2, b.BasicAuth, b.TLS)); err != nil {
		return nil, err
	}
	if err := policy.PermitProfileChoice(ctx, c, b.Profile); err != nil {
		return nil, err
	}
	if b.EventTypes.Set && !b.EventTypes.Null {
		w.EventTypes = append([]string{}, b.EventTypes.Value...)
	}
	if err := policy.PermitTypes(ctx, c, catalog.OrAll(w.EventTypes)); err != nil {
		return nil, err
	}
	return w, nil
}

// GetWebhook returns an endpoint.
func (s *Service) GetWebhook(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*WebhookView, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.GetWebhook, &in, in.ID)
	if err != nil {
		return nil, err
	}
	out, err := s.oneWebhook(ctx, c, ep)
	if err != nil {
		return nil, err
	}
	out.Warnings = s.orderingWarnings(ctx, c, ep)
	return out, nil
}

// UpdateWebhookRequest is the input of UpdateWebhook.
type UpdateWebhookRequest struct {
	apitypes.ByWebhook
	Body WebhookPatch
}

// UpdateWebhook updates an endpoint.
func (s *Service) UpdateWebhook(ctx context.Context, c *access.Principal, in UpdateWebhookRequest) (*WebhookView, error) {
	return s.updateWebhook(ctx, c, operation.UpdateWebhook, in)
}

func (s *Service) updateWebhook(ctx context.Context, c *access.Principal, op *operation.Spec, in UpdateWebhookRequest) (*WebhookView, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, op, &in, in.ID)
	if err != nil {
		return nil, err
	}
	b := &in.Body
	if err := cmp.Or(b.refuseWideningNull(ep), b.applyClear()); err != nil {
		return nil, err
	}
	if err := restrictPatch(c, ep, b); err != nil {
		return nil, err
	}
	if err := s.policy.PermitProfileChange(ctx, c, ep, b.Profile); err != nil {
		return nil, err
	}
	if err := refuseEmptyCredentials(b.OAuth2.Pointer(), b.BasicAuth.Pointer(), b.TLS.Pointer()); err != nil {
		return nil, err
	}
	b.keepOmittedMembers(ep)
	p := b.domain()
	if enables := p.Enabled != nil && *p.Enabled && !ep.Enabled; enables || endpointsettings.Redirects(&p) {
		if err := s.policy.PermitTypes(ctx, c, *cmp.Or(p.EventTypes, &ep.EventTypes)); err != nil {
			return nil, err
		}
	}
	if n := b.Limits.Value.Concurrency; n != 0 && b.Concurrency != nil && n != *b.Concurrency {
		return nil, surehook.Invalid("concurrency", "conflicts with limits.concurrency")
	}
	p.RequireSecrets = c.IsEndUser()
	updated, err := s.e.UpdateWebhook(ctx, in.ID, p, c.Actor())
	if err != nil {
		return nil, err
	}
	out, err := s.oneWebhook(ctx, c, updated)
	if err != nil {
		return nil, err
	}
	if updated.Enabled && !ep.Enabled {
		out.Skipped = s.reportSkipped(ctx, c, ep.ID)
	}
	out.Unsubscribed = ReportUnsubscribed(ctx, s.e, s.log, c, ep, updated)
	out.Warnings = append(s.eventTypes.SubscriptionWarnings(ctx, c, b.EventTypes.Value), s.orderingWarnings(ctx, c, updated)...)
	if b.Envelope != nil {
		out.Warnings = append(out.Warnings, envelopeWarnings(*b.Envelope, updated)...)
	}
	return out, nil
}

// DeleteWebhook deletes an endpoint.
func (s *Service) DeleteWebhook(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) error {
	if _, err := s.gate.BeginWebhook(ctx, c, operation.DeleteWebhook, &in, in.ID); err != nil {
		return err
	}
	return s.e.DeleteWebhook(ctx, in.ID, c.Actor())
}
