package postgres

import (
	"context"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

var usageSQL = admin.UsageSQL{
	AddRows: addUsage,
	// An ID that another tenant used first is stored with the tenant after it.
	StoredIDs: `SELECT x.id FROM unnest($2::text[]) x(id) WHERE EXISTS (
		SELECT FROM surehook.event_keys k WHERE k.id = ANY(ARRAY[x.id, x.id || ' ' || $1::text]) AND k.tenant = $1 OFFSET 0)`,
}

func addUsage(tx admin.Tx, rows []storage.UsageRow) error {
	var tenants, partners admin.TextArray
	var days, events, bytes, deliveries, attempts []int64
	for _, r := range rows {
		days = append(days, int64(r.Day))
		tenants = append(tenants, r.Tenant)
		partners = append(partners, r.Partner)
		events = append(events, r.Events)
		bytes = append(bytes, r.Bytes)
		deliveries = append(deliveries, r.Deliveries)
		attempts = append(attempts, r.Attempts)
	}
	_, err := tx.Exec(admin.UsageInsert+`SELECT unnest($1::bigint[]), unnest($2::text[]), unnest($3::text[]),
		unnest($4::bigint[]), unnest($5::bigint[]), unnest($6::bigint[]), unnest($7::bigint[])`+admin.UsageConflict,
		days, tenants, partners, events, bytes, deliveries, attempts)
	return err
}

// AddUsage implements storage.Usage.
func (s *Store) AddUsage(ctx context.Context, batch *storage.UsageBatch) (storage.UsageTotals, error) {
	return s.sharedMethods.AddUsage(noWaitIf(ctx, batch.NoWait), batch)
}
