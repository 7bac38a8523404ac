package access

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
)

// Issuer creates API keys and app tokens, and ends a tenant's tokens and portal sessions. It is
// for use cases that have admitted their caller.
type Issuer struct {
	e      *engine.Engine
	store  issuerStore
	now    func() time.Time
	portal string
}

type issuerStore interface {
	storage.Applications
	storage.Keys
	storage.Sessions
	storage.Settings
	storage.TenantAccess
}

// NewIssuer returns an Issuer whose app tokens open the portal at a URL.
func NewIssuer(e *engine.Engine, portal string, now func() time.Time) *Issuer {
	return &Issuer{e: e, store: engineparts.Of(e).Store, now: now, portal: portal}
}

// KeyGrant describes a new API key. Tenant is an ID or a uid.
type KeyGrant struct {
	Name, Tenant, Partner string
	Permissions           []string
}

// IssueKey stores a new API key, and returns it with its token.
func (i *Issuer) IssueKey(ctx context.Context, c *Principal, in KeyGrant) (key *storage.APIKey, token string, err error) {
	tenant, err := c.TenantID(in.Tenant)
	if err != nil {
		return nil, "", err
	}
	token = newKeyText()
	key = newKey(i.e.NewID("key"), in.Name, token, storedPermissions(in.Permissions), i.now())
	key.Tenant = tenant
	key.Partner = in.Partner
	a := c.Audit(i.now(), "key.create", key.ID, "")
	a.Tenant = key.Tenant
	if err := i.store.CreateKey(ctx, key, a); err != nil {
		return nil, "", err
	}
	return key, token, nil
}

// AppToken is a new token. Its portal URL is relative if service.Options.Portal is.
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
func (i *Issuer) IssueAppToken(ctx context.Context, c *Principal, in AppTokenGrant) (*AppToken, error) {
	token := appTokenPrefix + NewToken()
	now := i.now()
	lifetime := cmp.Or(in.Lifetime, appTokenLifetime)
	app := &storage.Session{ID: i.e.NewID("ses"), Kind: sessionApp, Hash: HashToken(token), KeyHash: c.Key.Hash, Subject: in.SessionID,
		Tenant: in.Tenant, Permissions: appPermissions(in.Capabilities.permissions(), in.FeatureFlags), CreatedAt: now, UsedAt: now, ExpiresAt: now.Add(lifetime)}
	a := c.Audit(i.now(), "app_token.create", app.ID, "")
	a.Tenant = in.Tenant
	if err := i.store.OpenSession(ctx, app, nil, a); err != nil {
		return nil, err
	}
	return &AppToken{i.portal + "?token=" + token, token}, nil
}

// ExpireAppTokens ends a tenant's app tokens at a time: those with one of sessionIDs, or all.
// All includes the portal sessions that links opened, and unused links end at once.
func (i *Issuer) ExpireAppTokens(ctx context.Context, c *Principal, tenant string, sessionIDs []string, at time.Time) error {
	if len(sessionIDs) == 0 {
		if err := i.expireJWTs(ctx, tenant, jwtCutoff{IssuedUntil: i.now().Add(jwtLeeway), At: at}); err != nil {
			return err
		}
		if err := i.store.ExpirePortal(ctx, tenant, at); err != nil {
			return err
		}
	}
	a := c.Audit(i.now(), "app_token.expire", tenant, "")
	a.Tenant = tenant
	return i.store.ExpireSessions(ctx, sessionApp, tenant, sessionIDs, at, a)
}

// RevokeAppToken revokes the caller's app token. Deleting its session would let a JWT be adopted again.
func (i *Issuer) RevokeAppToken(ctx context.Context, c *Principal) error {
	if c.appToken == nil {
		return surehook.Errorf(surehook.Forbidden, "only an app token can log out")
	}
	marker := *c.appToken
	marker.Kind, marker.Hash = sessionRevoked, revocationHash(c.appToken)
	return i.store.OpenSession(ctx, &marker, nil, c.Audit(i.now(), "app_token.revoke", marker.ID, ""))
}

// EndPortalAccess ends the portal links, portal sessions, app tokens and JWTs of the tenant
// with an ID or uid. Its API keys remain valid.
func (i *Issuer) EndPortalAccess(ctx context.Context, c *Principal, name string) error {
	id, err := c.TenantID(name)
	if err != nil {
		return err
	}
	// First, or a JWT whose session was just deleted could be adopted again.
	if err := i.EndJWTs(ctx, id); err != nil {
		return err
	}
	for _, tenant := range slices.Compact([]string{name, id}) {
		if err := i.store.EndTenantSessions(ctx, tenant); err != nil {
			return fmt.Errorf("ending the tenant's portal sessions: %w", err)
		}
	}
	return nil
}

// EndJWTs ends the JWTs that Svix has issued for a tenant, including those never used here.
func (i *Issuer) EndJWTs(ctx context.Context, tenant string) error {
	if !svixid.Valid(svixid.App, tenant) {
		return nil // no JWT can name it
	}
	now := i.now()
	return i.expireJWTs(ctx, tenant, jwtCutoff{IssuedUntil: now, At: now})
}
