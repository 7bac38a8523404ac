package postgres

import (
	"context"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

var usageSQL = admin.UsageSQL{
	AddRows: addUsage,
	// An ID that another tenant used first is stored with the tenant after it.
	StoredIDs: `SELECT x.id FROM unnest($2::text[]) x(id) WHERE EXISTS (
		SELECT FROM surehook.event_keys k WHERE k.id = ANY(ARRAY[x.id, x.id || ' ' || $1::text]) AND k.tenant = $1 OFFSET 0)`,
}

// mergedDelays adds up the buckets of the stored and the new histogram.
const mergedDelays = `(SELECT jsonb_object_agg(key, n)::text FROM (SELECT key, sum(value::bigint) AS n FROM (
	SELECT * FROM json_each_text(u.delays::json) UNION ALL SELECT * FROM json_each_text(excluded.delays::json)) x GROUP BY key) x)`

var addUsageRows = admin.UsageInsert + `SELECT unnest($1::bigint[]), unnest($2::text[]), unnest($3::text[]),
	unnest($4::bigint[]), unnest($5::bigint[]), unnest($6::bigint[]), unnest($7::bigint[]), unnest($8::bigint[]), unnest($9::bigint[]),
	unnest($10::bigint[]), unnest($11::bigint[]), unnest($12::bigint[]), unnest($13::text[]), true` + admin.UsageConflict(mergedDelays)

func addUsage(tx admin.Tx, rows []storage.UsageRow) error {
	var tenants, partners, delays admin.TextArray
	var days, events, bytes, deliveries, attempts, succeeded, first, failed, expired, canceled []int64
	for _, r := range rows {
		days = append(days, int64(r.Day))
		tenants = append(tenants, r.Tenant)
		partners = append(partners, r.Partner)
		events = append(events, r.Events)
		bytes = append(bytes, r.Bytes)
		deliveries = append(deliveries, r.Deliveries)
		attempts = append(attempts, r.Attempts)
		succeeded = append(succeeded, r.Report.Succeeded)
		first = append(first, r.Report.FirstAttempt)
		failed = append(failed, r.Report.Failed)
		expired = append(expired, r.Report.Expired)
		canceled = append(canceled, r.Report.Canceled)
		delays = append(delays, row.Histogram(r.Report.Delays))
	}
	_, err := tx.Exec(addUsageRows, days, tenants, partners, events, bytes, deliveries, attempts, succeeded, first, failed, expired, canceled, delays)
	return err
}

// AddUsage implements storage.Usage.
func (s *Store) AddUsage(ctx context.Context, batch *storage.UsageBatch) (storage.UsageTotals, error) {
	return s.sharedMethods.AddUsage(noWaitIf(ctx, batch.NoWait), batch)
}
