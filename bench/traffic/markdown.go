package traffic

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// figure is one metric of a scenario on all stores.
type figure struct {
	scenario string
	metric   string
	targets  []string          // several if the target depends on the store
	values   map[string]string // by store
}

// figures returns the metrics that have a target, in the order of the run.
func (r Report) figures() (figures []*figure) {
	byName := map[[2]string]*figure{}
	for _, result := range r.Results {
		for _, m := range result.Metrics {
			if m.Target == noTarget {
				continue
			}
			name := [2]string{result.Scenario, m.Name}
			if byName[name] == nil {
				byName[name] = &figure{scenario: result.Scenario, metric: m.Name, values: map[string]string{}}
				figures = append(figures, byName[name])
			}
			byName[name].add(result.Store, m)
		}
	}
	return figures
}

var operatorSymbols = map[string]string{"<=": "≤", ">=": "≥"}

func (f *figure) add(store string, m Metric) {
	target := operatorSymbols[m.Target.Op] + " " + m.Target.Limit.String()
	if !slices.Contains(f.targets, target) {
		f.targets = append(f.targets, target)
	}
	f.values[store] = m.Value.String()
	if !m.Pass {
		f.values[store] = "**" + m.Value.String() + "**"
	}
}

// WriteMarkdown prints the metrics that have a target, with one column
// for each store. Figures that miss their target are bold.
func (r Report) WriteMarkdown(out io.Writer) error {
	var table strings.Builder
	table.WriteString("\n| Scenario | Figure | Target | SQLite | PostgreSQL | Two nodes | Four nodes |\n|---|---|---|---|---|---|---|\n")
	for _, f := range r.figures() {
		fmt.Fprintf(&table, "| `%s` | %s | %s |", f.scenario, f.metric, strings.Join(f.targets, "; "))
		for _, store := range allStores {
			fmt.Fprintf(&table, " %s |", cmp.Or(f.values[store], "-"))
		}
		table.WriteString("\n")
	}
	if _, err := io.WriteString(out, table.String()); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	return nil
}
