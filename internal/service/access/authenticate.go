package access

import (
	"bytes"
	"context"
	"crypto/sha256"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

// Credentials configures the ways to authenticate besides API keys. All fields are optional.
type Credentials struct {
	// Operator reports whether a bearer token is the operator's, who may do everything.
	// If it is set, API keys are not accepted.
	Operator func(token string) bool
	// Rules act as API keys in the sessions that an identity provider opened. A session
	// finds its rule by the Hash. No bearer token matches a rule.
	Rules   []*storage.APIKey
	SvixJWT SvixJWT
}

// Authenticator turns a token or a session into a Principal. It caches API keys.
type Authenticator struct {
	e        *engine.Engine
	store    authenticatorStore
	now      func() time.Time
	opt      Credentials
	svixKey  *storage.APIKey // nil without a JWT secret
	keys     *keyCache
	scrapers scrapers
}

type authenticatorStore interface {
	storage.Sessions
	storage.Settings
	storage.Tenants
}

// NewAuthenticator returns an Authenticator, which must be closed.
func NewAuthenticator(e *engine.Engine, opt Credentials, now func() time.Time, log *slog.Logger) *Authenticator {
	return &Authenticator{e: e, store: engineparts.Of(e).Store, now: now, opt: opt, svixKey: opt.SvixJWT.key(), keys: newKeyCache(engineparts.Of(e).Store, now, log)}
}

// NewRequestID returns an ID for a request that came without one.
func (a *Authenticator) NewRequestID() string { return a.e.NewID("req") }

// Authenticate returns the principal of a bearer token.
func (a *Authenticator) Authenticate(ctx context.Context, token, requestID string) (*Principal, error) {
	if a.opt.Operator != nil {
		if token == "" || !a.opt.Operator(token) {
			return nil, errOperator
		}
		return &Principal{Key: &storage.APIKey{ID: "operator", Permissions: permissions}, RequestID: requestID, token: token}, nil
	}
	key, err := a.keys.find(ctx, token)
	if err != nil {
		return nil, err
	}
	return a.unlessSuspended(ctx, &Principal{Key: key, RequestID: requestID, token: token, tenants: a.e})
}

var errOperator = surehook.Errorf(surehook.Unauthorized, "the token is missing or wrong; send Authorization: Bearer TOKEN")

// Reauthenticate fails if the caller's bearer token is no longer valid, as after a revocation
// during a stream. A session has no such token, and passes.
func (a *Authenticator) Reauthenticate(ctx context.Context, c *Principal) error {
	if c.token == "" {
		return nil
	}
	_, err := a.Authenticate(ctx, c.token, c.RequestID)
	return err
}

// AuthenticateSession returns the principal of a live session: its key, or one tenant's
// portal. It fails with Unauthorized once the API key that opened the session is
// revoked, or its login rule is gone, and with Forbidden while its tenant is suspended.
func (a *Authenticator) AuthenticateSession(ctx context.Context, session *storage.Session) (*Principal, error) {
	if len(session.KeyHash) != sha256.Size {
		return nil, errKey
	}
	key, err := a.sessionKey(ctx, session)
	if err != nil {
		return nil, err
	}
	var disabled []Feature
	switch session.Kind {
	case storage.SessionConsole:
	case storage.SessionPortal, storage.SessionLink:
		if session.Tenant == "" {
			return nil, errKey
		}
		if err := a.checkParentToken(ctx, session); err != nil {
			return nil, err
		}
		key = &storage.APIKey{ID: session.ID, Name: "portal", Tenant: session.Tenant}
		key.Permissions, disabled, err = decodePortalRights(session.Permissions)
		if err != nil {
			return nil, err
		}
	default:
		return nil, errKey
	}
	return a.unlessSuspended(ctx, &Principal{Key: key, tenants: a.e, counted: new(atomic.Bool), disabled: disabled, endUser: session.Kind != storage.SessionConsole})
}

// ErrSession refuses a browser session that has ended. Its text is shown to the user.
var ErrSession = surehook.Errorf(surehook.Unauthorized, "Your session has expired. Sign in again.")

// sessionKey returns the API key or the login rule that opened a session.
func (a *Authenticator) sessionKey(ctx context.Context, session *storage.Session) (*storage.APIKey, error) {
	if a.svixKey != nil && bytes.Equal(a.svixKey.Hash, session.KeyHash) {
		return a.svixKey, nil
	}
	for _, rule := range a.opt.Rules {
		if bytes.Equal(rule.Hash, session.KeyHash) {
			key := *rule
			key.ID, key.Name = session.Subject, strings.TrimPrefix(session.Subject, "oidc:")
			return &key, nil
		}
	}
	return a.keys.findHash(ctx, [sha256.Size]byte(session.KeyHash))
}

// unlessSuspended is the last step in authenticating any credential that can be a tenant's.
func (a *Authenticator) unlessSuspended(ctx context.Context, c *Principal) (*Principal, error) {
	if c.Tenant() == "" {
		return c, nil
	}
	suspended, err := a.e.TenantSuspended(ctx, c.Tenant())
	if err != nil {
		return nil, err
	}
	if suspended {
		return nil, ErrTenantSuspended
	}
	return c, nil
}

// ErrTenantSuspended refuses a suspended tenant's credentials.
var ErrTenantSuspended = surehook.Errorf(surehook.Forbidden, "this tenant is suspended")

// ForgetKeys makes a revocation of keys apply on this node at once.
func (a *Authenticator) ForgetKeys() { a.keys.forget() }

// Close saves when keys were last used. Call it after the last request.
func (a *Authenticator) Close(ctx context.Context) { a.keys.uses.close(ctx) }
