package paired

import (
	"fmt"
	"io"
	"math"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/surehook/surehook/bench/traffic"
)

// keptRateShare is the part of the rate that a side must deliver to count as
// keeping it. In a 5 s measurement, it allows the last delivery to be 260 ms late.
const keptRateShare = 0.95

// Report holds the results of a run. Every ratio is the working tree's figure
// divided by the commit's.
type Report struct {
	Commit      string       `json:"commit"`
	Identical   bool         `json:"identical_binaries"`
	GoVersion   string       `json:"go_version"`
	Cores       int          `json:"cores"`
	Seconds     float64      `json:"seconds_per_pair"`
	Comparisons []Comparison `json:"comparisons"`
}

// Comparison holds the pairs of one store and rate.
type Comparison struct {
	Store          string       `json:"store"`
	Rate           int          `json:"rate"`
	NearSaturation bool         `json:"near_saturation"`
	Metrics        []Metric     `json:"metrics"`
	TreeBehind     int          `json:"tree_behind"`   // pairs in which the working tree did not keep the rate
	CommitBehind   int          `json:"commit_behind"` // the same for the commit
	Pairs          []PairResult `json:"pairs"`
}

// Metric summarizes one figure over the pairs. Ratios are taken within each
// pair, so Ratio need not equal Tree divided by Commit.
type Metric struct {
	Name   string        `json:"name"`
	Tree   traffic.Value `json:"tree"`   // median
	Commit traffic.Value `json:"commit"` // median
	Ratio  traffic.Value `json:"ratio"`  // median
	Min    traffic.Value `json:"ratio_min"`
	Max    traffic.Value `json:"ratio_max"`
}

// PairResult holds the two samples of a pair.
type PairResult struct {
	TreeFirst bool   `json:"tree_first"`
	Tree      Sample `json:"tree"`
	Commit    Sample `json:"commit"`
}

// Sample holds the figures of one side of a pair. CPU, Written and Dirtied include the database server.
type Sample struct {
	Events      int           `json:"events"`
	Delivered   traffic.Value `json:"delivered_per_s"`
	CPU         traffic.Value `json:"cpu_us_per_event"`
	DatabaseCPU traffic.Value `json:"database_cpu_us_per_event"`
	Written     traffic.Value `json:"bytes_written_per_event"`
	Dirtied     traffic.Value `json:"bytes_dirtied_per_event"`
	P50         traffic.Value `json:"p50_ms"`
	P99         traffic.Value `json:"p99_ms"`
}

func newSample(o traffic.Outcome, before, after sideUsage) Sample {
	database := after.database.minus(before.database)
	total := after.server.minus(before.server).plus(database)
	events := float64(o.Published)
	return Sample{
		Events:      o.Published,
		Delivered:   traffic.Value(events / o.Seconds),
		CPU:         traffic.Value(micros(total.cpu) / events),
		DatabaseCPU: traffic.Value(micros(database.cpu) / events),
		Written:     traffic.Value(total.written / events),
		Dirtied:     traffic.Value(total.dirtied / events),
		P50:         traffic.Value(o.P50),
		P99:         traffic.Value(o.P99),
	}
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

func (s Sample) behind(rate int) bool { return float64(s.Delivered) < keptRateShare*float64(rate) }

// summarize computes the metrics from the pairs.
func (c *Comparison) summarize() {
	c.addMetric("cpu_us_per_event", func(s Sample) traffic.Value { return s.CPU })
	if c.Store == storePostgres {
		c.addMetric("database_cpu_us_per_event", func(s Sample) traffic.Value { return s.DatabaseCPU })
	}
	c.addMetric("bytes_written_per_event", func(s Sample) traffic.Value { return s.Written })
	c.addMetric("bytes_dirtied_per_event", func(s Sample) traffic.Value { return s.Dirtied })
	c.addMetric("p50_ms", func(s Sample) traffic.Value { return s.P50 })
	c.addMetric("p99_ms", func(s Sample) traffic.Value { return s.P99 })
	for _, p := range c.Pairs {
		if p.Tree.behind(c.Rate) {
			c.TreeBehind++
		}
		if p.Commit.behind(c.Rate) {
			c.CommitBehind++
		}
	}
}

func (c *Comparison) addMetric(name string, figure func(Sample) traffic.Value) {
	var tree, commit, ratios []traffic.Value
	for _, p := range c.Pairs {
		tree = append(tree, figure(p.Tree))
		commit = append(commit, figure(p.Commit))
		ratios = append(ratios, figure(p.Tree)/figure(p.Commit))
	}
	c.Metrics = append(c.Metrics, Metric{
		Name:   name,
		Tree:   median(tree),
		Commit: median(commit),
		Ratio:  median(ratios),
		Min:    slices.Min(ratios),
		Max:    slices.Max(ratios),
	})
}

// median averages the two middle values of an even count, so that it favors
// neither order of a pair. It returns NaN if any value is NaN.
func median(values []traffic.Value) traffic.Value {
	sorted := slices.Sorted(slices.Values(values))
	if math.IsNaN(float64(sorted[0])) { // NaN sorts first
		return sorted[0]
	}
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// WriteTable prints one line per metric, followed by the warnings.
func (r Report) WriteTable(out io.Writer) error {
	commit := fmt.Sprintf("%.7s", r.Commit)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "STORE\tRATE\tMETRIC\tWORKING TREE\t%s\tRATIO (RANGE)\n", commit)
	for _, c := range r.Comparisons {
		for _, m := range c.Metrics {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", c.Store, c.rateLabel(), m.Name, m.Tree, m.Commit, m.ratioLabel())
		}
	}
	fmt.Fprintf(w, "\nMedians of pairs of %g s (%s, %d cores). A ratio above 1 means that the working tree is worse.\n",
		r.Seconds, r.GoVersion, r.Cores)
	fmt.Fprintln(w, "Both sides delivered every event of these pairs.")
	if r.Identical {
		fmt.Fprintln(w, "The binaries are identical, so the ratios show the noise of the measurement.")
	}
	for _, c := range r.Comparisons {
		c.warnBehind(w, workingTreeName, c.TreeBehind)
		c.warnBehind(w, commit, c.CommitBehind)
	}
	return w.Flush()
}

func (c *Comparison) warnBehind(w io.Writer, name string, pairs int) {
	if pairs > 0 {
		fmt.Fprintf(w, "WARNING: %s did not keep %d/s on %s in %d of %d pairs, so these ratios compare unequal loads.\n",
			name, c.Rate, c.Store, pairs, len(c.Pairs))
	}
}

func (c *Comparison) rateLabel() string {
	if c.NearSaturation {
		return fmt.Sprintf("%d/s (%s)", c.Rate, saturationName)
	}
	return fmt.Sprintf("%d/s", c.Rate)
}

func (m Metric) ratioLabel() string {
	if math.IsNaN(float64(m.Ratio)) {
		return "n/a"
	}
	return fmt.Sprintf("%.3f (%.3f to %.3f)", float64(m.Ratio), float64(m.Min), float64(m.Max))
}
