package paired

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/bench/traffic"
)

func TestRatiosAreTakenWithinEachPair(t *testing.T) {
	c := Comparison{Store: storeSQLite}
	for _, cpu := range [][2]traffic.Value{{100, 100}, {500, 400}, {300, 200}, {900, 300}} {
		c.Pairs = append(c.Pairs, PairResult{Tree: Sample{CPU: cpu[0]}, Commit: Sample{CPU: cpu[1]}})
	}
	c.summarize(traffic.Workload{})
	var table strings.Builder
	if err := (Report{Comparisons: []Comparison{c}}).WriteTable(&table); err != nil {
		t.Fatal(err)
	}
	const want = "cpu_us_per_event 400 (100 to 900) 250 (100 to 400) 1.375 (1.000 to 3.000)"
	if text := strings.Join(strings.Fields(table.String()), " "); !strings.Contains(text, want) {
		t.Errorf("want %q in:\n%s", want, &table)
	}
}

func TestSampleIncludesTheDatabaseAndExcludesTheWarmUp(t *testing.T) {
	before := sideUsage{server: usage{cpu: time.Second, written: 100, dirtied: 1000}, database: usage{cpu: 2 * time.Second, written: 200}}
	after := sideUsage{server: usage{cpu: 4 * time.Second, written: 1100, dirtied: 4000}, database: usage{cpu: 3 * time.Second, written: 5200, dirtied: 5000}}
	before.store = storeUsage{commits: 10, stored: 1000, wal: 5000}
	after.store = storeUsage{commits: 110, stored: 3000, wal: 9000}
	after.roundTrips = 500
	got := newSample(traffic.Outcome{Published: 1000, Seconds: 2, Arrival: traffic.Latency{P50: 3, P99: 9}}, before, after)
	want := Sample{
		Events: 1000, Delivered: 500, CPU: 4000, NodeCPU: 3000, DatabaseCPU: 1000,
		Commits: 0.1, RoundTrips: 0.5, Stored: 2, WAL: 4, Written: 6, Dirtied: 8, P50: 3, P99: 9,
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestReportNamesTheSideThatFellBehind(t *testing.T) {
	unreadable := traffic.Value(math.NaN())
	c := Comparison{Store: storePostgres, Rate: 1000, Pairs: []PairResult{
		{Tree: Sample{Delivered: 999, CPU: 110, Written: 1}, Commit: Sample{Delivered: 900, CPU: 100, Written: unreadable}},
		{Tree: Sample{Delivered: 960, CPU: 110, Written: 1}, Commit: Sample{Delivered: 999, CPU: 100, Written: 1}},
	}}
	c.summarize(traffic.Workload{})
	report := Report{Commit: "0123456", Comparisons: []Comparison{c}}
	var table strings.Builder
	if err := report.WriteTable(&table); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(table.String()), " ")
	for _, want := range []string{
		"postgres 1000/s cpu_us_per_event 110 100 1.100 postgres",
		"bytes_written_per_event 1 n/a n/a",
		"WARNING: 0123456 did not keep 1000/s on postgres in 1 of 2 pairs",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, &table)
		}
	}
	if strings.Contains(text, "WARNING: working tree") {
		t.Errorf("the working tree kept the rate:\n%s", &table)
	}
	if _, err := json.Marshal(report); err != nil {
		t.Error(err)
	}
}
