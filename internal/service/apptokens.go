package service

import (
	"cmp"
	"context"
	"encoding/hex"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// An app token is a session that reaches one tenant through the Svix API and opens its portal.
const (
	sessionApp                          = storage.SessionAppToken
	sessionRevoked surehook.SessionKind = "revoked" // marks an app token that was logged out

	appTokenLifetime  = 28 * 24 * time.Hour
	appTokenPrefix    = "appsk_"
	featureFlagPrefix = "flag " // among permissions, none of which contains a space
)

// AppToken is a new token. Its portal URL is relative if Options.Portal is.
type AppToken struct {
	URL   string `json:"url"`
	Token string `json:"token"`
}

// AppTokenGrant describes a new app token.
type AppTokenGrant struct {
	Tenant, SessionID string
	Capabilities      Capabilities
	FeatureFlags      []string
	Lifetime          time.Duration // 0: the longest
}

// IssueAppToken stores a new app token.
func (x Shared) IssueAppToken(ctx context.Context, c *Principal, in AppTokenGrant) (*AppToken, error) {
	s := x.s
	token := appTokenPrefix + NewToken()
	now := s.now()
	lifetime := cmp.Or(in.Lifetime, appTokenLifetime)
	app := &surehook.Session{ID: s.e.NewID("ses"), Kind: sessionApp, Hash: hashToken(token), KeyHash: c.Key.Hash, Subject: in.SessionID,
		Tenant: in.Tenant, Permissions: appPermissions(in.Capabilities.permissions(), in.FeatureFlags), CreatedAt: now, UsedAt: now, ExpiresAt: now.Add(lifetime)}
	a := s.audit(c, "app_token.create", app.ID, "")
	a.Tenant = in.Tenant
	if err := s.store.OpenSession(ctx, app, nil, a); err != nil {
		return nil, err
	}
	return &AppToken{s.opt.Portal + "?token=" + token, token}, nil
}

// ExpireAppTokens ends a tenant's app tokens at a time: those with one of sessionIDs, or all.
// All includes the portal sessions that links opened, and unused links end at once.
func (x Shared) ExpireAppTokens(ctx context.Context, c *Principal, tenant string, sessionIDs []string, at time.Time) error {
	s := x.s
	if len(sessionIDs) == 0 {
		if err := s.expireJWTs(ctx, tenant, jwtCutoff{IssuedUntil: s.now().Add(jwtLeeway), At: at}); err != nil {
			return err
		}
		if err := s.caps.TenantAccess.ExpirePortal(ctx, tenant, at); err != nil {
			return err
		}
	}
	a := s.audit(c, "app_token.expire", tenant, "")
	a.Tenant = tenant
	return s.caps.Applications.ExpireSessions(ctx, sessionApp, tenant, sessionIDs, at, a)
}

// RevokeAppToken revokes the caller's app token. Deleting its session would let a JWT be adopted again.
func (x Shared) RevokeAppToken(ctx context.Context, c *Principal) error {
	s := x.s
	if c.appToken == nil {
		return surehook.Errorf(surehook.Forbidden, "only an app token can log out")
	}
	marker := *c.appToken
	marker.Kind, marker.Hash = sessionRevoked, revocationHash(c.appToken)
	return s.store.OpenSession(ctx, &marker, nil, s.audit(c, "app_token.revoke", marker.ID, ""))
}

func appPermissions(rights, featureFlags []string) []string {
	granted := append([]string{surehook.PermRead}, rights...)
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
	_, err = s.stands(ctx, app)
	return app, err
}

func revocationHash(app *surehook.Session) []byte { return hashToken("revoked\x00" + string(app.Hash)) }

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
