package traffic

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// WriteTable prints every metric, and then the main figures as Markdown. The headline has only the Markdown.
func (r Report) WriteTable(out io.Writer) error {
	if !r.headline {
		if err := r.writeMetrics(out); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(out, "%s%s\n", r.markdown(), r.caption())
	return err
}

// writeMetrics prints one line per metric, with its target and verdict.
func (r Report) writeMetrics(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	values := "VALUE"
	if r.Against != "" {
		values = "WORKING TREE\t" + r.Against + "\tRATIO"
	}
	fmt.Fprintf(w, "STORE\tSCENARIO\tMETRIC\t%s\tTARGET\tRESULT\n", values)
	passed := 0
	for _, result := range r.Results {
		if result.Pass {
			passed++
		}
		for _, m := range result.Metrics {
			fmt.Fprintf(w, "%s\t%s\t%s\n", result.Store, result.Scenario, strings.Join(m.cells(), "\t"))
		}
	}
	fmt.Fprintf(w, "\n%d of %d results met all targets.\n\n", passed, len(r.Results))
	return w.Flush()
}

func (m Metric) cells() []string {
	cells := []string{m.Name, m.Format(Value.String)}
	if m.Against != nil {
		cells = append(cells, m.Against.Format(Value.String), m.Ratio.Format(Value.String))
	}
	if m.Target == noTarget {
		return append(cells, "", "")
	}
	verdict := "pass"
	if !m.Pass {
		verdict = "FAIL"
	}
	return append(cells, m.Target.Op+" "+m.Target.Limit.String(), verdict)
}

func (r Report) caption() string {
	machine := fmt.Sprintf("%s with %d cores", r.Platform, r.Cores)
	if r.Runs == 1 {
		return "The figures are from one run, on " + machine + "."
	}
	return fmt.Sprintf("Each figure is the median and range of %d runs, on %s.", r.Runs, machine)
}
