package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

const maxRuns = 100

func validateRuns(runs int) error {
	if runs < 0 || runs > maxRuns {
		return fmt.Errorf("runs must be from 1 to %d", maxRuns)
	}
	return nil
}

// Range holds the lowest and highest values of a metric in repeated runs.
type Range struct {
	Min Value `json:"min"`
	Max Value `json:"max"`
}

// suffix returns the text that follows the metric's value in a table.
func (r Range) suffix() string {
	if r.Min == r.Max {
		return ""
	}
	return fmt.Sprintf(" (%s to %s)", r.Min, r.Max)
}

// repeat runs a scenario, and returns one result for each store. The stores take turns,
// so that a change in the machine's speed affects all of them.
func (e *environment) repeat(ctx context.Context, s scenario, stores []string) ([]Result, error) {
	runs := make([][]Result, len(stores))
	for range max(e.Runs, 1) {
		for i, store := range stores {
			fmt.Fprintf(e.progress, "%s on %s\n", s.name, store)
			t := &trial{env: e, Result: Result{Scenario: s.name, Store: store, Params: s.defaults.with(e.Override), Pass: true}}
			if err := s.run(ctx, t); err != nil {
				return nil, fmt.Errorf("%s on %s: %w", s.name, store, err)
			}
			runs[i] = append(runs[i], t.Result)
		}
	}
	results := make([]Result, len(stores))
	for i := range runs {
		results[i] = summarize(runs[i])
	}
	return results, nil
}

// summarize combines the runs of one scenario on one store.
func summarize(runs []Result) Result {
	summary := runs[0]
	if len(runs) == 1 {
		return summary
	}
	samples := map[string][]Metric{}
	for _, run := range runs {
		for _, m := range run.Metrics {
			samples[m.Name] = append(samples[m.Name], m)
		}
	}
	summary.Metrics = nil
	summary.Pass = true
	for _, first := range runs[0].Metrics {
		m := representative(samples[first.Name])
		summary.Metrics = append(summary.Metrics, m)
		summary.Pass = summary.Pass && m.Pass
	}
	return summary
}

// representative returns the median sample, with the target of its own run. For a count
// that must be zero it returns the highest, because a median would hide a lost event.
func representative(samples []Metric) Metric {
	slices.SortFunc(samples, func(a, b Metric) int { return cmp.Compare(a.Value, b.Value) })
	highest := samples[len(samples)-1]
	m := samples[len(samples)/2]
	if m.Target == atMost(0) {
		m = highest
	}
	m.Range = Range{Min: samples[0].Value, Max: highest.Value}
	return m
}
