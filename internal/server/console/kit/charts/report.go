package charts

import (
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/tenants"
)

// Report is a tenant's delivery report for a period.
type Report struct {
	Days    Usage
	Total   tenants.DeliveryReport
	From    string // the first day in Total, if earlier days of the period have no report
	Period  Period
	Periods []Period
	Path    string // of the page, for the links to other periods
}

// Period is a choice of days for a Report.
type Period struct{ Name, Label string }

// Ended counts the deliveries that have ended in any way.
func (r Report) Ended() int64 {
	return r.Total.Succeeded + r.Total.Failed + r.Total.Expired + r.Total.Canceled
}

// Plots returns the charts of the outcomes and of the time to delivery.
func (r Report) Plots() []usagePlot {
	of := func(class, name string, value func(*tenants.DeliveryReport) int64) series {
		return series{class: class, name: name, value: func(u tenants.UsageView) int64 {
			if u.Report == nil {
				return 0
			}
			return value(u.Report)
		}}
	}
	return []usagePlot{
		r.Days.plot("Deliveries by outcome", format.Count,
			of("good", "succeeded", func(d *tenants.DeliveryReport) int64 { return d.Succeeded }),
			of("bad", "failed", func(d *tenants.DeliveryReport) int64 { return d.Failed }),
			of("warn", "expired", func(d *tenants.DeliveryReport) int64 { return d.Expired }),
			of("neutral", "canceled", func(d *tenants.DeliveryReport) int64 { return d.Canceled })),
		r.Days.plot("Time to delivery (p95)", func(ms int64) string { return wholeMillis(&ms) },
			of("timing", "", func(d *tenants.DeliveryReport) int64 { return format.ValueOrZero(d.P95MS) })),
	}
}

// wholeMillis formats a percentile of a report, which has no fraction, and may be unknown.
func wholeMillis(ms *int64) string {
	switch {
	case ms == nil:
		return "–"
	case *ms < 1000:
		return format.Count(*ms) + " ms"
	}
	return format.Millis(float64(*ms))
}

// quotaLabels names the limits of a quota as the tenant's form does.
var quotaLabels = map[string]string{"events_per_day": "events per day", "bytes_per_day": "event data per day", "deliveries_per_day": "deliveries per day"}

func quotaLabel(name string) string { return quotaLabels[name] }
