package charts

import (
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/tenants"
)

// Usage is a tenant's recent days, oldest first, including those without usage.
type Usage []tenants.UsageView

// Today returns the last day.
func (c Usage) Today() tenants.UsageView { return c[len(c)-1] }

// Used returns the days that have usage, newest first.
func (c Usage) Used() (days []tenants.UsageView) {
	for _, u := range slices.Backward(c) {
		if u.Events+u.Bytes+u.Attempts > 0 {
			days = append(days, u)
		}
	}
	return days
}

// Axis labels the vertical grid lines.
func (c Usage) Axis() (labels []string) {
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

// series is one color of a bar chart.
type series struct {
	class, name string
	value       func(tenants.UsageView) int64
}

// Plots returns the charts of the events and of their size.
func (c Usage) Plots() []usagePlot {
	return []usagePlot{
		c.plot("Events per day", format.Count, series{class: "good", value: func(u tenants.UsageView) int64 { return u.Events }}),
		c.plot("Event data per day", func(n int64) string { return format.Size(n) }, series{class: "good", value: func(u tenants.UsageView) int64 { return u.Bytes }}),
	}
}

// plot draws a bar for each day, with the series stacked from the bottom.
func (c Usage) plot(title string, format func(int64) string, stack ...series) usagePlot {
	top := axisTop(c, func(u tenants.UsageView) (total float64) {
		for _, part := range stack {
			total += float64(part.value(u))
		}
		return total
	})
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" viewBox="0 0 %d %d" preserveAspectRatio="none" aria-hidden="true" focusable="false">`, chartW, chartH)
	grid(&s, linearSteps)
	width := float64(chartW) / float64(len(c))
	for i, u := range c {
		y := float64(chartH)
		for _, part := range stack {
			n := part.value(u)
			if n == 0 {
				continue
			}
			const gap, minHeight = 0.16, 1.5
			height := max(float64(n)/top*(chartH-chartPad), minHeight)
			y = max(y-height, 0)
			fmt.Fprintf(&s, `<rect class="%s" x="%.1f" y="%.1f" width="%.1f" height="%.1f"><title>%s: %s</title></rect>`,
				part.class, (float64(i)+gap/2)*width, y, (1-gap)*width, height, u.Day, strings.TrimSpace(format(n)+" "+part.name))
		}
	}
	s.WriteString(`</svg>`)
	bars := template.HTML(s.String()) //nolint:gosec // only numbers, dates and fixed names
	return usagePlot{Title: title, Labels: []string{format(int64(top)), format(int64(top / 2)), "0"}, Bars: bars}
}
