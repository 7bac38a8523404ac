package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
)

var usageCounts = []string{"events", "bytes", "deliveries", "attempts"}

// A tenant that changes its partner has two rows for that day.
var usageSums = usageSum("events") + `, ` + usageSum("bytes") + `, ` + usageSum("deliveries") + `, ` + usageSum("attempts")

// usageSum treats a negative count as 0. A filter can reject a delivery whose count
// another node has not saved yet, or has lost in a crash.
func usageSum(count string) string {
	return `CAST(sum(CASE WHEN ` + count + ` > 0 THEN ` + count + ` ELSE 0 END) AS bigint)`
}

func (u usage) ListUsage(ctx context.Context, report storage.UsageQuery) (rows []storage.UsageRow, err error) {
	var q Query
	q.filter(`tenant = ?`, report.Tenant)
	q.filter(`partner = ? AND partner <> ''`, report.Partner)
	if report.Since != nil {
		q.Add(`day >= ?`, int64(*report.Since))
	}
	if report.SinceDeletion {
		deleted, err := readValue(ctx, u.db, func(tx Tx) (*storage.Day, error) { return lastDeletion(tx, report.Tenant) })
		if err != nil {
			return nil, err
		}
		if deleted != nil {
			q.Add(`day > ?`, int64(*deleted))
		}
	}
	if report.Until != nil {
		q.Add(`day < ?`, int64(*report.Until))
	}
	var sql string
	switch {
	case report.RankBy == "":
		sql = dailyUsageSQL(&q, report.After)
	case slices.Contains(usageCounts, report.RankBy):
		sql = rankedUsageSQL(&q, report.RankBy, report.After)
	default:
		return nil, fmt.Errorf("usage cannot be ranked by %q", report.RankBy)
	}
	sql += ` LIMIT ` + q.Arg(report.Limit)
	err = u.db.Read(ctx, func(tx Tx) error {
		rows = nil
		var r storage.UsageRow
		dest := []any{(*int64)(&r.Day), &r.Tenant, &r.Events, &r.Bytes, &r.Deliveries, &r.Attempts}
		return tx.Query(sql, q.Args, dest, func() { rows = append(rows, r) })
	})
	return rows, err
}

func dailyUsageSQL(q *Query, after *storage.UsagePosition) string {
	if after != nil {
		q.Add(`(day, tenant) > (?, ?)`, after.Value, after.Tenant)
	}
	return `SELECT day, tenant, ` + usageSums + ` FROM surehook.usage_days` + q.Where() + ` GROUP BY day, tenant ORDER BY day, tenant`
}

func rankedUsageSQL(q *Query, count string, after *storage.UsagePosition) string {
	sum := usageSum(count)
	having := ""
	if after != nil {
		value := q.Arg(after.Value)
		having = ` HAVING ` + sum + ` < ` + value + ` OR ` + sum + ` = ` + value + ` AND tenant > ` + q.Arg(after.Tenant)
	}
	return `SELECT 0, tenant, ` + usageSums + ` FROM surehook.usage_days` + q.Where() + ` GROUP BY tenant` + having + ` ORDER BY ` + sum + ` DESC, tenant`
}
