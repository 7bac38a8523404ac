package traffic

import (
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestSmoke(t *testing.T) {
	testkit.Slow(t)
	report, err := Run(t.Context(), Options{
		Scenarios: "fleet", Stores: storeSQLite, Binary: testkit.Binary(t),
		Override: Params{Tenants: 3, Rate: 100, Latency: time.Millisecond, Duration: 100 * time.Millisecond},
	}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	if err := report.WriteTable(&table); err != nil {
		t.Fatal(err)
	}
	for _, want := range []Metric{
		{Name: "accepted_per_s", Value: 100, Pass: true}, // fixed by the rate, not by the machine's speed
		{Name: "missing", Target: atMost(0), Pass: true},
	} {
		if !slices.Contains(report.Results[0].Metrics, want) {
			t.Errorf("want %+v in:\n%s", want, &table)
		}
	}
}

func TestMissingEventsCountAgainstPercentiles(t *testing.T) {
	s := &stream{events: []*event{{arrived: time.Millisecond}, {arrived: 2 * time.Millisecond}, {arrived: forever}}}
	if got := s.percentile(50); got != 2 {
		t.Errorf("p50 = %v, want 2", got)
	}
	result := Result{Pass: true}
	result.record("p99_ms", s.percentile(99), atMost(1000))
	encoded, err := json.Marshal(result)
	if err != nil || result.Pass || !strings.Contains(string(encoded), `"value":null`) {
		t.Errorf("got %s, %v; want a failed result with a null value", encoded, err)
	}
}

func TestInvalidOptions(t *testing.T) {
	for _, o := range []Options{{Scenarios: "fleet,typo"}, {Stores: "mysql"}, {Runs: -1}, {Runs: maxRuns + 1}, {Override: Params{Workers: -1}}} {
		if _, err := Run(t.Context(), o, io.Discard); err == nil {
			t.Errorf("%+v was accepted", o)
		}
	}
}

func TestMarkdownHasOneColumnPerStore(t *testing.T) {
	var report Report
	for store, p90 := range map[string]float64{storeSQLite: 12, storeCluster: 340} {
		result := Result{Scenario: "flaky", Store: store}
		result.record("p50_ms", 1, noTarget)
		result.record("p90_ms", p90, atMost(100))
		report.Results = append(report.Results, result)
	}
	var table strings.Builder
	if err := report.WriteMarkdown(&table); err != nil {
		t.Fatal(err)
	}
	if want := "---|\n| `flaky` | p90_ms | ≤ 100 | 12 | - | **340** | - |\n"; !strings.HasSuffix(table.String(), want) {
		t.Errorf("got %s, want it to end with %s", &table, want)
	}
}

func TestRepeatedRunsGiveMediansButHideNoLostEvent(t *testing.T) {
	runs := make([]Result, 3)
	for i, p99 := range []float64{300, 10, 20} {
		runs[i].record("p99_ms", p99, atMost(100))
		runs[i].record("missing", float64(i/2), atMost(0))
	}
	want := []Metric{
		{Name: "p99_ms", Value: 20, Target: atMost(100), Pass: true, Range: Range{Min: 10, Max: 300}},
		{Name: "missing", Value: 1, Target: atMost(0), Range: Range{Max: 1}},
	}
	if got := summarize(runs); got.Pass || !slices.Equal(got.Metrics, want) {
		t.Errorf("got %+v, want a failed result with %+v", got, want)
	}
}

// A new route fails this test until abusecalls.go has valid arguments for it.
func TestAbuseCallsEveryRouteWithValidArguments(t *testing.T) {
	testkit.Slow(t)
	var phases strings.Builder
	report, err := Run(t.Context(), Options{
		Scenarios: "abuse", Stores: storeSQLite, Binary: testkit.Binary(t),
		Override: Params{Count: 4, Workers: 1, Duration: time.Nanosecond},
	}, &phases)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"invalid_calls", "abuser_500", "list_errors"} {
		if !slices.Contains(report.Results[0].Metrics, Metric{Name: name, Target: atMost(0), Pass: true}) {
			t.Errorf("want no %s in:\n%s", name, &phases)
		}
	}
	for _, route := range []string{"GET /v1/events limit=1000&search=absent", "GET /api/v1/app/{app}/msg", "POST /portal/dead-letters"} {
		if !strings.Contains(phases.String(), route) {
			t.Errorf("%s was not called", route)
		}
	}
}
