package storetest

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var usageTests = map[string]func(*env){
	"Usage/a repeated batch counts once":  addUsage,
	"Usage/reads quotas and accepted IDs": quotaInputs,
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
