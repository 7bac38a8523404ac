package console

import (
	"fmt"
	"html/template"
	"math"
	"strings"
	"time"

	"github.com/surehook/surehook/internal/service"
)

// bucket sums the attempts of one step of time.
type bucket = service.StatsBucket

// totals sums buckets.
func totals(bs []bucket) (out bucket) {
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

func countTop(bs []bucket) float64 {
	return axisTop(bs, func(b bucket) float64 { return float64(b.Attempts) })
}

func latencyTop(bs []bucket) float64 { return axisTop(bs, func(b bucket) float64 { return b.P99MS }) }

// CountLabels labels the grid lines of the bar chart, from the top.
func (c chartPart) CountLabels() []string {
	top := int64(countTop(c.Buckets))
	return []string{count(top), count(top / 2), "0"}
}

// LatencyLabels labels the grid lines of the line chart, from the top.
func (c chartPart) LatencyLabels() []string {
	top := int64(latencyTop(c.Buckets))
	return []string{delay(top), delay(top / 2), "0"}
}

const (
	chartW, chartH = 720, 160
	chartPad       = 4
)

// bars draws how many attempts succeeded, failed and died in each step, one above
// the other. Its numbers are in the table beside it: the picture is for the eye.
func bars(bs []bucket) template.HTML {
	most := countTop(bs)
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" viewBox="0 0 %d %d" preserveAspectRatio="none" aria-hidden="true" focusable="false">`, chartW, chartH)
	grid(&s)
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

func grid(s *strings.Builder) {
	for _, y := range []int{chartPad, (chartH + chartPad) / 2, chartH - 1} {
		fmt.Fprintf(s, `<line class="grid" x1="0" x2="%d" y1="%d" y2="%d"/>`, chartW, y, y)
	}
	for i := range marks {
		x := i * chartW / marks
		fmt.Fprintf(s, `<line class="grid" x1="%d" x2="%d" y1="0" y2="%d"/>`, x, x, chartH)
	}
}

// axis has a time at each mark.
func axis(bs []bucket) []stamp {
	out := make([]stamp, 0, marks)
	for i := range marks {
		if at := i * len(bs) / marks; at < len(bs) {
			out = append(out, bs[at].Start)
		}
	}
	return out
}

// tips say of each step that had attempts what it holds, to who points at it. The
// page's script turns the time into the viewer's zone.
func tips(s *strings.Builder, bs []bucket, w float64) {
	for i, b := range bs {
		if b.Attempts == 0 {
			continue
		}
		at := b.Start.Time()
		fmt.Fprintf(s, `<rect class="step" x="%.2f" y="0" width="%.2f" height="%d"><title data-at="%s">%s UTC%c%s: %s succeeded, %s failed with retry, %s failed without retry%cp50 %s, p95 %s, p99 %s</title></rect>`, float64(i)*w, w, chartH,
			at.Format(time.RFC3339), at.Format("2 Jan 15:04"), '\n', plural(b.Attempts, "attempt", "attempts"), count(b.Succeeded), count(b.Failed), count(b.Dead), '\n', millis(b.P50MS), millis(b.P95MS), millis(b.P99MS))
	}
}

// lines draws the latencies; steps without attempts are gaps.
func lines(bs []bucket) template.HTML {
	most := latencyTop(bs)
	var s strings.Builder
	fmt.Fprintf(&s, `<svg class="chart" viewBox="0 0 %d %d" preserveAspectRatio="none" aria-hidden="true" focusable="false">`, chartW, chartH)
	grid(&s)
	w := float64(chartW) / float64(max(len(bs), 1))
	for _, of := range []struct {
		class string
		value func(bucket) float64
	}{{"p99", func(b bucket) float64 { return b.P99MS }}, {"p95", func(b bucket) float64 { return b.P95MS }}, {"p50", func(b bucket) float64 { return b.P50MS }}} {
		var path strings.Builder
		pen := "M"
		for i, b := range bs {
			if b.Attempts == 0 {
				pen = "M"
				continue
			}
			x, y := float64(i)*w, chartH-of.value(b)/most*(chartH-chartPad)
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

// phases are the parts of an attempt's time, in milliseconds.
type phases struct {
	service.Phases
	Mute bool // no answer came
}

// phase is one of them.
type phase struct {
	Name  string
	Class string
	MS    float64
}

// Said is the phase in words.
func (p phase) Said() string {
	if p.Name == "" {
		return "no response after " + millis(p.MS)
	}
	return p.Name + " " + millis(p.MS)
}

// shortest is the shortest time that is shown, in milliseconds.
const shortest = 0.05

// Each lists the phases that took any time.
func (p phases) Each() []phase {
	var out []phase
	first := "first byte"
	if p.Mute {
		first = ""
	}
	for _, x := range []phase{{"DNS", "ph1", p.ResolveMS}, {"connect", "ph2", p.ConnectMS}, {"TLS", "ph3", p.TLSMS}, {"send", "ph4", p.WriteMS}, {first, "ph5", p.WaitMS}, {"body", "ph6", p.ReadMS}} {
		if x.MS >= shortest {
			out = append(out, x)
		}
	}
	return out
}

// Bar draws the phases by their share of the attempt's time.
func (p phases) Bar() template.HTML {
	sum := 0.0
	for _, x := range p.Each() {
		sum += x.MS
	}
	if sum == 0 {
		return ""
	}
	var s strings.Builder
	s.WriteString(`<svg class="phases" viewBox="0 0 200 8" preserveAspectRatio="none" aria-hidden="true" focusable="false">`)
	at := 0.0
	for _, x := range p.Each() {
		w := x.MS / sum * 200
		fmt.Fprintf(&s, `<rect class="%s" x="%.2f" y="0" width="%.2f" height="8"/>`, x.Class, at, w)
		at += w
	}
	s.WriteString(`</svg>`)
	return template.HTML(s.String()) //nolint:gosec // numbers alone
}
