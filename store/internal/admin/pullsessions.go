package admin

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/clock"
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

	// sessionHasRows matches a session s whose inbox has deliveries, numbered or due.
	// CROSS JOIN fixes the join order on SQLite.
	sessionHasRows = `(EXISTS (SELECT 1 FROM surehook.pending p WHERE p.inbox = s.key)
		OR EXISTS (SELECT 1 FROM surehook.endpoints e CROSS JOIN surehook.pending p
			WHERE p.endpoint_key = e.key AND p.owner IS NULL AND p.due <= (SELECT surehook.clock())
			AND e.inbox = s.key AND e.inbox <> 0 AND e.deleted = false))`

	// sessionUnused matches a pull session s that has neither deliveries nor endpoints.
	sessionUnused = `NOT ` + sessionHasRows + `
		AND NOT EXISTS (SELECT 1 FROM surehook.endpoints e WHERE e.inbox = s.key AND e.inbox <> 0 AND e.deleted = false)`
)

// OpenPullSession resumes a live session or creates one. It reuses the ID of an
// ended session only with reopen.
func (s Store) OpenPullSession(ctx context.Context, session *surehook.PullSession, idle time.Duration, reopen bool, a *surehook.AuditEntry) error {
	return save(ctx, s.db, session, func(tx Tx, session *surehook.PullSession) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		// The update locks the session, so it cannot end before the commit.
		live, err := pullSessions.query(tx, `UPDATE surehook.pull_sessions SET seen_at = CASE WHEN seen_at < $4 THEN $4 ELSE seen_at END
			WHERE tenant = $1 AND partner = $2 AND id = $3 AND ended_at = 0 AND seen_at > $5 RETURNING `+pullSessions.columns(session).names(),
			session.Tenant, session.Partner, session.ID, now, now.Add(-idle))
		if err != nil {
			return err
		}
		if len(live) == 1 {
			*session = *live[0]
			return nil
		}
		switch latest, err := pullSessions.all(tx, latestPullSession, session.Tenant, session.Partner, session.ID); {
		case err != nil:
			return err
		case len(latest) > 0 && (!reopen || latest[0].EndedAt.IsZero()):
			return errSessionEnded
		}
		*session = surehook.PullSession{ID: session.ID, Tenant: session.Tenant, Partner: session.Partner, SeenAt: now}
		if session.Key, session.CreatedAt, err = tx.NewKey(); err != nil {
			return err
		}
		if inserted, err := pullSessions.columns(session).insert(tx, `pull_sessions`, `DO NOTHING`); err != nil || !inserted {
			return cmp.Or(err, ErrRetry)
		}
		if _, err := tx.Exec(insertInbox, session.Key); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

// EndPullSession implements storage.PullSessions. It disables the session's endpoints, and ends their sentinels.
func EndPullSession(ctx context.Context, db DB, session int64, reason string, idle time.Duration, a *surehook.AuditEntry) (bool, error) {
	return writeValue(ctx, db, func(tx Tx) (bool, error) {
		now, err := tx.Now()
		if err != nil {
			return false, err
		}
		n, err := tx.Exec(`UPDATE surehook.pull_sessions SET ended_at = $2, end_reason = $3 WHERE key = $1 AND ended_at = 0 AND seen_at <= $4`,
			session, now, reason, now.Add(-idle))
		if err != nil || n == 0 {
			return false, err
		}
		if err := disableSessionEndpoints(tx, session, now); err != nil {
			return false, err
		}
		return true, Audit(tx, a)
	})
}

func disableSessionEndpoints(tx Tx, session int64, now time.Time) error {
	keys, err := queryKeys(tx, `SELECT key FROM surehook.endpoints WHERE inbox = $1 AND inbox <> 0 AND deleted = false AND enabled = true
		ORDER BY key FOR NO KEY UPDATE`, session)
	if err != nil || len(keys) == 0 {
		return err
	}
	if _, err := tx.Exec(lockSentinels, keys); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE surehook.sentinels SET ended_at = $2, settled = false WHERE endpoint_key = ANY($1::bigint[]) AND ended_at = 0`, keys, now); err != nil {
		return err
	}
	if _, err := tx.Exec(`UPDATE surehook.endpoints SET enabled = false, disabled_reason = $2, version = version + 1, updated_at = $3
		WHERE key = ANY($1::bigint[])`, keys, surehook.ReasonSession, now); err != nil {
		return err
	}
	return tx.EndpointChanged(keys...)
}

// PullSession finds the latest session with an ID.
func (s Store) PullSession(ctx context.Context, tenant, partner, id string) (*surehook.PullSession, error) {
	return pullSessions.find(ctx, s.db, latestPullSession, tenant, partner, id)
}

// PullSessionOf finds the session that owns an inbox.
func (s Store) PullSessionOf(ctx context.Context, inbox int64) (*surehook.PullSession, error) {
	return pullSessions.find(ctx, s.db, `WHERE key = $1`, inbox)
}

// ListPullSessions lists the sessions that v may see, newest first.
func (s Store) ListPullSessions(ctx context.Context, v surehook.Viewer, p surehook.Page) ([]*surehook.PullSession, error) {
	var q Query
	if v.Tenant != "" {
		q.Add(`s.tenant = ?`, v.Tenant)
	} else {
		q.filter(`s.key IN (SELECT p.key FROM surehook.pull_sessions p WHERE p.tenant = '' AND p.partner = ?
			UNION ALL SELECT p.key FROM surehook.tenants t CROSS JOIN surehook.pull_sessions p
			WHERE t.partner = ? AND t.partner <> '' AND p.tenant = t.id)`, v.Partner)
	}
	return pullSessions.page(ctx, s.db, q, `key`, p)
}

// IdlePullSessions lists open sessions that have not been used for idle, oldest first.
// It skips the sessions of suspended tenants, which cannot pull.
func (s Store) IdlePullSessions(ctx context.Context, idle time.Duration, limit int) ([]*surehook.PullSession, error) {
	return pullSessions.list(ctx, s.db, `WHERE ended_at = 0 AND seen_at <= surehook.clock() - $1
		AND NOT EXISTS (SELECT 1 FROM surehook.tenants t WHERE t.id = s.tenant AND t.status = 'suspended') ORDER BY seen_at LIMIT $2`, idle.Milliseconds(), limit)
}

// EndedPullSessions lists ended sessions that still have deliveries, oldest first.
func (s Store) EndedPullSessions(ctx context.Context, limit int) ([]*surehook.PullSession, error) {
	return pullSessions.list(ctx, s.db, `WHERE ended_at > 0 AND `+sessionHasRows+` ORDER BY ended_at LIMIT $1`, limit)
}

// ForgetPullSessions implements storage.PullSessions.
func (s Store) ForgetPullSessions(ctx context.Context, ended time.Duration, limit int) (int, error) {
	var keys []int64
	err := s.db.Write(ctx, func(tx Tx) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		// A session that was last used while the clock was ahead would never become idle.
		if _, err := tx.Exec(`UPDATE surehook.pull_sessions SET seen_at = $1 WHERE ended_at = 0 AND seen_at > $2`, now, now.Add(clock.Tolerance)); err != nil {
			return err
		}
		keys, err = queryKeys(tx, `SELECT s.key FROM surehook.pull_sessions s WHERE s.ended_at > 0 AND s.ended_at <= $1 AND `+sessionUnused+`
			ORDER BY s.ended_at LIMIT $2 FOR UPDATE SKIP LOCKED`, now.Add(-ended), limit)
		if err != nil {
			return err
		}
		return deletePullSessions(tx, keys)
	})
	return len(keys), err
}

// forgetPullSessionsOf deletes the unused sessions of a tenant or a partner that is being deleted,
// so that the next one with its ID cannot list them.
func forgetPullSessionsOf(tx Tx, tenant, partner string) error {
	keys, err := queryKeys(tx, `SELECT s.key FROM surehook.pull_sessions s WHERE s.tenant = $1 AND s.partner = $2 AND `+sessionUnused+`
		ORDER BY s.key FOR UPDATE`, tenant, partner)
	if err != nil {
		return err
	}
	return deletePullSessions(tx, keys)
}

func deletePullSessions(tx Tx, keys []int64) error {
	if len(keys) == 0 {
		return nil
	}
	if _, err := tx.Exec(`DELETE FROM surehook.pull_sessions WHERE key = ANY($1::bigint[])`, keys); err != nil {
		return err
	}
	_, err := tx.Exec(`DELETE FROM surehook.inboxes WHERE key = ANY($1::bigint[])`, keys)
	return err
}
