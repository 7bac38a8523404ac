package traffic

import (
	"math"
	"strconv"
)

// Report holds the results of a run.
type Report struct {
	Platform string   `json:"platform"`
	Cores    int      `json:"cores"`
	HTTP2    bool     `json:"http2"`
	Runs     int      `json:"runs"`
	Against  string   `json:"against,omitempty"` // the name of the other build
	Results  []Result `json:"results"`

	headline bool
}

// Empty reports whether no scenario finished.
func (r Report) Empty() bool { return len(r.Results) == 0 }

// Result holds the metrics of one scenario on one store.
type Result struct {
	Scenario string   `json:"scenario"`
	Store    string   `json:"store"`
	Params   Params   `json:"params"`
	Pass     bool     `json:"pass"` // every target was met
	Metrics  []Metric `json:"metrics"`

	customized bool // flags have changed more than the scenario's duration
}

// Metric is one measured figure. A metric without a target always passes.
type Metric struct {
	Name string `json:"name"`
	Figure
	Target Target `json:"target,omitzero"`
	Pass   bool   `json:"pass"`

	// These are set in a comparison with another build.
	Against *Figure `json:"against,omitempty"`
	Ratio   *Figure `json:"ratio,omitempty"` // the working tree's value divided by the other's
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
	m := Metric{Name: name, Figure: Figure{Value: Value(value)}, Target: target, Pass: target.metBy(Value(value))}
	r.Metrics = append(r.Metrics, m)
	r.Pass = r.Pass && m.Pass
}

// metric returns the metric with a name. If there is none, its value is NaN.
func (r *Result) metric(name string) Metric {
	for _, m := range r.Metrics {
		if m.Name == name {
			return m
		}
	}
	return Metric{Name: name, Figure: Figure{Value: Value(math.NaN())}}
}
