package admin

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// remainsStep is the number of deleted endpoints that one transaction erases.
const remainsStep = 200

// eraseEndpoints keeps only what identifies a deleted endpoint, its counters and its fixed choices.
const eraseEndpoints = `UPDATE surehook.endpoints SET url = '', description = '', event_types = '[]', subjects = '[]', identities = '[]',
	headers = '{}', filter_expr = '', earlier_filters = '', transform_expr = '', request_transform_expr = '', metadata = '', uid = ''
	WHERE key = ANY($1::bigint[])`

// EraseRemains implements storage.Deletion.
func (d Deletion) EraseRemains(ctx context.Context, tenant string) error {
	var deleted []int64
	err := d.Write(ctx, func(tx Tx) (err error) {
		if err := eraseEndedAccess(tx, tenant); err != nil {
			return err
		}
		if _, err := tx.Exec(`UPDATE surehook.audit_log SET target = '' WHERE tenant = $1 AND action = 'event.erase' AND details = $2 AND target <> ''`,
			tenant, storage.ErasedByIdentity); err != nil {
			return err
		}
		deleted, err = queryKeys(tx, `SELECT key FROM surehook.endpoints WHERE tenant = $1 AND deleted = true ORDER BY key`, tenant)
		return err
	})
	if err != nil {
		return err
	}
	task, err := json.Marshal(surehook.MessageFilter{Tenant: tenant})
	if err != nil {
		return err
	}
	for keys := range slices.Chunk(deleted, remainsStep) {
		err := d.Write(ctx, func(tx Tx) error {
			if _, err := tx.Exec(eraseEndpoints, keys); err != nil {
				return err
			}
			if _, err := tx.Exec(`DELETE FROM surehook.earlier_subscriptions WHERE endpoint_key = ANY($1::bigint[])`, keys); err != nil {
				return err
			}
			_, err := tx.Exec(`UPDATE surehook.replays SET task = $2 WHERE endpoint_key = ANY($1::bigint[]) AND task <> ''`, keys, string(task))
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eraseEndedAccess erases the names of a tenant's revoked keys. If the tenant has no endpoints
// left, it also deletes the email about them, and the tenant's console sessions.
func eraseEndedAccess(tx Tx, tenant string) error {
	if _, err := tx.Exec(`UPDATE surehook.api_keys SET name = '' WHERE tenant = $1 AND revoked_at > 0 AND name <> ''`, tenant); err != nil {
		return err
	}
	active, err := scalar[bool](tx, "result", `SELECT `+hasEndpoints(`$1`), tenant)
	if err != nil || active {
		return err
	}
	if err := tx.Lock(mailLock); err != nil { // a message may be composed from the endpoints just now
		return err
	}
	if _, err := tx.Exec(`DELETE FROM surehook.mail_messages WHERE tenant = $1`, tenant); err != nil {
		return err
	}
	_, err = tx.Exec(`DELETE FROM surehook.sessions WHERE tenant = $1 AND kind = $2`, tenant, string(storage.SessionConsole))
	return err
}

// eraseLabels removes the identities, owners and subjects of erased events. Deliveries keep
// their order without them, because a pending row has its own order key.
func eraseLabels(tx Tx, events []int64) error {
	_, err := tx.Exec(`UPDATE surehook.events SET identity = '', owner = '', sequence = 0, subjects = '[]'
		WHERE key = ANY($1::bigint[]) AND (identity <> '' OR owner <> '' OR subjects <> '[]')`, events)
	return err
}

// DeleteOwners implements storage.Deletion.
func (d Deletion) DeleteOwners(ctx context.Context, tenant string) error {
	for deleted := int64(deletionRows); deleted == deletionRows; {
		err := d.Write(ctx, func(tx Tx) (err error) {
			deleted, err = tx.Exec(`DELETE FROM surehook.owners WHERE tenant = $1 AND owner IN (
				SELECT owner FROM surehook.owners WHERE tenant = $1 ORDER BY owner LIMIT $2 FOR UPDATE)`, tenant, deletionRows)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eraseDeletedTargets removes the URLs and header names of a tenant's deleted endpoints from the
// attempts of some events. An error can name the host, so it goes too.
func eraseDeletedTargets(tx Tx, tenant string, events []int64) error {
	_, err := tx.Exec(`UPDATE surehook.attempts SET request_record = NULL, error = ''
		WHERE event_key = ANY($2::bigint[]) AND (request_record IS NOT NULL OR error <> '')
			AND (SELECT e.deleted AND e.tenant = $1 FROM surehook.endpoints e WHERE e.key = endpoint_key)`, tenant, events)
	return err
}

// ExpireResponses implements storage.Deletion.
func (d Deletion) ExpireResponses(ctx context.Context) (more bool, err error) {
	const batch = 1000
	err = d.Write(ctx, func(tx Tx) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		deleted, err := tx.Exec(`DELETE FROM surehook.idempotency WHERE created_at <= $1 AND (scope, name) IN (
			SELECT scope, name FROM surehook.idempotency WHERE created_at <= $1 ORDER BY created_at LIMIT $2)`, now.Add(-rememberFor), batch)
		more = deleted == batch
		return err
	})
	return more, err
}
