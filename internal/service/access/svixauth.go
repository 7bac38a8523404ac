package access

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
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
func (j SvixJWT) key() *storage.APIKey {
	if len(j.Secret) == 0 {
		return nil
	}
	mac := hmac.New(sha256.New, j.Secret)
	mac.Write([]byte("surehook organization key\x00" + j.Organization))
	return &storage.APIKey{ID: j.Organization, Name: "Svix token", Hash: mac.Sum(nil), Permissions: permissions}
}

// AuthenticateSvix is Authenticate for the Svix API, which also takes app tokens and Svix's JWTs.
func (a *Authenticator) AuthenticateSvix(ctx context.Context, token, requestID string) (*Principal, error) {
	var app *storage.Session
	var err error
	switch claims := a.verifyJWT(token); {
	case claims != nil && claims.Organization == "" && claims.Subject == a.svixKey.ID:
		return &Principal{Key: a.svixKey, RequestID: requestID, tenants: a.e}, nil
	case claims != nil && claims.Organization == a.svixKey.ID && svixid.Valid(svixid.App, claims.Subject) && claims.ExpiresAt != nil:
		app, err = a.adoptJWT(ctx, token, claims)
	case claims != nil && cmp.Or(claims.Organization, claims.Subject) != a.svixKey.ID:
		return nil, errSvixOrganization
	case strings.HasPrefix(token, appTokenPrefix):
		app, err = a.liveAppToken(ctx, HashToken(token))
	default:
		c, err := a.Authenticate(ctx, token, requestID)
		if surehook.CodeOf(err) == surehook.Unauthorized {
			err = errSvixToken
		}
		return c, err
	}
	if err != nil {
		return nil, err
	}
	key := &storage.APIKey{ID: app.ID, Name: "app token", Tenant: app.Tenant, Permissions: app.Permissions}
	return a.unlessSuspended(ctx, &Principal{Key: key, RequestID: requestID, tenants: a.e, appToken: app, endUser: true})
}

// verifyJWT returns the claims of a valid token, or nil.
func (a *Authenticator) verifyJWT(token string) *svixClaims {
	if a.svixKey == nil || len(token) > maxJWTBytes || strings.Count(token, ".") != 2 {
		return nil
	}
	claims := new(svixClaims)
	if _, err := jwtParser.ParseWithClaims(token, claims, func(*jwt.Token) (any, error) { return a.opt.SvixJWT.Secret, nil }); err != nil {
		return nil
	}
	if claims.ExpiresAt != nil && !a.now().Before(claims.ExpiresAt.Time) { // without leeway
		return nil
	}
	return claims
}

// adoptJWT stores a verified app token on first use, so that it can be revoked like ours.
func (a *Authenticator) adoptJWT(ctx context.Context, token string, claims *svixClaims) (*storage.Session, error) {
	hash := HashToken(token[:strings.LastIndexByte(token, '.')]) // a signature has several spellings
	app := &storage.Session{ID: "jwt_" + hex.EncodeToString(hash[:12]), Kind: sessionApp, Hash: hash, KeyHash: a.svixKey.Hash,
		Tenant: claims.Subject, Permissions: appPermissions([]string{surehook.PermWebhooksManage}, claims.FeatureFlags), CreatedAt: a.now()}
	cutoffs, err := jwtCutoffs(ctx, a.store, app.Tenant)
	if err != nil {
		return nil, err
	}
	app.ExpiresAt = jwtExpiry(claims, cutoffs)
	if !a.now().Before(app.ExpiresAt) {
		return nil, errSvixToken
	}
	if _, err = a.store.Session(ctx, hash); surehook.CodeOf(err) == surehook.NotFound {
		err = a.store.OpenSession(ctx, app, nil, nil)
	}
	if err != nil && surehook.CodeOf(err) != surehook.Conflict { // a concurrent request stored it
		return nil, err
	}
	return a.liveAppToken(ctx, hash)
}
