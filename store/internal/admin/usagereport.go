package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

var usageCounts = []string{"events", "bytes", "deliveries", "attempts"}

// A tenant that changes its partner has two rows for that day.
var usageSums = usageSum("events") + `, ` + usageSum("bytes") + `, ` + usageSum("deliveries") + `, ` + usageSum("attempts") + `, ` +
	usageSum("succeeded") + `, ` + usageSum("first_attempt") + `, ` + usageSum("failed") + `, ` + usageSum("expired") + `, ` + usageSum("canceled") +
	`, count(*) FILTER (WHERE reported = false) > 0`

// usageSum treats a negative count as 0. A node can subtract a delivery whose count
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
	scope := q.Clone()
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
		var histograms string
		dest := []any{(*int64)(&r.Day), &r.Tenant, &r.Events, &r.Bytes, &r.Deliveries, &r.Attempts,
			&r.Report.Succeeded, &r.Report.FirstAttempt, &r.Report.Failed, &r.Report.Expired, &r.Report.Canceled, &r.Unreported, &histograms}
		err := tx.Query(sql, q.Args, dest, func() {
			r.Report.Delays = nil
			for text := range strings.SplitSeq(histograms, ";") {
				r.Report.Delays.Merge(row.ParseHistogram(text))
			}
			rows = append(rows, r)
		})
		if err != nil || rows == nil || report.RankBy == "" {
			return err
		}
		return readRankedDelays(tx, scope.Clone(), rows)
	})
	return rows, err
}

// readRankedDelays merges the histograms of a ranking's page. The ranking itself would
// have to read those of all tenants.
func readRankedDelays(tx Tx, q Query, rows []storage.UsageRow) error {
	reports := make(map[string]*storage.Report, len(rows))
	tenants := make(TextArray, len(rows))
	for i := range rows {
		reports[rows[i].Tenant] = &rows[i].Report
		tenants[i] = rows[i].Tenant
	}
	q.Add(`tenant = ANY(?::text[])`, tenants)
	var tenant, delays string
	return tx.Query(`SELECT tenant, delays FROM surehook.usage_days`+q.Where(), q.Args, []any{&tenant, &delays}, func() {
		reports[tenant].Delays.Merge(row.ParseHistogram(delays))
	})
}

func dailyUsageSQL(q *Query, after *storage.UsagePosition) string {
	if after != nil {
		q.Add(`(day, tenant) > (?, ?)`, after.Value, after.Tenant)
	}
	return `SELECT day, tenant, ` + usageSums + `, string_agg(delays, ';') FROM surehook.usage_days` + q.Where() + ` GROUP BY day, tenant ORDER BY day, tenant`
}

func rankedUsageSQL(q *Query, count string, after *storage.UsagePosition) string {
	sum := usageSum(count)
	having := ""
	if after != nil {
		value := q.Arg(after.Value)
		having = ` HAVING ` + sum + ` < ` + value + ` OR ` + sum + ` = ` + value + ` AND tenant > ` + q.Arg(after.Tenant)
	}
	return `SELECT 0, tenant, ` + usageSums + `, '' FROM surehook.usage_days` + q.Where() + ` GROUP BY tenant` + having + ` ORDER BY ` + sum + ` DESC, tenant`
}
