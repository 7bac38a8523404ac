package service

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
)

// An app token is a session that reaches one tenant through the Svix API and opens its portal.
const (
	sessionApp     surehook.SessionKind = "app"
	sessionRevoked surehook.SessionKind = "revoked" // marks an app token that was logged out

	appTokenPrefix    = "appsk_"
	featureFlagPrefix = "flag " // among permissions, none of which contains a space
)

func appPermissions(readOnly bool, featureFlags []string) []string {
	granted := []string{surehook.PermRead}
	if !readOnly {
		granted = append(granted, surehook.PermWebhooksManage)
	}
	for _, flag := range featureFlags {
		granted = append(granted, featureFlagPrefix+flag)
	}
	return granted
}

// liveAppToken finds an app token that has not expired, and whose key is still valid.
func (s *Service) liveAppToken(ctx context.Context, hash []byte) (*surehook.Session, error) {
	app, err := s.store.Session(ctx, hash)
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && (app.Kind != sessionApp || !s.now().Before(app.ExpiresAt)) {
		return nil, errSvixToken
	} else if err != nil {
		return nil, err
	}
	if _, err := s.store.Session(ctx, revocationHash(app)); surehook.CodeOf(err) != surehook.NotFound {
		return nil, cmp.Or(err, error(errSvixToken))
	}
	for _, delayed := range []bool{false, true} {
		cutoffs, err := s.cutoffs(ctx, cutoffSetting(app.Tenant, delayed))
		if err != nil || slices.ContainsFunc(cutoffs, func(c cutoff) bool { return !app.CreatedAt.After(c.IssuedUntil) && !s.now().Before(c.At) }) {
			return nil, cmp.Or(err, error(errSvixToken))
		}
	}
	_, err = s.stands(ctx, app)
	return app, err
}

func revocationHash(app *surehook.Session) []byte { return hashToken("revoked\x00" + string(app.Hash)) }

// cutoff ends a tenant's earlier app tokens at a time. Deleting them would not do: a JWT
// is unknown until its first use.
type cutoff struct{ IssuedUntil, At time.Time }

// cutoffSetting keeps immediate cutoffs apart, so that a concurrent delayed one cannot overwrite them.
func cutoffSetting(tenant string, delayed bool) string {
	if delayed {
		return "app_tokens_expiring:" + tenant
	}
	return "app_tokens_expired:" + tenant
}

func (s *Service) cutoffs(ctx context.Context, setting string) (all []cutoff, err error) {
	stored, err := s.store.Setting(ctx, setting)
	if err == nil {
		err = json.Unmarshal(stored, &all)
	} else if surehook.CodeOf(err) == surehook.NotFound {
		err = nil
	}
	return all, err
}

// AuthenticateAppToken returns the session of an app token, for opening the portal.
func (s *Service) AuthenticateAppToken(ctx context.Context, token string) (*surehook.Session, error) {
	c, err := s.AuthenticateSvix(ctx, token, "")
	if err != nil || c.appToken == nil {
		return nil, cmp.Or(err, error(errSvixToken))
	}
	return c.appToken, nil
}

// checkParentToken ends a portal session with the app token that opened it, or its application.
func (s *Service) checkParentToken(ctx context.Context, session *surehook.Session) error {
	encoded, fromToken := strings.CutPrefix(session.Subject, appTokenPrefix)
	if !fromToken {
		return nil
	}
	hash, err := hex.DecodeString(encoded)
	if err == nil {
		_, err = s.liveAppToken(ctx, hash)
	}
	if err == nil {
		_, err = s.store.Tenant(ctx, session.Tenant)
	}
	if surehook.CodeOf(err) == surehook.NotFound {
		return errSvixToken
	}
	return err
}
