package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// UsageSQL is the part of storage.Usage that differs between the databases.
type UsageSQL struct {
	// AddRows inserts rows into usage_days, in order, with UsageConflict.
	AddRows func(tx Tx, rows []storage.UsageRow) error
	// StoredIDs selects the IDs in the array $2 that belong to tenant $1's stored events.
	StoredIDs string
}

// UsageInsert begins the statement that adds to usage_days.
const UsageInsert = `INSERT INTO surehook.usage_days AS u (day, tenant, partner, events, bytes, deliveries, attempts,
	succeeded, first_attempt, failed, expired, canceled, delays, reported) `

// UsageConflict ends that statement. mergedDelays is an expression for the row's new histogram.
// It leaves the column reported alone, which is false in a row that an earlier release inserted.
func UsageConflict(mergedDelays string) string {
	return ` ON CONFLICT (day, tenant, partner) DO UPDATE SET events = u.events + excluded.events, bytes = u.bytes + excluded.bytes,
		deliveries = u.deliveries + excluded.deliveries, attempts = u.attempts + excluded.attempts,
		succeeded = u.succeeded + excluded.succeeded, first_attempt = u.first_attempt + excluded.first_attempt,
		failed = u.failed + excluded.failed, expired = u.expired + excluded.expired, canceled = u.canceled + excluded.canceled,
		delays = CASE WHEN excluded.delays = '` + row.NoDelays + `' THEN u.delays ELSE ` + mergedDelays + ` END`
}

// NewUsage returns a store's storage.Usage.
func NewUsage(db DB, sql UsageSQL, ends *EndWatcher) storage.Usage { return usage{db, sql, ends} }

type usage struct {
	db   DB
	sql  UsageSQL
	ends *EndWatcher
}

func (u usage) WatchEnds(f func([]storage.EndChange)) { u.ends.Set(f) }

func (u usage) AddUsage(ctx context.Context, batch *storage.UsageBatch) (storage.UsageTotals, error) {
	// All nodes lock rows in one order.
	slices.SortFunc(batch.Rows, func(a, b storage.UsageRow) int {
		return cmp.Or(compareTenantDays(a.TenantDay, b.TenantDay), cmp.Compare(a.Partner, b.Partner))
	})
	slices.SortFunc(batch.Notices, func(a, b storage.QuotaNotice) int {
		return cmp.Or(compareTenantDays(a.TenantDay, b.TenantDay), cmp.Compare(a.Quota, b.Quota), cmp.Compare(a.Limit, b.Limit), cmp.Compare(a.Percent, b.Percent))
	})
	return writeValue(ctx, u.db, func(tx Tx) (storage.UsageTotals, error) {
		if err := u.addOnce(tx, batch); err != nil {
			return nil, err
		}
		return usageTotals(tx, batch.Watched)
	})
}

func compareTenantDays(a, b storage.TenantDay) int {
	return cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.Tenant, b.Tenant))
}

func (u usage) addOnce(tx Tx, batch *storage.UsageBatch) error {
	advanced, err := tx.Exec(`INSERT INTO surehook.usage_writers AS w (id, sequence, seen_at) VALUES ($1, $2, surehook.clock())
		ON CONFLICT (id) DO UPDATE SET sequence = excluded.sequence, seen_at = excluded.seen_at WHERE w.sequence < excluded.sequence`,
		batch.Writer, batch.Sequence)
	if err != nil {
		return err
	}
	if advanced == 0 {
		return nil
	}
	if err := u.sql.AddRows(tx, batch.Rows); err != nil {
		return err
	}
	for _, n := range batch.Notices {
		if err := emitQuotaNotice(tx, n); err != nil {
			return err
		}
	}
	return nil
}

func (u usage) UsageTotals(ctx context.Context, keys []storage.TenantDay) (storage.UsageTotals, error) {
	return readValue(ctx, u.db, func(tx Tx) (storage.UsageTotals, error) { return usageTotals(tx, keys) })
}

func usageTotals(tx Tx, watched []storage.TenantDay) (storage.UsageTotals, error) {
	tenantsByDay := map[storage.Day]TextArray{}
	for _, w := range watched {
		tenantsByDay[w.Day] = append(tenantsByDay[w.Day], w.Tenant)
	}
	totals := make(storage.UsageTotals, len(watched))
	for day, ids := range tenantsByDay {
		var r storage.UsageRow
		err := tx.Query(`SELECT tenant, events, bytes, deliveries, attempts FROM surehook.usage_days WHERE day = $1 AND tenant = ANY($2::text[])`,
			[]any{int64(day), ids}, []any{&r.Tenant, &r.Events, &r.Bytes, &r.Deliveries, &r.Attempts}, func() {
				key := storage.TenantDay{Tenant: r.Tenant, Day: day}
				totals[key] = totals[key].Plus(r.UsageCounts)
			})
		if err != nil {
			return nil, err
		}
	}
	return totals, nil
}

const (
	usagePruneBatch = 1000
	// A process repeats a batch within seconds of the store's return, so this outlasts any outage.
	usageWriterLife = 30 * 24 * time.Hour
	// Yesterday's notices stay, because a node may still be saving yesterday's counts.
	quotaNoticeDays = 2
)

func (u usage) PruneUsage(ctx context.Context, before time.Time, retention time.Duration) (more bool, err error) {
	err = u.db.Write(ctx, func(tx Tx) error {
		now, err := tx.Now()
		if err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.usage_writers WHERE seen_at < $1`, now.Add(-usageWriterLife)); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.quota_notices WHERE day < $1`, int64(storage.DayOf(now)-quotaNoticeDays)); err != nil {
			return err
		}
		if retention == 0 {
			return nil // events are kept forever
		}
		deleted, err := tx.Exec(`DELETE FROM surehook.usage_days WHERE (day, tenant, partner) IN (
			SELECT u.day, u.tenant, u.partner FROM surehook.usage_days u WHERE u.day < $1
				AND NOT EXISTS (SELECT 1 FROM surehook.tenants t WHERE t.id = u.tenant AND u.day + t.events_days >= $2)
			LIMIT $3)`, int64(storage.DayOf(before.Add(-retention))), int64(storage.DayOf(before)), usagePruneBatch)
		more = deleted == usagePruneBatch
		return err
	})
	return more, err
}
