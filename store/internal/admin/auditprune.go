package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/core/secret/credential"
)

// endpointHistory matches the audit entries a that an existing endpoint depends on. They let it
// refuse a revoked secret, hide the secret of an earlier profile, and explain why it did not get an event.
const endpointHistory = `(a.action IN ('webhook.rotate_secret', 'webhook.revoke_previous_secret') OR a.details LIKE '%"` + credential.ReplacedField + `"%'
		OR (` + subscriptionChange + `) OR (` + urlChange + `) OR (` + profileChange + `))
	AND EXISTS (SELECT 1 FROM surehook.endpoints e WHERE e.id = a.target AND e.deleted = false)`

const profileChange = `a.action = 'webhook.update' AND a.details LIKE '%"profile"%'`

// auditPruner implements storage.AuditLog.
type auditPruner struct{ db DB }

func (p auditPruner) PruneAuditLog(ctx context.Context, cutoff time.Time, after int64, limit int) (next int64, err error) {
	err = p.db.Write(ctx, func(tx Tx) error {
		err := tx.Query(`SELECT max(key) FROM (SELECT key, at FROM surehook.audit_log WHERE key > $1 ORDER BY key LIMIT $2) page WHERE at < $3`,
			[]any{after, limit, cutoff}, []any{&next}, func() {})
		if err != nil || next == 0 {
			return err
		}
		_, err = tx.Exec(`DELETE FROM surehook.audit_log WHERE key IN (SELECT a.key FROM surehook.audit_log a
			WHERE a.key > $1 AND a.key <= $2 AND a.at < $3 AND NOT (`+endpointHistory+`))`, after, next, cutoff)
		return err
	})
	return next, err
}
