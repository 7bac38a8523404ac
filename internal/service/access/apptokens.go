package access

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
	sessionApp                         = storage.SessionAppToken
	sessionRevoked storage.SessionKind = "revoked" // marks an app token that was logged out

	appTokenLifetime  = 28 * 24 * time.Hour
	appTokenPrefix    = "appsk_"
	featureFlagPrefix = "flag " // among permissions, none of which contains a space
)

func appPermissions(rights, featureFlags []string) []string {
	granted := append([]string{surehook.PermRead}, rights...)
	for _, flag := range featureFlags {
		granted = append(granted, featureFlagPrefix+flag)
	}
	return granted
}

// liveAppToken finds an app token that has not expired, and whose key is still valid.
func (a *Authenticator) liveAppToken(ctx context.Context, hash []byte) (*storage.Session, error) {
	app, err := a.store.Session(ctx, hash)
	if surehook.CodeOf(err) == surehook.NotFound || err == nil && (app.Kind != sessionApp || !a.now().Before(app.ExpiresAt)) {
		return nil, errSvixToken
	} else if err != nil {
		return nil, err
	}
	if _, err := a.store.Session(ctx, revocationHash(app)); surehook.CodeOf(err) != surehook.NotFound {
		return nil, cmp.Or(err, error(errSvixToken))
	}
	_, err = a.sessionKey(ctx, app)
	return app, err
}

func revocationHash(app *storage.Session) []byte { return HashToken("revoked\x00" + string(app.Hash)) }

// AuthenticateAppToken returns the session of an app token, for opening the portal.
func (a *Authenticator) AuthenticateAppToken(ctx context.Context, token string) (*storage.Session, error) {
	c, err := a.AuthenticateSvix(ctx, token, "")
	if err != nil || c.appToken == nil {
		return nil, cmp.Or(err, error(errSvixToken))
	}
	return c.appToken, nil
}

// AppTokenSubject returns the Subject of a portal session that an app token opens.
func AppTokenSubject(app *storage.Session) string {
	return appTokenPrefix + hex.EncodeToString(app.Hash)
}

// checkParentToken ends a portal session with the app token that opened it, or its application.
func (a *Authenticator) checkParentToken(ctx context.Context, session *storage.Session) error {
	encoded, fromToken := strings.CutPrefix(session.Subject, appTokenPrefix)
	if !fromToken {
		return nil
	}
	hash, err := hex.DecodeString(encoded)
	if err == nil {
		_, err = a.liveAppToken(ctx, hash)
	}
	if err == nil {
		_, err = a.store.Tenant(ctx, session.Tenant)
	}
	if surehook.CodeOf(err) == surehook.NotFound {
		return errSvixToken
	}
	return err
}
