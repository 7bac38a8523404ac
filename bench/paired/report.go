package paired

import (
	"fmt"
	"io"
	"math"
	"text/tabwriter"
	"time"

	"github.com/surehook/surehook/bench/binaries"
	"github.com/surehook/surehook/bench/traffic"
)

// keptRateShare is the part of the rate that a side must deliver to count as
// keeping it. In a 5 s measurement, it allows the last delivery to be 260 ms late.
const keptRateShare = 0.95

// Report holds the results of a run. Every ratio is the working tree's figure
// divided by the commit's.
type Report struct {
	Commit      string           `json:"commit"`
	Identical   bool             `json:"identical_binaries"`
	GoVersion   string           `json:"go_version"`
	Cores       int              `json:"cores"`
	Seconds     float64          `json:"seconds_per_pair"`
	Payload     string           `json:"payload"`
	Workload    traffic.Workload `json:"workload"`
	Comparisons []Comparison     `json:"comparisons"`
}

// Comparison holds the pairs of one store and rate.
type Comparison struct {
	Store          string       `json:"store"`
	Rate           int          `json:"rate"` // 0 is full load
	NearSaturation bool         `json:"near_saturation"`
	Metrics        []Metric     `json:"metrics"`
	TreeBehind     int          `json:"tree_behind"`   // pairs in which the working tree did not keep the rate
	CommitBehind   int          `json:"commit_behind"` // the same for the commit
	Pairs          []PairResult `json:"pairs"`
}

// Metric summarizes one figure over the pairs. Ratios are taken within each
// pair, so Ratio need not equal Tree divided by Commit.
type Metric struct {
	Name   string         `json:"name"`
	Tree   traffic.Figure `json:"tree"`
	Commit traffic.Figure `json:"commit"`
	Ratio  traffic.Figure `json:"ratio"`
}

// PairResult holds the two samples of a pair.
type PairResult struct {
	TreeFirst bool   `json:"tree_first"`
	Tree      Sample `json:"tree"`
	Commit    Sample `json:"commit"`
}

// Sample holds the figures of one side of a pair. CPU, Written and Dirtied include the database server.
type Sample struct {
	Events         int           `json:"events"`
	Delivered      traffic.Value `json:"delivered_per_s"`
	CPU            traffic.Value `json:"cpu_us_per_event"`
	NodeCPU        traffic.Value `json:"node_cpu_us_per_event"`
	DatabaseCPU    traffic.Value `json:"database_cpu_us_per_event"`
	Commits        traffic.Value `json:"commits_per_event"`
	RoundTrips     traffic.Value `json:"round_trips_per_event"`
	Stored         traffic.Value `json:"bytes_stored_per_event"`
	WAL            traffic.Value `json:"wal_bytes_per_event"`
	Written        traffic.Value `json:"bytes_written_per_event"`
	Dirtied        traffic.Value `json:"bytes_dirtied_per_event"`
	AcceptP50      traffic.Value `json:"accept_p50_ms"`
	AcceptP99      traffic.Value `json:"accept_p99_ms"`
	P50            traffic.Value `json:"p50_ms"`
	P99            traffic.Value `json:"p99_ms"`
	AfterAcceptP50 traffic.Value `json:"accept_to_arrival_p50_ms"`
	AfterAcceptP99 traffic.Value `json:"accept_to_arrival_p99_ms"`
	IdleRoundTrips traffic.Value `json:"idle_round_trips_per_s,omitzero"`
	BacklogStart   traffic.Value `json:"backlog_start_s,omitzero"`
}

func newSample(o traffic.Outcome, before, after sideUsage) Sample {
	nodes := after.server.minus(before.server)
	database := after.database.minus(before.database)
	total := nodes.plus(database)
	perEvent := func(amount float64) traffic.Value { return traffic.Value(amount / float64(o.Published)) }
	return Sample{
		Events:         o.Published,
		Delivered:      traffic.Value(float64(o.Published) / o.Seconds),
		CPU:            perEvent(micros(total.cpu)),
		NodeCPU:        perEvent(micros(nodes.cpu)),
		DatabaseCPU:    perEvent(micros(database.cpu)),
		Commits:        perEvent(after.store.commits - before.store.commits),
		RoundTrips:     perEvent(after.roundTrips - before.roundTrips),
		Stored:         perEvent(after.store.stored - before.store.stored),
		WAL:            perEvent(after.store.wal - before.store.wal),
		Written:        perEvent(total.written),
		Dirtied:        perEvent(total.dirtied),
		AcceptP50:      traffic.Value(o.Accept.P50),
		AcceptP99:      traffic.Value(o.Accept.P99),
		P50:            traffic.Value(o.Arrival.P50),
		P99:            traffic.Value(o.Arrival.P99),
		AfterAcceptP50: traffic.Value(o.AfterAccept.P50),
		AfterAcceptP99: traffic.Value(o.AfterAccept.P99),
	}
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

func (s Sample) behind(rate int) bool { return float64(s.Delivered) < keptRateShare*float64(rate) }

// summarize computes the metrics that apply to the store, the rate and the workload.
func (c *Comparison) summarize(w traffic.Workload) {
	postgres := c.Store == storePostgres
	live := w.Backlog == 0
	for _, m := range []struct {
		name    string
		applies bool
		figure  func(Sample) traffic.Value
	}{
		{"cpu_us_per_event", true, func(s Sample) traffic.Value { return s.CPU }},
		{"node_cpu_us_per_event", postgres, func(s Sample) traffic.Value { return s.NodeCPU }},
		{"database_cpu_us_per_event", postgres, func(s Sample) traffic.Value { return s.DatabaseCPU }},
		{"delivered_per_s", c.Rate == fullLoad, func(s Sample) traffic.Value { return s.Delivered }},
		{"backlog_start_s", !live, func(s Sample) traffic.Value { return s.BacklogStart }},
		{"commits_per_event", true, func(s Sample) traffic.Value { return s.Commits }},
		{"round_trips_per_event", w.Proxy, func(s Sample) traffic.Value { return s.RoundTrips }},
		{"bytes_stored_per_event", true, func(s Sample) traffic.Value { return s.Stored }},
		{"wal_bytes_per_event", postgres, func(s Sample) traffic.Value { return s.WAL }},
		{"bytes_written_per_event", true, func(s Sample) traffic.Value { return s.Written }},
		{"bytes_dirtied_per_event", true, func(s Sample) traffic.Value { return s.Dirtied }},
		{"accept_p50_ms", live, func(s Sample) traffic.Value { return s.AcceptP50 }},
		{"accept_p99_ms", live, func(s Sample) traffic.Value { return s.AcceptP99 }},
		{"p50_ms", live, func(s Sample) traffic.Value { return s.P50 }},
		{"p99_ms", live, func(s Sample) traffic.Value { return s.P99 }},
		{"accept_to_arrival_p50_ms", w.Outbox, func(s Sample) traffic.Value { return s.AfterAcceptP50 }},
		{"accept_to_arrival_p99_ms", w.Outbox, func(s Sample) traffic.Value { return s.AfterAcceptP99 }},
		{"idle_round_trips_per_s", c.Pairs[0].Commit.IdleRoundTrips > 0, func(s Sample) traffic.Value { return s.IdleRoundTrips }},
	} {
		if m.applies {
			c.addMetric(m.name, m.figure)
		}
	}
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
		Tree:   traffic.NewFigure(tree),
		Commit: traffic.NewFigure(commit),
		Ratio:  traffic.NewFigure(ratios),
	})
}

// Empty reports whether no comparison finished.
func (r Report) Empty() bool { return len(r.Comparisons) == 0 }

// WriteTable prints one line per metric, followed by the warnings.
func (r Report) WriteTable(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "STORE\tRATE\tMETRIC\tWORKING TREE\t%s\tRATIO\n", r.Commit)
	for _, c := range r.Comparisons {
		for _, m := range c.Metrics {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", c.Store, c.rateLabel(), m.Name,
				m.Tree.Format(traffic.Value.String), m.Commit.Format(traffic.Value.String), m.Ratio.Format(formatRatio))
		}
	}
	fmt.Fprintf(w, "\nMedians and ranges of pairs of %g s (%s, %d cores). A ratio above 1 means that the working tree is worse, except in delivered_per_s.\n",
		r.Seconds, r.GoVersion, r.Cores)
	if r.Workload.Backlog > 0 {
		fmt.Fprintf(w, "The figures are per delivery from a backlog of %d events, and exclude publishing.\n", r.Workload.Backlog)
	} else {
		fmt.Fprintln(w, "Both sides delivered every event of these pairs.")
	}
	if r.Identical {
		fmt.Fprintln(w, "The binaries are identical, so the ratios show the noise of the measurement.")
	}
	for _, c := range r.Comparisons {
		c.warnBehind(w, binaries.WorkingTreeName, c.TreeBehind)
		c.warnBehind(w, r.Commit, c.CommitBehind)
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
	if c.Rate == fullLoad {
		return "full load"
	}
	if c.NearSaturation {
		return fmt.Sprintf("%d/s (%s)", c.Rate, saturationName)
	}
	return fmt.Sprintf("%d/s", c.Rate)
}

// formatRatio keeps three decimals, because paired ratios are precise to about 1%.
func formatRatio(ratio traffic.Value) string {
	if math.IsNaN(float64(ratio)) || math.IsInf(float64(ratio), 0) {
		return "n/a"
	}
	return fmt.Sprintf("%.3f", float64(ratio))
}
