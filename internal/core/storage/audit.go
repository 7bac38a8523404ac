package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// AuditLog reads and deletes audit entries.
type AuditLog interface {
	// ListAudit lists a tenant's entries, or all if tenant is empty, newest first.
	ListAudit(ctx context.Context, tenant string, p surehook.Page) ([]surehook.AuditEntry, error)
	// AuditOf lists one target's entries, newest first.
	AuditOf(ctx context.Context, target string, p surehook.Page) ([]surehook.AuditEntry, error)
	// PruneAuditLog examines up to limit entries whose keys follow after, and deletes those from before
	// the cutoff. It keeps the entries that an existing endpoint depends on. next is where to
	// continue, or 0 if none of the examined entries was old enough.
	PruneAuditLog(ctx context.Context, cutoff time.Time, after int64, limit int) (next int64, err error)
}
