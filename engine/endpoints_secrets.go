package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// rotator reads and replaces the signing secrets of stored endpoints. Its exported methods
// are documented on Engine.
type rotator struct {
	store   rotatorStore
	writer  *endpoint.Writer
	secrets *endpoint.Secrets
	audit   auditFunc
	now     func() time.Time
}

type rotatorStore interface {
	storage.Applications
	storage.Endpoints
}

func (rt *rotator) RotateSecretTo(ctx context.Context, id, secret string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error) {
	ep, err := rt.store.Endpoint(ctx, id)
	if err != nil {
		return nil, "", err
	}
	if ep.Sentinel != nil {
		return nil, "", errOfSentinel
	}
	ep, shown, err := rt.rotate(ctx, id, secret, overlapOf(ep, overlap), by)
	if errors.Is(err, endpoint.ErrHasSecret) {
		return nil, "", surehook.Invalid("secret", "is already the endpoint's current secret")
	}
	return ep, shown, err
}

// overlapOf resolves DefaultOverlap.
func overlapOf(ep *surehook.Endpoint, overlap time.Duration) time.Duration {
	if overlap == DefaultOverlap {
		return profiles.Of(ep).OverlapDefault
	}
	return overlap
}

func (rt *rotator) rotate(ctx context.Context, id, given string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error) {
	if overlap < 0 || overlap > MaxOverlap {
		return nil, "", surehook.Invalid("overlap_hours", "must be 0 to 168")
	}
	var shown string
	ep, err := rt.writer.Update(ctx, id, func(ep *surehook.Endpoint) (err error) {
		if ep.Pulled() {
			return surehook.Errorf(surehook.Conflict, "a pull endpoint has no signing secret")
		}
		if ep.Sentinel != nil && given == "" {
			return errOfSentinel // its callback would not know the new secret
		}
		shown, err = rt.secrets.Rotate(ep, given, overlap)
		return err
	}, rt.audit(by, endpoint.ActionRotate, id, "", fmt.Sprintf(`{"overlap_hours":%g}`, overlap.Hours())))
	return ep, shown, err
}

func (rt *rotator) RotateSvixSecret(ctx context.Context, id, secret string, grace time.Duration, by Actor) (ep *surehook.Endpoint, shown string, err error) {
	if grace < 0 || grace > MaxOverlap {
		return nil, "", surehook.Invalid("overlap_hours", "must be 0 to 168")
	}
	ep, err = rt.writer.Update(ctx, id, func(ep *surehook.Endpoint) error {
		if !endpoint.IsSvix(ep) || ep.Pulled() {
			return surehook.Errorf(surehook.Conflict, "the endpoint does not send requests with the svix profile")
		}
		shown, err = rt.secrets.RotateSvix(ep, secret, grace)
		return err
	}, rt.audit(by, endpoint.ActionRotate, id, "", fmt.Sprintf(`{"overlap_hours":%g}`, grace.Hours())))
	return ep, shown, err
}

func (rt *rotator) RevokePrevious(ctx context.Context, id string, by Actor) (*surehook.Endpoint, error) {
	audit := rt.audit(by, endpoint.ActionRevoke, id, "", "")
	return rt.writer.Update(ctx, id, func(ep *surehook.Endpoint) error {
		if ep.Secrets.Previous == "" && len(ep.RetiredSecrets) == 0 {
			return endpoint.ErrUnchanged
		}
		if !rt.secrets.HasOverlap(ep) { // the secret still goes, because this node's clock may be ahead
			audit.Details = `{"overlap_ended":true}`
		}
		endpoint.EndOverlap(ep)
		ep.UpdatedAt = rt.now()
		return nil
	}, audit)
}

func (rt *rotator) ReadSecret(ctx context.Context, id string, by Actor) (string, error) {
	ep, err := rt.store.Endpoint(ctx, id)
	if err != nil {
		return "", err
	}
	raw, err := rt.secrets.Read(ep)
	if err != nil {
		return "", err
	}
	if err := rt.auditRead(ctx, ep, by); err != nil {
		return "", err
	}
	return endpoint.VerificationKey(ep, raw)
}

func (rt *rotator) IsCurrentSecret(ep *surehook.Endpoint, secret string) (bool, error) {
	if ep.Pulled() {
		return false, surehook.Invalid("secret", "must be omitted: pulled events are not signed")
	}
	raw, _, err := rt.secrets.Parse(ep, secret)
	if err != nil {
		return false, err
	}
	return rt.secrets.IsCurrent(ep, raw), nil
}
