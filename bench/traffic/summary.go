package traffic

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Figure summarizes one quantity over repeated runs.
type Figure struct {
	Value Value   `json:"value"` // the median; for a count that must be 0, the highest
	Range Range   `json:"range"`
	Runs  []Value `json:"runs"` // in the order of the runs
}

// Range holds the lowest and highest values of a figure.
type Range struct {
	Min Value `json:"min"`
	Max Value `json:"max"`
}

// NewFigure returns the median and range of at least one run.
func NewFigure(runs []Value) Figure {
	return Figure{Value: median(runs), Range: Range{Min: slices.Min(runs), Max: slices.Max(runs)}, Runs: runs}
}

// Format returns the value, followed by the range if the runs differ.
func (f Figure) Format(number func(Value) string) string {
	lowest := number(f.Range.Min)
	highest := number(f.Range.Max)
	if lowest == highest {
		return number(f.Value)
	}
	return fmt.Sprintf("%s (%s to %s)", number(f.Value), lowest, highest)
}

// median averages the two middle values of an even count, so that it favors
// neither order of the runs. It returns NaN if any value is NaN.
func median(values []Value) Value {
	sorted := slices.Sorted(slices.Values(values))
	if math.IsNaN(float64(sorted[0])) { // NaN sorts first
		return sorted[0]
	}
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// summarize combines the runs of one scenario on one store.
func summarize(runs []Result) Result {
	summary := runs[0]
	summary.Metrics = nil
	summary.Pass = true
	for _, first := range runs[0].Metrics {
		samples := make([]Metric, len(runs))
		for i, run := range runs {
			samples[i] = run.metric(first.Name)
		}
		m := combine(samples)
		summary.Metrics = append(summary.Metrics, m)
		summary.Pass = summary.Pass && m.Pass
	}
	return summary
}

// combine judges the median by the target of the middle run, because a target can depend on its run.
// For a count that must be zero it takes the highest, because a median would hide a lost event.
func combine(samples []Metric) Metric {
	values := make([]Value, len(samples))
	for i, sample := range samples {
		values[i] = sample.Value
	}
	slices.SortFunc(samples, func(a, b Metric) int { return cmp.Compare(a.Value, b.Value) })
	m := samples[len(samples)/2]
	m.Figure = NewFigure(values)
	if m.Target == atMost(0) {
		m.Value = m.Range.Max
	}
	m.Pass = m.Target.metBy(m.Value)
	return m
}

// compareWith adds the other build's figures to a summary. Ratios are taken within each
// run, so their median need not equal the ratio of the medians.
func (r *Result) compareWith(other Result) {
	for i := range r.Metrics {
		m := &r.Metrics[i]
		against := other.metric(m.Name).Figure
		ratios := make([]Value, len(m.Runs))
		for run := range ratios {
			ratios[run] = m.Runs[run] / against.Runs[run]
		}
		m.Against = &against
		m.Ratio = new(NewFigure(ratios))
	}
}
