package service

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
)

// SvixJWT accepts the tokens that a Svix server issued for one organization.
type SvixJWT struct {
	Secret       []byte // empty: no JWT is accepted
	Organization string
}

const (
	maxJWTBytes = 4096

	// jwtLeeway admits a new token from a host whose clock is ahead.
	jwtLeeway = time.Minute
)

var (
	errSvixToken = surehook.Errorf(surehook.Unauthorized, "the token is missing, invalid, expired or revoked")

	errSvixOrganization = surehook.Errorf(surehook.Unauthorized, "the token belongs to another organization than the one that the server's --svix-org names")

	jwtParser = jwt.NewParser(jwt.WithValidMethods([]string{"HS256"}), jwt.WithStrictDecoding(), jwt.WithLeeway(jwtLeeway))
)

type svixClaims struct {
	jwt.RegisteredClaims
	Organization string   `json:"org"`
	FeatureFlags []string `json:"feature_flags"`
}

// key returns the key that organization tokens act as. Its hash depends on the secret,
// so changing the secret also ends the app tokens and sessions that they created.
func (j SvixJWT) key() *surehook.APIKey {
	if len(j.Secret) == 0 {
		return nil
	}
	mac := hmac.New(sha256.New, j.Secret)
	mac.Write([]byte("surehook organization key\x00" + j.Organization))
	return &surehook.APIKey{ID: j.Organization, Name: "Svix token", Hash: mac.Sum(nil), Permissions: permissions}
}

// AuthenticateSvix is Authenticate for the Svix API, which also takes app tokens and Svix's JWTs.
func (s *Service) AuthenticateSvix(ctx context.Context, token, requestID string) (*Principal, error) {
	var app *surehook.Session
	var err error
	switch claims := s.verifyJWT(token); {
	case claims != nil && claims.Organization == "" && claims.Subject == s.svixKey.ID:
		return &Principal{Key: s.svixKey, RequestID: requestID, tenants: s.e}, nil
	case claims != nil && claims.Organization == s.svixKey.ID && svixid.Valid(svixid.App, claims.Subject) && claims.ExpiresAt != nil:
		app, err = s.adoptJWT(ctx, token, claims)
	case claims != nil && cmp.Or(claims.Organization, claims.Subject) != s.svixKey.ID:
		return nil, errSvixOrganization
	case strings.HasPrefix(token, appTokenPrefix):
		app, err = s.liveAppToken(ctx, hashToken(token))
	default:
		c, err := s.Authenticate(ctx, token, requestID)
		if surehook.CodeOf(err) == surehook.Unauthorized {
			err = errSvixToken
		}
		return c, err
	}
	if err != nil {
		return nil, err
	}
	key := &surehook.APIKey{ID: app.ID, Name: "app token", Tenant: app.Tenant, Permissions: app.Permissions}
	return s.unlessSuspended(ctx, &Principal{Key: key, RequestID: requestID, tenants: s.e, appToken: app, endUser: true})
}

// verifyJWT returns the claims of a valid token, or nil.
func (s *Service) verifyJWT(token string) *svixClaims {
	if s.svixKey == nil || len(token) > maxJWTBytes || strings.Count(token, ".") != 2 {
		return nil
	}
	claims := new(svixClaims)
	if _, err := jwtParser.ParseWithClaims(token, claims, func(*jwt.Token) (any, error) { return s.opt.SvixJWT.Secret, nil }); err != nil {
		return nil
	}
	if claims.ExpiresAt != nil && !s.now().Before(claims.ExpiresAt.Time) { // without leeway
		return nil
	}
	return claims
}

// adoptJWT stores a verified app token on first use, so that it can be revoked like ours.
func (s *Service) adoptJWT(ctx context.Context, token string, claims *svixClaims) (*surehook.Session, error) {
	hash := hashToken(token[:strings.LastIndexByte(token, '.')]) // a signature has several spellings
	app := &surehook.Session{ID: "jwt_" + hex.EncodeToString(hash[:12]), Kind: sessionApp, Hash: hash, KeyHash: s.svixKey.Hash,
		Tenant: claims.Subject, Permissions: appPermissions([]string{surehook.PermWebhooksManage}, claims.FeatureFlags), CreatedAt: s.now()}
	cutoffs, err := s.jwtCutoffs(ctx, app.Tenant)
	if err != nil {
		return nil, err
	}
	app.ExpiresAt = jwtExpiry(claims, cutoffs)
	if !s.now().Before(app.ExpiresAt) {
		return nil, errSvixToken
	}
	if _, err = s.store.Session(ctx, hash); surehook.CodeOf(err) == surehook.NotFound {
		err = s.store.OpenSession(ctx, app, nil, nil)
	}
	if err != nil && surehook.CodeOf(err) != surehook.Conflict { // a concurrent request stored it
		return nil, err
	}
	return s.liveAppToken(ctx, hash)
}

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

func (s *Service) jwtCutoffs(ctx context.Context, tenant string) ([]jwtCutoff, error) {
	raw, err := s.store.Setting(ctx, jwtCutoffSetting+tenant)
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
func (s *Service) expireJWTs(ctx context.Context, tenant string, added jwtCutoff) error {
	steps, err := s.jwtCutoffs(ctx, tenant)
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
		return !step.IssuedUntil.After(added.IssuedUntil) && !added.At.After(s.now())
	})
	if len(steps) < maxJWTCutoffs {
		stored.Steps = slices.Concat(steps, []jwtCutoff{added})
	}
	raw, err := json.Marshal(stored)
	if err != nil {
		return fmt.Errorf("encoding the expiry of app tokens: %w", err)
	}
	_, err = s.store.PutSetting(ctx, jwtCutoffSetting+tenant, raw, true)
	return err
}
