package console

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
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
	service.List[service.UsageView]
	Periods      []usagePeriod
	Period, Sort string
}

func (v *visit) firstOfDays(n int) storage.Day { return storage.DayOf(v.now()) - storage.Day(n-1) }

func (v *visit) usage() error {
	q := v.r.URL.Query()
	chosen := slices.IndexFunc(usagePeriods, func(p usagePeriod) bool { return p.Name == q.Get("period") })
	period := usagePeriods[max(chosen, 0)]
	p := usagePage{Periods: usagePeriods, Period: period.Name, Sort: cmp.Or(q.Get("sort"), "events")}
	var err error
	p.List, err = call(v, v.svc.ListUsage, service.ListUsageRequest{Since: v.firstOfDays(period.days).Start(), Sort: p.Sort, Limit: topTenants})
	if err != nil {
		return err
	}
	return v.show("usage.html", p)
}

// usageChart is a tenant's recent days, oldest first, including those without usage.
type usageChart []service.UsageView

func (v *visit) tenantUsage(tenant string) (usageChart, error) {
	first := v.firstOfDays(usageChartDays)
	used, err := call(v, v.svc.ListUsage, service.ListUsageRequest{TenantID: tenant, Since: first.Start()})
	if err != nil {
		return nil, err
	}
	chart := make(usageChart, usageChartDays)
	for i := range chart {
		chart[i].Day = (first + storage.Day(i)).String()
		if j := slices.IndexFunc(used.Items, func(u service.UsageView) bool { return u.Day == chart[i].Day }); j >= 0 {
			chart[i] = used.Items[j]
		}
	}
	return chart, nil
}

// Today returns the last day.
func (c usageChart) Today() service.UsageView { return c[len(c)-1] }

// Used returns the days that have usage, newest first.
func (c usageChart) Used() (days []service.UsageView) {
	for _, u := range slices.Backward(c) {
		if u.Events+u.Bytes+u.Attempts > 0 {
			days = append(days, u)
		}
	}
	return days
}

// Axis labels the vertical grid lines.
func (c usageChart) Axis() (labels []string) {
	for i := range marks {
		day, _ := time.Parse(time.DateOnly, c[i*len(c)/marks].Day) // tenantUsage has formatted it
		labels = append(labels, day.Format("2 Jan"))
	}
	return labels
}

// usagePlot is the bar chart of one count.
type usagePlot struct {
	Title  string
	Labels []string // of the horizontal grid lines, from the top
	Bars   template.HTML
}

// Plots returns the charts of the events and of their size.
func (c usageChart) Plots() []usagePlot {
	return []usagePlot{
		c.plot("Events per day", func(u service.UsageView) int64 { return u.Events }, count),
		c.plot("Event data per day", func(u service.UsageView) int64 { return u.Bytes }, func(n int64) string { return sizeAny(n) }),
	}
}

func (c usageChart) plot(title string, value func(service.UsageView) int64, format func(int64) string) usagePlot {
	top := axisTop(c, func(u service.UsageView) float64 { return float64(value(u)) })
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" viewBox="0 0 %d %d" preserveAspectRatio="none" aria-hidden="true" focusable="false">`, chartW, chartH)
	grid(&s)
	width := float64(chartW) / float64(len(c))
	for i, u := range c {
		if value(u) == 0 {
			continue
		}
		const gap, minHeight = 0.16, 1.5
		height := max(float64(value(u))/top*(chartH-chartPad), minHeight)
		fmt.Fprintf(&s, `<rect class="good" x="%.1f" y="%.1f" width="%.1f" height="%.1f"><title>%s: %s</title></rect>`,
			(float64(i)+gap/2)*width, chartH-height, (1-gap)*width, height, u.Day, format(value(u)))
	}
	s.WriteString(`</svg>`)
	bars := template.HTML(s.String()) //nolint:gosec // only numbers and dates
	return usagePlot{Title: title, Labels: []string{format(int64(top)), format(int64(top / 2)), "0"}, Bars: bars}
}
