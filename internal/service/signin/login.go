package signin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
)

// The idle timeout and the lifetimes of sessions, and how often their use is recorded.
const (
	idleFor      = time.Hour
	consoleFor   = 12 * time.Hour
	portalFor    = 8 * time.Hour
	noteUseEvery = time.Minute
)

// Logins opens, checks and ends the browser sessions of the console and the portal.
type Logins struct {
	Store storage.Sessions
	// Key returns the key behind a session, as access.Authenticator.AuthenticateSession finds it.
	Key   func(context.Context, *storage.Session) (*storage.APIKey, error)
	NewID func(prefix string) string
	Now   func() time.Time
	// AppToken is access.Authenticator.AuthenticateAppToken, or nil if app tokens do not open the portal.
	AppToken func(ctx context.Context, token string) (*storage.Session, error)
}

// Login is the token of a new session.
type Login struct {
	Token       string
	Lifetime    time.Duration
	Tenant      string   // of a portal session
	Permissions []string // of a portal session
}

// WithKey opens a console session for an API key with the read permission. checked is
// told the result of authentication before the session is stored.
func (l *Logins) WithKey(ctx context.Context, apiKey string, checked func(error)) (Login, error) {
	session := &storage.Session{Kind: storage.SessionConsole, KeyHash: access.HashToken(apiKey)}
	key, err := l.Key(ctx, session)
	checked(err)
	if err != nil {
		return Login{}, err
	}
	if !slices.Contains(key.Permissions, surehook.PermRead) {
		return Login{}, &access.PermissionError{Required: surehook.PermRead}
	}
	return l.open(ctx, session, consoleFor, nil, &surehook.AuditEntry{Actor: key.ID, Action: "session.open", Tenant: key.Tenant})
}

// WithRule opens a console session for a user whose verified claims match rule.
func (l *Logins) WithRule(ctx context.Context, rule *LoginRule, user string, lifetime time.Duration) (Login, error) {
	session := &storage.Session{Kind: storage.SessionConsole, KeyHash: rule.Key.Hash, Subject: "oidc:" + user}
	return l.open(ctx, session, lifetime, nil, &surehook.AuditEntry{Actor: session.Subject, Action: "session.open", Tenant: rule.Key.Tenant})
}

// WithLink uses up a portal link and opens its session. It also takes an app token.
func (l *Logins) WithLink(ctx context.Context, token string) (Login, error) {
	link, err := l.Find(ctx, storage.SessionLink, token)
	if errors.Is(err, access.ErrSession) && l.AppToken != nil {
		return l.withAppToken(ctx, token)
	}
	if err == nil {
		_, err = l.Key(ctx, link)
	}
	if err != nil {
		return Login{}, err
	}
	session := &storage.Session{Kind: storage.SessionPortal, KeyHash: link.KeyHash, Tenant: link.Tenant, Permissions: link.Permissions}
	return l.open(ctx, session, portalFor, link.Hash, &surehook.AuditEntry{Actor: link.ID, Action: "portal.open", Tenant: link.Tenant})
}

func (l *Logins) withAppToken(ctx context.Context, token string) (Login, error) {
	app, err := l.AppToken(ctx, token)
	if err != nil {
		return Login{}, err
	}
	session := &storage.Session{Kind: storage.SessionPortal, KeyHash: app.KeyHash, Tenant: app.Tenant, Permissions: app.Permissions,
		Subject: access.AppTokenSubject(app)}
	return l.open(ctx, session, portalFor, nil, &surehook.AuditEntry{Actor: app.ID, Action: "portal.open", Tenant: app.Tenant})
}

// open stores a session. link is the hash of the link that it replaces, or nil.
func (l *Logins) open(ctx context.Context, s *storage.Session, lifetime time.Duration, link []byte, a *surehook.AuditEntry) (Login, error) {
	token, now := access.NewToken(), l.Now()
	s.ID, s.Hash, s.CreatedAt, s.UsedAt, s.ExpiresAt = l.NewID("ses"), access.HashToken(token), now, now, now.Add(lifetime)
	a.At, a.Target = now, s.ID
	return Login{Token: token, Lifetime: lifetime, Tenant: s.Tenant, Permissions: s.Permissions}, l.Store.OpenSession(ctx, s, link, a)
}

// Find returns the live session of a token. A link expires, but is never idle.
func (l *Logins) Find(ctx context.Context, kind storage.SessionKind, token string) (*storage.Session, error) {
	if token == "" || len(token) > 100 {
		return nil, access.ErrSession
	}
	s, err := l.Store.Session(ctx, access.HashToken(token))
	switch now := l.Now(); {
	case surehook.CodeOf(err) == surehook.NotFound:
		return nil, access.ErrSession
	case err != nil:
		return nil, err
	case s.Kind != kind, !now.Before(s.ExpiresAt), kind != storage.SessionLink && now.Sub(s.UsedAt) >= idleFor:
		return nil, access.ErrSession
	}
	return s, nil
}

// Touch records that a session was used, at most once a minute.
func (l *Logins) Touch(ctx context.Context, s *storage.Session) error {
	if now := l.Now(); now.Sub(s.UsedAt) >= noteUseEvery {
		return l.Store.UseSession(ctx, s.Hash, now)
	}
	return nil
}

// End signs a session out.
func (l *Logins) End(ctx context.Context, s *storage.Session) error {
	return l.Store.EndSession(ctx, s.Hash)
}
