package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var tenantQuotas = source[surehook.Tenant]{from: `tenants`, damaged: tenantDamaged, columns: func(t *surehook.Tenant) columns {
	return columns{{"id", &t.ID}, {"quota", asJSON(&t.Quota)}}
}}

func (u usage) Quotas(ctx context.Context, ids []string) (map[string]*surehook.Quota, error) {
	quotas := map[string]*surehook.Quota{}
	for chunk := range slices.Chunk(ids, FeedPage) {
		page, err := tenantQuotas.list(ctx, u.db, `WHERE quota <> '' AND id = ANY($1::text[])`, TextArray(chunk))
		if err != nil {
			return nil, err
		}
		for _, t := range page {
			quotas[t.ID] = t.Quota
		}
	}
	for after, more := "", ids == nil; more; {
		page, err := tenantQuotas.list(ctx, u.db, `WHERE quota <> '' AND id > $1 ORDER BY id LIMIT $2`, after, FeedPage)
		if err != nil {
			return nil, err
		}
		for _, t := range page {
			quotas[t.ID] = t.Quota
			after = t.ID
		}
		more = len(page) == FeedPage
	}
	maps.DeleteFunc(quotas, func(_ string, q *surehook.Quota) bool { return q == nil }) // damaged
	return quotas, nil
}

func (u usage) AcceptedIDs(ctx context.Context, tenant string, ids []string) (accepted []string, err error) {
	// One statement, so that an event that moves out of the outbox is found in one of the places.
	sql := u.sql.StoredIDs + ` UNION ALL SELECT event_id FROM surehook.outbox WHERE tenant = $1 AND event_id = ANY($2::text[])`
	err = u.db.ReadHistory(ctx, func(tx HistoryTx) error { // it uses the indexes whatever the statistics say
		accepted = nil
		var id string
		return tx.Query(sql, []any{tenant, TextArray(ids)}, []any{&id}, func() { accepted = append(accepted, id) })
	})
	return accepted, err
}

func (u usage) ReachedQuotas(ctx context.Context, day storage.Day, tenants []string) (notices []storage.QuotaNotice, err error) {
	err = u.db.ReadOnce(ctx, func(tx Tx) error {
		notices = nil
		n := storage.QuotaNotice{TenantDay: storage.TenantDay{Day: day}, Percent: 100}
		return tx.Query(`SELECT tenant, quota, quota_limit FROM surehook.quota_notices WHERE day = $1 AND tenant = ANY($2::text[]) AND percent = $3 ORDER BY tenant, quota`,
			[]any{int64(day), TextArray(tenants), n.Percent}, []any{&n.Tenant, &n.Quota, &n.Limit}, func() { notices = append(notices, n) })
	})
	return notices, err
}

// emitQuotaNotice adds an operational event to the outbox, if the notice is new and has a subscriber.
func emitQuotaNotice(tx Tx, n storage.QuotaNotice) error {
	inserted, err := tx.Exec(`INSERT INTO surehook.quota_notices (day, tenant, quota, quota_limit, percent) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING`,
		int64(n.Day), n.Tenant, n.Quota, n.Limit, n.Percent)
	if err != nil {
		return err
	}
	if inserted == 0 {
		return nil
	}
	eventType := surehook.TypeQuotaWarning
	if n.Percent == 100 {
		eventType = surehook.TypeQuotaReached
	}
	subscribed, err := scalar[bool](tx, "result", `SELECT EXISTS (`+subscribers+` AND s.event_types LIKE '%' || $1 || '%'
		AND (s.tenant = $2 OR s.tenant = '' AND s.partner IN ('', $3)))`, `"`+eventType+`"`, n.Tenant, n.Partner)
	if err != nil {
		return err
	}
	if !subscribed {
		return nil
	}
	return enqueueNative(tx, eventType, surehook.OperationalData{TenantID: n.Tenant, PartnerID: n.Partner, Day: n.Day.String(),
		Quota: n.Quota, Percent: n.Percent, Limit: n.Limit, Used: n.Used})
}
