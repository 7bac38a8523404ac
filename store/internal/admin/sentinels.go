package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	// endingSentinels finds the sentinels whose time is over, and those that an event has ended.
	// PostgreSQL cannot bound an index scan by a volatile function, but can by a subquery.
	endingSentinels = `SELECT * FROM (SELECT endpoint_key FROM surehook.sentinels
			WHERE until_kind = 'at' AND status <> 'expired' AND until_at <= (SELECT surehook.clock()) ORDER BY until_at LIMIT $1) due
		UNION SELECT * FROM (SELECT endpoint_key FROM surehook.sentinels WHERE settled = false ORDER BY endpoint_key LIMIT $1) unsettled`

	// reapableSentinels finds the sentinels that ended by $1 and have no pending deliveries.
	reapableSentinels = `SELECT n.endpoint_key FROM surehook.sentinels n WHERE n.ended_at > 0 AND n.ended_at <= $1 AND n.settled = true AND NOT EXISTS (
			SELECT 1 FROM surehook.sentinel_events x JOIN surehook.pending p ON p.event_key = x.event_key AND p.endpoint_key = x.endpoint_key
			WHERE x.endpoint_key = n.endpoint_key OFFSET 0)
		ORDER BY n.ended_at LIMIT $2`

	// Every transaction locks endpoints before their sentinels, and both in key order.
	lockEndpoints = `SELECT 1 FROM surehook.endpoints WHERE key = ANY($1::bigint[]) ORDER BY key FOR NO KEY UPDATE`
	lockSentinels = `SELECT 1 FROM surehook.sentinels WHERE endpoint_key = ANY($1::bigint[]) ORDER BY endpoint_key FOR UPDATE`
)

// EndSentinels implements storage.Sentinels.
func (s Store) EndSentinels(ctx context.Context, limit int) (int, bool, error) {
	var ended []int64
	err := s.db.Write(ctx, func(tx Tx) error {
		ended = nil
		keys, err := queryKeys(tx, endingSentinels, limit)
		if err != nil || len(keys) == 0 {
			return err
		}
		if err := lockAndExpire(tx, keys); err != nil {
			return err
		}
		ended, err = queryKeys(tx, `UPDATE surehook.sentinels SET settled = true WHERE endpoint_key = ANY($1::bigint[]) AND settled = false RETURNING endpoint_key`, keys)
		if err != nil || len(ended) == 0 { // another node has ended them
			return err
		}
		if err := tx.CancelWatches(ended); err != nil {
			return err
		}
		return tx.EndpointChanged(ended...)
	})
	if err != nil {
		return 0, false, err
	}
	return len(ended), len(ended) >= limit, nil
}

// lockAndExpire locks sentinels, expires those whose time is over, and disables their endpoints.
func lockAndExpire(tx Tx, keys []int64) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	for _, lock := range []string{lockEndpoints, lockSentinels} {
		if _, err := tx.Exec(lock, keys); err != nil {
			return err
		}
	}
	expired, err := queryKeys(tx, `UPDATE surehook.sentinels SET status = 'expired', ended = 'at', settled = false, ended_at = $2
		WHERE endpoint_key = ANY($1::bigint[]) AND until_kind = 'at' AND status <> 'expired' AND until_at <= $2 RETURNING endpoint_key`, keys, now)
	if err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE surehook.endpoints SET enabled = false, disabled_reason = $2, version = version + 1, updated_at = $3
		WHERE key = ANY($1::bigint[]) AND deleted = false`, expired, surehook.ReasonExpired, now)
	return err
}

// ReapSentinels implements storage.Sentinels.
func (s Store) ReapSentinels(ctx context.Context, ended time.Duration, limit int, a *surehook.AuditEntry) (int, bool, error) {
	var reaped []int64
	err := s.db.Write(ctx, func(tx Tx) error {
		reaped = nil
		now, err := tx.Now()
		if err != nil {
			return err
		}
		keys, err := queryKeys(tx, reapableSentinels, now.Add(-ended), limit)
		if err != nil || len(keys) == 0 {
			return err
		}
		reaped, err = dropSentinels(tx, keys, a)
		return err
	})
	if err != nil {
		return 0, false, err
	}
	return len(reaped), len(reaped) == limit, nil
}

// dropSentinels deletes those of the sentinels that still exist, each with an audit entry like a.
func dropSentinels(tx Tx, keys []int64, a *surehook.AuditEntry) (dropped []int64, err error) {
	var key int64
	var entries []surehook.AuditEntry
	entry := *a
	err = tx.Query(`SELECT key, id, tenant FROM surehook.endpoints WHERE key = ANY($1::bigint[]) AND deleted = false ORDER BY key FOR NO KEY UPDATE`,
		[]any{keys}, []any{&key, &entry.Target, &entry.Tenant}, func() {
			dropped = append(dropped, key)
			entries = append(entries, entry)
		})
	if err != nil || len(dropped) == 0 {
		return nil, err
	}
	for i := range entries {
		if err := Audit(tx, &entries[i]); err != nil {
			return nil, err
		}
	}
	if err := dropEndpoints(tx, dropped); err != nil {
		return nil, err
	}
	return dropped, tx.EndpointChanged(dropped...)
}

// TrimSentinel runs storage.Sentinels.TrimSentinel. Usually a count shows that there is nothing to do.
func TrimSentinel(tx Tx, endpoint int64, most, limit int) (ended int, more bool, err error) {
	waiting := `WHERE endpoint_key = $1 AND owner IS NULL AND NOT ` + row.ScheduledAfter(`(SELECT surehook.clock())`)
	count, err := scalar[int](tx, "result", `SELECT count(*) FROM surehook.pending `+waiting, endpoint)
	if err != nil || count <= most {
		return 0, false, err
	}
	rows, err := PendingDeliveries(tx, waiting+` ORDER BY event_key LIMIT $2 FOR UPDATE SKIP LOCKED`, endpoint, min(count-most, limit))
	if err != nil {
		return 0, false, err
	}
	return len(rows), count-most > limit, tx.EndDeliveries(rows, surehook.SentinelFull, true)
}
