package usage

import (
	"cmp"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/tenants"
)

const (
	topTenants     = 50
	usageChartDays = 28 // four weeks, one between two grid lines
)

// usagePeriod is a number of days that ends with today.
type usagePeriod struct {
	Name, Label string
	days        int
}

// usagePeriods starts with the default.
var usagePeriods = []usagePeriod{{"month", "Last 30 days", 30}, {"week", "Last 7 days", 7}, {"today", "Today", 1}, {"year", "Last 365 days", 365}}

// usagePage ranks the tenants.
type usagePage struct {
	paging.List[tenants.UsageView]
	Periods      []usagePeriod
	Period, Sort string
}

func firstOfDays(v *session.Visit, n int) storage.Day {
	return storage.DayOf(v.Now()) - storage.Day(n-1)
}

func list(v *session.Visit) error {
	q := v.R.URL.Query()
	chosen := slices.IndexFunc(usagePeriods, func(p usagePeriod) bool { return p.Name == q.Get("period") })
	period := usagePeriods[max(chosen, 0)]
	p := usagePage{Periods: usagePeriods, Period: period.Name, Sort: cmp.Or(q.Get("sort"), "events")}
	var err error
	p.List, err = session.Call(v, v.Service.Tenants.ListUsage, tenants.ListUsageRequest{Since: firstOfDays(v, period.days).Start(), Sort: p.Sort, Limit: topTenants})
	if err != nil {
		return err
	}
	return v.Show("usage.html", p)
}

// OfTenant reads the chart of a tenant's recent usage.
func OfTenant(v *session.Visit, tenant string) (charts.Usage, error) {
	return readDays(v, tenant, firstOfDays(v, usageChartDays), usageChartDays)
}

// readDays reads a tenant's usage on n days, including those without any.
func readDays(v *session.Visit, tenant string, first storage.Day, n int) (charts.Usage, error) {
	used, err := session.Call(v, v.Service.Tenants.ListUsage, tenants.ListUsageRequest{TenantID: tenant, Since: first.Start(), Until: (first + storage.Day(n)).Start()})
	if err != nil {
		return nil, err
	}
	chart := make(charts.Usage, n)
	for i := range chart {
		chart[i].Day = (first + storage.Day(i)).String()
		if j := slices.IndexFunc(used.Items, func(u tenants.UsageView) bool { return u.Day == chart[i].Day }); j >= 0 {
			chart[i] = used.Items[j]
		}
	}
	return chart, nil
}
