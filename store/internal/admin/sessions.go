package admin

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var sessions = source[storage.Session]{what: "session", from: `sessions`, columns: func(s *storage.Session) columns {
	return columns{
		{"hash", &s.Hash}, {"id", &s.ID}, {"kind", (*string)(&s.Kind)}, {"key_hash", &s.KeyHash},
		{"subject", &s.Subject}, {"tenant", &s.Tenant}, {"permissions", &s.Permissions},
		{"created_at", &s.CreatedAt}, {"used_at", &s.UsedAt}, {"expires_at", &s.ExpiresAt},
	}
}}

// OpenSession stores a session, consumes its link if there is one, and deletes some expired sessions.
func (s Store) OpenSession(ctx context.Context, session *storage.Session, link []byte, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		if link != nil {
			n, err := tx.Exec(`DELETE FROM surehook.sessions WHERE hash = $1 AND kind = $2`, link, string(storage.SessionLink))
			if err != nil || n == 0 {
				return cmp.Or(err, notFound("link"))
			}
		}
		if err := tx.DeleteExpired(`sessions`, `hash`, `expires_at`, session.CreatedAt, expireBatch); err != nil {
			return err
		}
		if err := sessions.columns(session).create(tx, `sessions`, "this session"); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

// Session finds a session, even an expired one.
func (s Store) Session(ctx context.Context, hash []byte) (*storage.Session, error) {
	return sessions.find(ctx, s.db, `WHERE hash = $1`, hash)
}

// UseSession advances the time of a session's last use.
func (s Store) UseSession(ctx context.Context, hash []byte, at time.Time) error {
	return exec(ctx, s.db, `UPDATE surehook.sessions SET used_at = $2 WHERE hash = $1 AND used_at < $2`, hash, at)
}

// EndSession deletes a session if it exists.
func (s Store) EndSession(ctx context.Context, hash []byte) error {
	return exec(ctx, s.db, `DELETE FROM surehook.sessions WHERE hash = $1`, hash)
}

// ExpireSessions makes a tenant's sessions of one kind expire no later than at. With
// subjects, it affects only the sessions that have one of them.
func (s Applications) ExpireSessions(ctx context.Context, kind storage.SessionKind, tenant string, subjects []string, at time.Time, a *surehook.AuditEntry) error {
	var q Query
	q.Add(`expires_at > ? AND kind = ? AND tenant = ?`, at, string(kind), tenant)
	if len(subjects) > 0 {
		params := make([]string, len(subjects))
		for i, subject := range subjects {
			params[i] = q.Arg(subject)
		}
		q.Add(`subject IN (` + strings.Join(params, ", ") + `)`)
	}
	return s.DB.Write(ctx, func(tx Tx) error {
		if _, err := tx.Exec(`UPDATE surehook.sessions SET expires_at = $1`+q.Where(), q.Args...); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}
