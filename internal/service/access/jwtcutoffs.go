package access

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// jwtCutoff ends a tenant's earlier JWTs at a time, including those not yet adopted.
type jwtCutoff struct{ IssuedUntil, At time.Time }

// storedCutoffs is the stored form of a tenant's cutoffs. Version 0.2.0 reads and writes only the
// embedded one, which is at least as strict as every step.
type storedCutoffs struct {
	jwtCutoff
	Steps []jwtCutoff `json:",omitempty"`
}

const (
	jwtCutoffSetting = "svix_jwt_cutoff:"
	maxJWTCutoffs    = 16 // with more, they are merged into the strictest
)

func jwtCutoffs(ctx context.Context, store storage.Settings, tenant string) ([]jwtCutoff, error) {
	raw, err := store.Setting(ctx, jwtCutoffSetting+tenant)
	if err != nil {
		return nil, storage.IgnoreNotFound(err)
	}
	var stored storedCutoffs
	if err := json.Unmarshal(raw, &stored); err != nil {
		return nil, fmt.Errorf("reading the expiry of app tokens: %w", err)
	}
	if len(stored.Steps) == 0 {
		return []jwtCutoff{stored.jwtCutoff}, nil
	}
	return stored.Steps, nil
}

// jwtExpiry returns the earliest of a token's own expiry and the cutoffs that cover it.
func jwtExpiry(claims *svixClaims, cutoffs []jwtCutoff) time.Time {
	expiry := claims.ExpiresAt.Time
	for _, cutoff := range cutoffs {
		covered := claims.IssuedAt == nil || !claims.IssuedAt.After(cutoff.IssuedUntil)
		if covered && cutoff.At.Before(expiry) {
			expiry = cutoff.At
		}
	}
	return expiry
}

// expireJWTs adds a cutoff. It never postpones an earlier one, which would revive tokens.
func (i *Issuer) expireJWTs(ctx context.Context, tenant string, added jwtCutoff) error {
	steps, err := jwtCutoffs(ctx, i.store, tenant)
	if err != nil {
		return err
	}
	stored := storedCutoffs{jwtCutoff: added}
	for _, step := range steps {
		if step.IssuedUntil.After(stored.IssuedUntil) {
			stored.IssuedUntil = step.IssuedUntil
		}
		if step.At.Before(stored.At) {
			stored.At = step.At
		}
	}
	steps = slices.DeleteFunc(steps, func(step jwtCutoff) bool { // those that added makes needless
		return !step.IssuedUntil.After(added.IssuedUntil) && !added.At.After(i.now())
	})
	if len(steps) < maxJWTCutoffs {
		stored.Steps = slices.Concat(steps, []jwtCutoff{added})
	}
	raw, err := json.Marshal(stored)
	if err != nil {
		return fmt.Errorf("encoding the expiry of app tokens: %w", err)
	}
	_, err = i.store.PutSetting(ctx, jwtCutoffSetting+tenant, raw, true)
	return err
}
