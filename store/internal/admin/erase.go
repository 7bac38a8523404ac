package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// maxStepBytes ends a step of an erasure early. Both databases log about as much as they
// erase, and a step must fit on a disk that is nearly full.
const maxStepBytes = 4 << 20

// ResponsesLock keeps responses from being recorded while events are erased or deleted.
const ResponsesLock = "responses"

// Erase runs one step of storage.Eraser.Erase.
func Erase(tx Tx, sel storage.Erasure, limit int, a *surehook.AuditEntry) (storage.Erased, error) {
	keys, next, err := erasureStep(tx, sel, limit)
	if err != nil {
		return storage.Erased{}, err
	}
	out := storage.Erased{Next: next}
	if len(keys) > 0 {
		if err := tx.EraseEvents(keys, &out); err != nil {
			return out, err
		}
	}
	if wholeTenant := len(sel.Keys) == 0 && sel.Identity == ""; wholeTenant && len(keys) > 0 {
		if err := eraseLabels(tx, keys); err != nil {
			return out, err
		}
		if err := eraseDeletedTargets(tx, sel.Tenant, keys); err != nil {
			return out, err
		}
	}
	return out, Audit(tx, a)
}

// erasureStep lists the events of one step of an erasure, including those that are already
// erased. next is the key after which the following step starts, or 0 after the last step.
func erasureStep(tx Tx, sel storage.Erasure, limit int) (keys []int64, next int64, err error) {
	if len(sel.Keys) > 0 {
		return slices.Compact(slices.Sorted(slices.Values(sel.Keys))), 0, nil
	}
	sql := `SELECT key, identity, coalesce(length(data), 0) FROM surehook.events WHERE tenant = $1 AND tenant <> '' AND key > $2 ORDER BY key LIMIT $3`
	if sel.Tenant == "" {
		sql = `SELECT key, CASE WHEN tenant = $1 THEN identity ELSE '' END, coalesce(length(data), 0) FROM surehook.events WHERE key > $2 ORDER BY key LIMIT $3`
	}
	seen := 0
	var key, size, total int64
	var identity string
	err = tx.Query(sql, []any{sel.Tenant, sel.After, limit}, []any{&key, &identity, &size}, func() {
		if total >= maxStepBytes {
			return
		}
		seen++
		next = key
		if sel.Identity == "" || identity == sel.Identity {
			keys = append(keys, key)
			total += size
		}
	})
	if seen < limit && total < maxStepBytes {
		next = 0
	}
	return keys, next, err
}

// inOutbox selects the outbox events that an erasure covers.
func inOutbox(sel storage.Erasure, ids []string) Query {
	var q Query
	if len(ids) > 0 {
		q.Add(`event_id = ANY(?::text[])`, TextArray(ids))
	}
	if len(ids) == 0 || sel.Tenant != "" {
		q.Add(`tenant IN (` + TenantNamesSQL(q.Arg(sel.Tenant)) + `)`)
	}
	q.filter(`identity = ?`, sel.Identity)
	return q
}

// EraseRefused implements storage.Eraser.
func (s Store) EraseRefused(ctx context.Context, sel storage.Erasure, ids []string, limit int, a *surehook.AuditEntry) ([]string, error) {
	q := inOutbox(sel, ids)
	q.Add(`refused > ?`, 0)
	sql := `DELETE FROM surehook.outbox WHERE id IN (SELECT id FROM surehook.outbox` + q.Where() +
		` ORDER BY id LIMIT ` + q.Arg(limit) + ` FOR UPDATE SKIP LOCKED) RETURNING event_id`
	var erased []string
	err := s.db.Write(ctx, func(tx Tx) error {
		erased = nil
		var id string
		if err := tx.Query(sql, q.Args, []any{&id}, func() { erased = append(erased, id) }); err != nil {
			return err
		}
		if len(erased) == 0 {
			return nil
		}
		return Audit(tx, a)
	})
	return erased, err
}

// UnroutedErasures implements storage.Eraser.
func (s Store) UnroutedErasures(ctx context.Context, sel storage.Erasure, ids []string, before int64) (n int, last int64, err error) {
	q := inOutbox(sel, ids)
	if before > 0 {
		q.Add(`id <= ?`, before)
	}
	err = s.db.Read(ctx, func(tx Tx) error {
		return tx.Query(`SELECT count(*), coalesce(max(id), 0) FROM surehook.outbox`+q.Where(), q.Args, []any{&n, &last}, func() {})
	})
	return n, last, err
}
