package charts

import (
	"fmt"
	"html/template"
	"math"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/service/status"
)

// Bucket sums the attempts of one step of time.
type Bucket = status.StatsBucket

// Totals sums buckets.
func Totals(bs []Bucket) (out Bucket) {
	for _, b := range bs {
		out.Attempts += b.Attempts
		out.Succeeded += b.Succeeded
		out.Failed += b.Failed
		out.Dead += b.Dead
	}
	return out
}

// axisTop returns the upper end of a vertical axis: a round, even number that is at
// least the largest value.
func axisTop[T any](bs []T, value func(T) float64) float64 {
	most := 2.0
	for _, b := range bs {
		most = max(most, value(b))
	}
	step := 2 * math.Pow10(int(math.Log10(most)))
	if most == step/2 {
		return most
	}
	return math.Ceil(most/step) * step
}

func countTop(bs []Bucket) float64 {
	return axisTop(bs, func(b Bucket) float64 { return float64(b.Attempts) })
}

// CountLabels labels the grid lines of the bar chart, from the top.
func (c Attempts) CountLabels() []string {
	top := int64(countTop(c.Buckets))
	return []string{format.Count(top), format.Count(top / 2), "0"}
}

// LatencyLabels labels the grid lines of the line chart, from the top.
func (c Attempts) LatencyLabels() []string { return newLatencyAxis(c.Buckets).labels() }

const (
	chartW, chartH = 720, 160
	chartPad       = 4
)

// bars draws how many attempts succeeded, failed and died in each step, one above
// the other. Its numbers are in the table beside it: the picture is for the eye.
func bars(bs []Bucket) template.HTML {
	most := countTop(bs)
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" viewBox="0 0 %d %d" preserveAspectRatio="none" aria-hidden="true" focusable="false">`, chartW, chartH)
	grid(&s, linearSteps)
	w := float64(chartW) / float64(max(len(bs), 1))
	for i, b := range bs {
		y := float64(chartH)
		for _, part := range []struct {
			class string
			n     int64
		}{{"good", b.Succeeded}, {"warn", b.Failed}, {"bad", b.Dead}} {
			if part.n == 0 {
				continue
			}
			h := max(float64(part.n)/most*(chartH-chartPad), 1.5)
			y -= h
			fmt.Fprintf(&s, `<rect class="%s" x="%.2f" y="%.2f" width="%.2f" height="%.2f"/>`, part.class, float64(i)*w+w*0.08, max(y, 0), w*0.84, h)
		}
	}
	tips(&s, bs, w)
	s.WriteString(`</svg>`)
	return template.HTML(s.String()) //nolint:gosec // numbers alone
}

// marks is into how many parts of the same length a picture's time is divided.
const marks = 4

// linearSteps is into how many parts the grid divides a linear axis.
const linearSteps = 2

// yAt converts a height from 0 to 1 to a coordinate at which a line is visible.
func yAt(height float64) float64 { return chartH - 1 - height*(chartH-1-chartPad) }

func grid(s *strings.Builder, steps int) {
	for i := range steps + 1 {
		y := yAt(float64(i) / float64(steps))
		fmt.Fprintf(s, `<line class="grid" x1="0" x2="%d" y1="%.0f" y2="%.0f"/>`, chartW, y, y)
	}
	for i := range marks {
		x := i * chartW / marks
		fmt.Fprintf(s, `<line class="grid" x1="%d" x2="%d" y1="0" y2="%d"/>`, x, x, chartH)
	}
}

// axis has a time at each mark.
func axis(bs []Bucket) []format.Time {
	out := make([]format.Time, 0, marks)
	for i := range marks {
		if at := i * len(bs) / marks; at < len(bs) {
			out = append(out, bs[at].Start)
		}
	}
	return out
}

// tips say of each step that had attempts what it holds, to who points at it. The
// page's script turns the time into the viewer's zone.
func tips(s *strings.Builder, bs []Bucket, w float64) {
	for i, b := range bs {
		if b.Attempts == 0 {
			continue
		}
		at := b.Start.Time()
		fmt.Fprintf(s, `<rect class="step" x="%.2f" y="0" width="%.2f" height="%d"><title data-at="%s">%s UTC%c%s: %s succeeded, %s failed with retry, %s failed without retry%cp50 %s, p95 %s, p99 %s</title></rect>`, float64(i)*w, w, chartH,
			at.Format(time.RFC3339), at.Format("2 Jan 15:04"), '\n', format.Plural(b.Attempts, "attempt", "attempts"), format.Count(b.Succeeded), format.Count(b.Failed), format.Count(b.Dead), '\n', format.Millis(b.P50MS), format.Millis(b.P95MS), format.Millis(b.P99MS))
	}
}

// lines draws the latencies; steps without attempts are gaps.
func lines(bs []Bucket) template.HTML {
	scale := newLatencyAxis(bs)
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" viewBox="0 0 %d %d" preserveAspectRatio="none" aria-hidden="true" focusable="false">`, chartW, chartH)
	grid(&s, scale.top-scale.bottom)
	w := float64(chartW) / float64(max(len(bs), 1))
	for _, of := range []struct {
		class string
		value func(Bucket) float64
	}{{"p99", func(b Bucket) float64 { return b.P99MS }}, {"p95", func(b Bucket) float64 { return b.P95MS }}, {"p50", func(b Bucket) float64 { return b.P50MS }}} {
		var path strings.Builder
		pen := "M"
		for i, b := range bs {
			if b.Attempts == 0 {
				pen = "M"
				continue
			}
			x := float64(i) * w
			y := yAt(scale.height(of.value(b)))
			fmt.Fprintf(&path, "%s%.1f %.1fL%.1f %.1f", pen, x, y, x+w, y)
			pen = "L"
		}
		if path.Len() > 0 {
			fmt.Fprintf(&s, `<path class="%s" d="%s"/>`, of.class, path.String())
		}
	}
	tips(&s, bs, w)
	s.WriteString(`</svg>`)
	return template.HTML(s.String()) //nolint:gosec // numbers alone
}

// Funcs are the template functions that draw charts.
var Funcs = template.FuncMap{"bars": bars, "lines": lines, "axis": axis, "wholeMillis": wholeMillis, "quotaLabel": quotaLabel}

// Attempts is a chart with what belongs to it.
type Attempts struct {
	Buckets []Bucket
	Sum     Bucket
	Latest  Bucket // the latest step that had attempts: its latencies are the present ones
	Window  Window
	Windows []Window
	From    format.Time // where the sums begin
	More    bool        // older steps are still to be counted
	Path    string      // of the part itself, for the other windows
	Page    string
	Every   string // after which it is drawn anew
}

// Empty tells that there was no attempt.
func (c Attempts) Empty() bool { return c.Sum.Attempts == 0 }

// Shown are the steps that had attempts, for the table.
func (c Attempts) Shown() []Bucket {
	var out []Bucket
	for _, b := range c.Buckets {
		if b.Attempts > 0 {
			out = append(out, b)
		}
	}
	return out
}
