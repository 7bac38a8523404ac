package usage

import (
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/charts"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/tenants"
)

const thisMonth, lastMonth = "this-month", "last-month"

// reportPeriods starts with the default.
var reportPeriods = []charts.Period{{Name: "recent", Label: "Last 28 days"}, {Name: thisMonth, Label: "This month"}, {Name: lastMonth, Label: "Last month"}}

// daysOf returns the first day of a period, and the day after its last.
func daysOf(period charts.Period, now time.Time) (first, end storage.Day) {
	month := func(offset time.Month) storage.Day {
		return storage.DayOf(time.Date(now.UTC().Year(), now.UTC().Month()+offset, 1, 0, 0, 0, 0, time.UTC))
	}
	switch period.Name {
	case thisMonth:
		return month(0), month(1)
	case lastMonth:
		return month(-1), month(0)
	}
	end = storage.DayOf(now) + 1
	return end - usageChartDays, end
}

// ReportOf reads a tenant's delivery report for the period that the request names. path is the page that shows it.
func ReportOf(v *session.Visit, tenant, path string) (r charts.Report, err error) {
	chosen := slices.IndexFunc(reportPeriods, func(p charts.Period) bool { return p.Name == v.Query("period") })
	r = charts.Report{Period: reportPeriods[max(chosen, 0)], Periods: reportPeriods, Path: path}
	first, end := daysOf(r.Period, v.Now())
	if r.Days, err = readDays(v, tenant, first, int(end-first)); err != nil {
		return r, err
	}
	from := first
	for i, u := range r.Days {
		if u.TenantID != "" && u.Report == nil { // a day without usage has no tenant
			from = first + storage.Day(i+1)
			r.From = from.String()
		}
	}
	if from == end {
		return r, nil
	}
	// Percentiles cannot be added up from those of the days.
	total, err := session.Call(v, v.Service.Tenants.ListUsage, tenants.ListUsageRequest{TenantID: tenant, Since: from.Start(), Until: end.Start(), GroupBy: "tenant"})
	if len(total.Items) > 0 && total.Items[0].Report != nil {
		r.Total = *total.Items[0].Report
	}
	return r, err
}

// report shows a portal's tenant its delivery report.
func report(v *session.Visit) error {
	r, err := ReportOf(v, v.Key.Tenant, "/report")
	if err != nil {
		return err
	}
	return v.Show("report.html", r)
}
