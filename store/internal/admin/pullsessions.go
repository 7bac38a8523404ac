package admin

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
)

var errSessionEnded = surehook.Errorf(surehook.NotAlive, "the session has ended")

var pullSessions = source[surehook.PullSession]{what: "session", from: `pull_sessions s`, columns: func(s *surehook.PullSession) columns {
	return columns{
		{"key", &s.Key}, {"tenant", &s.Tenant}, {"partner", &s.Partner}, {"id", &s.ID},
		{"created_at", &s.CreatedAt}, {"seen_at", &s.SeenAt}, {"ended_at", &s.EndedAt}, {"end_reason", &s.EndReason},
	}
}}

const (
	latestPullSession = `WHERE tenant = $1 AND partner = $2 AND id = $3 ORDER BY key DESC LIMIT 1`
	insertInbox       = `INSERT INTO surehook.inboxes (key) VALUES ($1)`

	// sessionHasRows matches a session s whose inbox has deliveries, numbered or not.
	// CROSS JOIN fixes the join order on SQLite.
	sessionHasRows = `(EXISTS (SELECT 1 FROM surehook.pending p WHERE p.inbox = s.key)
		OR EXISTS (SELECT 1 FROM surehook.endpoints e CROSS JOIN surehook.pending p
			WHERE p.endpoint_key = e.key AND p.owner IS NULL AND e.inbox = s.key AND e.inbox <> 0 AND e.deleted = false))`

	// SessionUnused matches a pull session s that has neither deliveries nor endpoints.
	SessionUnused = `NOT ` + sessionHasRows + `
		AND NOT EXISTS (SELECT 1 FROM surehook.endpoints e WHERE e.inbox = s.key AND e.inbox <> 0 AND e.deleted = false)`
)

// OpenPullSession resumes a live session or creates one. It reuses the ID of an
// ended session only with reopen.
func OpenPullSession(ctx context.Context, db DB, s *surehook.PullSession, idle time.Duration, reopen bool, a *surehook.AuditEntry) error {
	return save(ctx, db, s, func(tx Tx, s *surehook.PullSession) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		// The update locks the session, so it cannot end before the commit.
		live, err := pullSessions.query(tx, `UPDATE surehook.pull_sessions SET seen_at = CASE WHEN seen_at < $4 THEN $4 ELSE seen_at END
			WHERE tenant = $1 AND partner = $2 AND id = $3 AND ended_at = 0 AND seen_at > $5 RETURNING `+pullSessions.columns(s).names(),
			s.Tenant, s.Partner, s.ID, now, now.Add(-idle))
		if err != nil {
			return err
		}
		if len(live) == 1 {
			*s = *live[0]
			return nil
		}
		switch latest, err := pullSessions.all(tx, latestPullSession, s.Tenant, s.Partner, s.ID); {
		case err != nil:
			return err
		case len(latest) > 0 && (!reopen || latest[0].EndedAt.IsZero()):
			return errSessionEnded
		}
		*s = surehook.PullSession{ID: s.ID, Tenant: s.Tenant, Partner: s.Partner, SeenAt: now}
		if s.Key, s.CreatedAt, err = tx.NewKey(); err != nil {
			return err
		}
		if inserted, err := pullSessions.columns(s).insert(tx, `pull_sessions`, `DO NOTHING`); err != nil || !inserted {
			return cmp.Or(err, ErrRetry)
		}
		if _, err := tx.Exec(insertInbox, s.Key); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

// PullSession finds the latest session with an ID.
func PullSession(ctx context.Context, db DB, tenant, partner, id string) (*surehook.PullSession, error) {
	return pullSessions.find(ctx, db, latestPullSession, tenant, partner, id)
}

// PullSessionOf finds the session that owns an inbox.
func PullSessionOf(ctx context.Context, db DB, inbox int64) (*surehook.PullSession, error) {
	return pullSessions.find(ctx, db, `WHERE key = $1`, inbox)
}

// ListPullSessions lists the sessions that v may see, newest first.
func ListPullSessions(ctx context.Context, db DB, v surehook.Viewer, p surehook.Page) ([]*surehook.PullSession, error) {
	var q Query
	if v.Tenant != "" {
		q.Add(`s.tenant = ?`, v.Tenant)
	} else {
		q.filter(`(s.partner = ? OR s.tenant IN (SELECT id FROM surehook.tenants WHERE partner = ?))`, v.Partner)
	}
	return pullSessions.page(ctx, db, q, `key`, p)
}

// IdlePullSessions lists open sessions that have not been used for idle, oldest first.
func IdlePullSessions(ctx context.Context, db DB, idle time.Duration, limit int) ([]*surehook.PullSession, error) {
	return pullSessions.list(ctx, db, `WHERE ended_at = 0 AND seen_at <= surehook.clock() - $1 ORDER BY seen_at LIMIT $2`, idle.Milliseconds(), limit)
}

// EndedPullSessions lists ended sessions that still have deliveries, oldest first.
func EndedPullSessions(ctx context.Context, db DB, limit int) ([]*surehook.PullSession, error) {
	return pullSessions.list(ctx, db, `WHERE ended_at > 0 AND `+sessionHasRows+` ORDER BY ended_at LIMIT $1`, limit)
}
