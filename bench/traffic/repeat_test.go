package traffic

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/bench/binaries"
)

// scripted runs a scenario that starts no server. Its metric takes each binary's values in turn.
// It also returns the order of the runs.
func scripted(t *testing.T, o Options, metric string, values map[string][]float64) (report Report, order []string, err error) {
	t.Helper()
	env := &environment{
		Options:  o,
		progress: io.Discard,
		tree:     binaries.Binary{Path: "tree"},
		other:    binaries.Binary{Name: o.Against, Path: "other"},
		limit:    binaries.Binary{Name: binaries.LimitName, Path: "floor"},
	}
	report = Report{Runs: o.Runs, Against: o.Against, headline: o.Suite.headline}
	report.Results, err = env.repeat(t.Context(), scenario{name: "flaky", run: func(_ context.Context, trial *trial) error {
		order = append(order, trial.Store+"/"+trial.binary)
		trial.record(metric, values[trial.binary][0], noTarget)
		values[trial.binary] = values[trial.binary][1:]
		return nil
	}})
	return report, order, err
}

func tableOf(t *testing.T, report Report) string {
	t.Helper()
	var table strings.Builder
	if err := report.WriteTable(&table); err != nil {
		t.Fatal(err)
	}
	return table.String()
}

func TestBuildsAlternateAndRatiosAreTakenWithinEachRun(t *testing.T) {
	o := Options{Stores: storePostgres, Runs: 3, Against: "abc1234"}
	report, order, err := scripted(t, o, "p50_ms", map[string][]float64{"tree": {30, 10, 20}, "other": {10, 40, 80}})
	if err != nil {
		t.Fatal(err)
	}
	wantOrder := "postgres/tree postgres/other postgres/other postgres/tree postgres/tree postgres/other"
	if got := strings.Join(order, " "); got != wantOrder {
		t.Errorf("ran %s, want %s", got, wantOrder)
	}
	table := strings.Join(strings.Fields(tableOf(t, report)), " ")
	for _, want := range []string{"WORKING TREE abc1234 RATIO", "p50_ms 20 (10 to 30) 40 (10 to 80) 0.25 (0.25 to 3)"} {
		if !strings.Contains(table, want) {
			t.Errorf("want %q in %s", want, table)
		}
	}
	encoded, err := json.Marshal(report)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"runs":[30,10,20]`, `"runs":[10,40,80]`, `"runs":[3,0.25,0.25]`} {
		if !strings.Contains(string(encoded), want) {
			t.Errorf("want %s in %s", want, encoded)
		}
	}
}

func TestHeadlineShowsEachFigureBesideTheLimit(t *testing.T) {
	o := Options{Suite: Headline, Stores: storeSQLite, Runs: 2}
	report, _, err := scripted(t, o, "p50_ms", map[string][]float64{"tree": {900, 1500}, "floor": {0.5, 0.5}})
	if err != nil {
		t.Fatal(err)
	}
	table := tableOf(t, report)
	if want := "| Traffic | Figure | SQLite | The limit |\n|---|---|---|---|\n"; !strings.HasPrefix(table, want) {
		t.Errorf("got %s, want it to start with %s", table, want)
	}
	if want := "(`flaky`) | p50, ms | 1,200 (900 to 1,500) | 0.5 |\n"; !strings.Contains(table, want) {
		t.Errorf("want %q in:\n%s", want, table)
	}
}

func TestALabelDoesNotDescribeParametersThatWereChanged(t *testing.T) {
	for want, override := range map[string]Params{
		"| 150 events/s to a receiver":    {Duration: time.Second},
		"| `flaky` with other parameters": {Rate: 20},
	} {
		report, _, err := scripted(t, Options{Stores: storeSQLite, Runs: 1, Override: override}, "p50_ms", map[string][]float64{"tree": {1}})
		if err != nil {
			t.Fatal(err)
		}
		if table := tableOf(t, report); !strings.Contains(table, want) {
			t.Errorf("want %q in:\n%s", want, table)
		}
	}
}

func TestALostEventFailsTheHeadline(t *testing.T) {
	o := Options{Suite: Headline, Stores: storeSQLite, Runs: 2}
	_, _, err := scripted(t, o, "missing", map[string][]float64{"tree": {0, 2}, "floor": {0, 0}})
	if want := "flaky on sqlite: 2 accepted events did not arrive"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestRepeatedRunsGiveMediansButHideNoLostEvent(t *testing.T) {
	runs := make([]Result, 3)
	for i, p99 := range []float64{300, 10, 20} {
		runs[i].record("p99_ms", p99, atMost(100))
		runs[i].record("missing", float64(i/2), atMost(0))
	}
	got := summarize(runs)
	if m := got.metric("p99_ms"); m.Value != 20 || !m.Pass {
		t.Errorf("got %+v, want a median of 20 that passes", m)
	}
	if m := got.metric("missing"); m.Value != 1 || got.Pass {
		t.Errorf("got %+v, want one missing event that fails the result", got)
	}
}

func TestEveryHeadlineScenarioHasRows(t *testing.T) {
	for _, name := range namesOf(Headline.scenarios) {
		if !slices.ContainsFunc(published, func(s publishedScenario) bool { return s.name == name }) {
			t.Errorf("the Markdown table has no rows for %s", name)
		}
	}
}
