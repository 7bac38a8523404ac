package admin

import (
	"context"
	"encoding/json"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func (x tenantAccess) EndTenantSessions(ctx context.Context, tenant string) error {
	return x.db.Write(ctx, func(tx Tx) error {
		_, err := endSessionsOf(tx, tenant)
		return err
	})
}

func (x tenantAccess) ExpirePortal(ctx context.Context, tenant string, at time.Time) error {
	return x.db.Write(ctx, func(tx Tx) error {
		if _, err := deleteLinksOf(tx, tenant); err != nil {
			return err
		}
		_, err := tx.Exec(`UPDATE surehook.sessions SET expires_at = $3 WHERE tenant = $1 AND kind = $2 AND expires_at > $3`,
			tenant, string(storage.SessionPortal), at)
		return err
	})
}

// endSessionsOf deletes a tenant's portal links, portal sessions and app tokens, and counts them.
func endSessionsOf(tx Tx, tenant string) (int, error) {
	links, err := deleteLinksOf(tx, tenant)
	if err != nil {
		return 0, err
	}
	others, err := tx.Exec(`DELETE FROM surehook.sessions WHERE tenant = $1 AND kind IN ($2, $3)`,
		tenant, string(storage.SessionPortal), string(storage.SessionAppToken))
	return int(links + others), err
}

// deleteLinksOf must be a statement of its own, before the one that ends portal sessions.
// It waits for a link that is being opened, so that the next statement sees the new session.
func deleteLinksOf(tx Tx, tenant string) (int64, error) {
	return tx.Exec(`DELETE FROM surehook.sessions WHERE tenant = $1 AND kind = $2`, tenant, string(storage.SessionLink))
}

func (x tenantAccess) Offboard(ctx context.Context, tenant, uid string, a *surehook.AuditEntry) (ended storage.Offboarded, err error) {
	err = x.db.Write(ctx, func(tx Tx) error {
		ended = storage.Offboarded{}
		if err := endCredentials(tx, tenant, &ended); err != nil {
			return err
		}
		if uid != "" {
			if err := endCredentials(tx, uid, &ended); err != nil {
				return err
			}
		}
		dropped, err := dropEndpointsOf(tx, tenant)
		if err != nil {
			return err
		}
		ended.Endpoints = len(dropped)
		details, err := json.Marshal(ended)
		if err != nil {
			return err
		}
		a.Details = string(details)
		if err := Audit(tx, a); err != nil {
			return err
		}
		return announceEndpoints(tx, dropped)
	})
	return ended, err
}

// endCredentials revokes a tenant's API keys and ends its sessions, and adds them to ended.
func endCredentials(tx Tx, tenant string, ended *storage.Offboarded) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	keys, err := tx.Exec(`UPDATE surehook.api_keys SET revoked_at = $2 WHERE tenant = $1 AND revoked_at = 0`, tenant, now)
	if err != nil {
		return err
	}
	sessions, err := endSessionsOf(tx, tenant)
	ended.Keys += int(keys)
	ended.Sessions += sessions
	return err
}
