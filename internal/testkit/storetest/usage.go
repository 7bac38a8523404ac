package storetest

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var usageTests = map[string]func(*env){
	"Usage/a repeated batch counts once":          addUsage,
	"Usage/reads quotas and accepted IDs":         quotaInputs,
	"Usage/reports merge across batches and days": mergeReports,
	"Usage/lists the quotas that were reached":    reachedQuotas,
}

func addUsage(e *env) {
	today := storage.TenantDay{Tenant: "acme", Day: storage.DayOf(e.clock.Now())}
	old := storage.TenantDay{Tenant: "acme", Day: today.Day - 100}
	counts := storage.UsageCounts{Events: 1, Bytes: 2, Deliveries: 3, Attempts: 4}
	add := func(sequence int64) storage.UsageTotals {
		rows := []storage.UsageRow{{TenantDay: today, UsageCounts: counts}, {TenantDay: old, UsageCounts: counts}}
		return of(e.s.AddUsage(e.ctx, &storage.UsageBatch{Writer: "node", Sequence: sequence, Rows: rows, Watched: []storage.TenantDay{today}})).in(e)
	}
	e.same("the first batch", add(1), storage.UsageTotals{today: counts})
	e.same("its repeat", add(1), storage.UsageTotals{today: counts})
	twice := counts.Plus(counts)
	e.same("the next batch", add(2), storage.UsageTotals{today: twice})
	e.same("the report", of(e.s.ListUsage(e.ctx, storage.UsageQuery{Tenant: "acme", Limit: 9})).in(e),
		[]storage.UsageRow{{TenantDay: old, UsageCounts: twice}, {TenantDay: today, UsageCounts: twice}})

	e.same("more to prune", of(e.s.PruneUsage(e.ctx, e.clock.Now(), 30*days)).in(e), false)
	e.same("after pruning", of(e.s.UsageTotals(e.ctx, []storage.TenantDay{old, today})).in(e), storage.UsageTotals{today: twice})
}

func quotaInputs(e *env) {
	quota := &surehook.Quota{EventsPerDay: new(int64(5))}
	e.ok(e.s.PutTenant(e.ctx, &surehook.Tenant{ID: "acme", Quota: quota}, nil))
	e.tenant("other", "")
	e.same("the quotas", of(e.s.Quotas(e.ctx, nil)).in(e), map[string]*surehook.Quota{"acme": quota})

	own, foreign := e.person("acme", ""), e.person("other", "")
	e.publishEvent(own, false)
	e.publishEvent(foreign, false)
	e.same("the accepted IDs", of(e.s.AcceptedIDs(e.ctx, "acme", []string{own.ID, foreign.ID, "new"})).in(e), []string{own.ID})
}

func mergeReports(e *env) {
	today := storage.DayOf(e.clock.Now())
	row := func(day storage.Day, partner string, delays storage.Histogram) storage.UsageRow {
		return storage.UsageRow{Tenant: "acme", Day: day, Partner: partner,
			Report: storage.Report{Succeeded: 5, FirstAttempt: 4, Failed: 3, Expired: 2, Canceled: 1, Delays: delays}}
	}
	for i, rows := range [][]storage.UsageRow{
		{row(today-1, "", storage.Histogram{1: 1, 20: 2}), row(today, "", nil)},
		{row(today-1, "", storage.Histogram{20: 3, 100: 1}), row(today, "", storage.Histogram{1: 2})},
		{row(today-1, "", nil), row(today, "north", storage.Histogram{1: 4})},
	} {
		of(e.s.AddUsage(e.ctx, &storage.UsageBatch{Writer: "node", Sequence: int64(i + 1), Rows: rows})).in(e)
	}
	reports := func(q storage.UsageQuery) []storage.Report {
		q.Limit = 9
		return each(of(e.s.ListUsage(e.ctx, q)).in(e), func(r storage.UsageRow) storage.Report { return r.Report })
	}
	times := func(n int64, delays storage.Histogram) storage.Report {
		return storage.Report{Succeeded: 5 * n, FirstAttempt: 4 * n, Failed: 3 * n, Expired: 2 * n, Canceled: n, Delays: delays}
	}
	e.same("the days", reports(storage.UsageQuery{}), []storage.Report{times(3, storage.Histogram{1: 1, 20: 5, 100: 1}), times(3, storage.Histogram{1: 6})})
	e.same("the period", reports(storage.UsageQuery{RankBy: "events"}), []storage.Report{times(6, storage.Histogram{1: 7, 20: 5, 100: 1})})
	e.same("a partner's part", reports(storage.UsageQuery{RankBy: "events", Partner: "north"}), []storage.Report{times(1, storage.Histogram{1: 4})})
}

func reachedQuotas(e *env) {
	today := storage.DayOf(e.clock.Now())
	notice := func(tenant string, day storage.Day, percent int) storage.QuotaNotice {
		return storage.QuotaNotice{Tenant: tenant, Day: day, Quota: "events_per_day", Percent: percent, Limit: 5}
	}
	notices := []storage.QuotaNotice{notice("acme", today, 100), notice("acme", today, 80), notice("acme", today-1, 100), notice("other", today, 100)}
	of(e.s.AddUsage(e.ctx, &storage.UsageBatch{Writer: "node", Sequence: 1, Notices: notices})).in(e)
	e.same("the reached quotas", of(e.s.ReachedQuotas(e.ctx, today, []string{"acme"})).in(e), []storage.QuotaNotice{notice("acme", today, 100)})
}
