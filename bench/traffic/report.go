package traffic

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"text/tabwriter"
)

// Report holds the results of a run.
type Report struct {
	Platform string   `json:"platform"`
	Cores    int      `json:"cores"`
	HTTP2    bool     `json:"http2"`
	Baseline string   `json:"baseline,omitempty"`
	Results  []Result `json:"results"`
}

// Result holds the metrics of one scenario on one store.
type Result struct {
	Scenario string   `json:"scenario"`
	Store    string   `json:"store"`
	Params   Params   `json:"params"`
	Pass     bool     `json:"pass"` // every target was met
	Metrics  []Metric `json:"metrics"`
}

// Metric is one measured figure. A metric without a target always passes.
type Metric struct {
	Name   string `json:"name"`
	Value  Value  `json:"value"`
	Target Target `json:"target,omitzero"`
	Pass   bool   `json:"pass"`
	Range  Range  `json:"range,omitzero"` // set if Value summarizes several runs
}

// Target is a bound on a metric.
type Target struct {
	Op    string `json:"op"` // "<=" or ">="
	Limit Value  `json:"limit"`
}

var noTarget Target

func atMost(limit float64) Target  { return Target{"<=", Value(limit)} }
func atLeast(limit float64) Target { return Target{">=", Value(limit)} }

func (t Target) metBy(v Value) bool {
	switch {
	case t == noTarget:
		return true
	case !v.finite() || !t.Limit.finite():
		return false
	case t.Op == "<=":
		return v <= t.Limit
	default:
		return v >= t.Limit
	}
}

// Value is infinite if it depends on events that never arrived, and NaN if it
// could not be measured.
type Value float64

func (v Value) finite() bool { return !math.IsInf(float64(v), 0) && !math.IsNaN(float64(v)) }

// MarshalJSON encodes a value that is not finite as null.
func (v Value) MarshalJSON() ([]byte, error) {
	if !v.finite() {
		return []byte("null"), nil
	}
	return []byte(v.String()), nil
}

func (v Value) String() string {
	switch f := float64(v); {
	case math.IsNaN(f):
		return "n/a"
	case math.IsInf(f, 0):
		return "never"
	case f >= 100:
		return strconv.FormatFloat(f, 'f', 0, 64)
	default:
		return strconv.FormatFloat(f, 'g', 3, 64)
	}
}

func (r *Result) record(name string, value float64, target Target) {
	m := Metric{Name: name, Value: Value(value), Target: target, Pass: target.metBy(Value(value))}
	r.Metrics = append(r.Metrics, m)
	r.Pass = r.Pass && m.Pass
}

// WriteTable prints one line per metric, with its target and verdict.
func (r Report) WriteTable(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "STORE\tSCENARIO\tMETRIC\tVALUE\tTARGET\tRESULT")
	passed := 0
	for _, result := range r.Results {
		if result.Pass {
			passed++
		}
		for _, m := range result.Metrics {
			var target, verdict string
			if m.Target != noTarget {
				target, verdict = m.Target.Op+" "+m.Target.Limit.String(), "pass"
			}
			if !m.Pass {
				verdict = "FAIL"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s%s\t%s\t%s\n", result.Store, result.Scenario, m.Name, m.Value, m.Range.suffix(), target, verdict)
		}
	}
	fmt.Fprintf(w, "\n%d of %d scenarios met all targets (%s, %d cores)\n", passed, len(r.Results), r.Platform, r.Cores)
	return w.Flush()
}
