package engine

import (
	"cmp"
	"time"

	"github.com/surehook/surehook"
)

// Actor identifies who asks for a change, for the audit log.
type Actor struct {
	ID        string // the ID of an API key; empty means "system"
	RequestID string
}

// auditFunc returns the audit log entry for a change that happens now.
type auditFunc func(by Actor, action, target, tenant, details string) *surehook.AuditEntry

func newAuditFunc(now func() time.Time) auditFunc {
	return func(by Actor, action, target, tenant, details string) *surehook.AuditEntry {
		return &surehook.AuditEntry{At: now(), Actor: cmp.Or(by.ID, "system"), Action: action, Target: target, Tenant: tenant,
			RequestID: by.RequestID, Details: details}
	}
}
