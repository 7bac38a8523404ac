package admin

import (
	"context"

	"github.com/surehook/surehook"
)

var auditLog = source[surehook.AuditEntry]{from: `audit_log`, columns: func(a *surehook.AuditEntry) columns {
	return append(columns{{`(SELECT k.name FROM surehook.api_keys k WHERE k.id = actor)`, &a.ActorName}}, auditColumns(a)...)
}}

func auditColumns(a *surehook.AuditEntry) columns {
	return columns{
		{"key", &a.Key}, {"at", &a.At}, {"actor", &a.Actor}, {"action", &a.Action},
		{"target", &a.Target}, {"tenant", &a.Tenant}, {"request_id", &a.RequestID}, {"details", &a.Details},
	}
}

// Audit stores an entry in the transaction of the change that it describes. a may be nil.
func Audit(tx Tx, a *surehook.AuditEntry) error {
	if a == nil {
		return nil
	}
	key, now, err := tx.NewKey()
	if err != nil {
		return err
	}
	a.Key = key
	if a.At.IsZero() {
		a.At = now
	}
	return auditColumns(a).create(tx, `audit_log`, "this audit entry")
}

// ListAudit lists a tenant's audit entries, or all entries, newest first.
func (s Store) ListAudit(ctx context.Context, tenant string, p surehook.Page) ([]surehook.AuditEntry, error) {
	var q Query
	q.filter(`tenant = ?`, tenant)
	return values(auditLog.page(ctx, s.db, q, `key`, p))
}

// AuditOf lists the audit entries about a target, newest first.
func (s Store) AuditOf(ctx context.Context, target string, p surehook.Page) ([]surehook.AuditEntry, error) {
	var q Query
	q.Add(`target = ?`, target)
	return values(auditLog.page(ctx, s.db, q, `key`, p))
}
