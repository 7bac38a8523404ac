package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Sessions stores browser sessions and app tokens, so that they survive a restart and end on all nodes at once.
type Sessions interface {
	// OpenSession stores a session, and deletes some expired ones. If link is the hash of a link's
	// token, the session replaces that link, or the call fails with NotFound if the link is gone.
	OpenSession(ctx context.Context, s *Session, link []byte, a *surehook.AuditEntry) error
	// Session may return an expired session.
	Session(ctx context.Context, hash []byte) (*Session, error)
	// UseSession advances a session's UsedAt. It does nothing for an unknown session.
	UseSession(ctx context.Context, hash []byte, at time.Time) error
	// EndSession deletes a session. It does nothing for an unknown session.
	EndSession(ctx context.Context, hash []byte) error
}

// SessionKind says what a session's token gives access to.
type SessionKind string

// The kinds of session.
const (
	SessionConsole  SessionKind = "console" // the console, with the API key's permissions
	SessionLink     SessionKind = "link"    // nothing: its first use exchanges it for a portal session
	SessionPortal   SessionKind = "portal"  // one tenant's portal
	SessionAppToken SessionKind = "app"     // one application in the Svix API
)

// Session lets the holder of a token act for an API key. Only a hash of the token is
// stored. A session lasts no longer than its key, or the sign-in rule that replaces one.
type Session struct {
	ID          string // ses_…
	Kind        SessionKind
	Hash        []byte   // SHA-256 of the token
	KeyHash     []byte   // SHA-256 of the API key or of the sign-in rule that opened it
	Subject     string   // the user that a login provider named, if any
	Tenant      string   // of a link or a portal session
	Permissions []string // of a link or a portal session; a console session has its key's
	CreatedAt   time.Time
	UsedAt      time.Time // accurate to a minute
	ExpiresAt   time.Time
}
