package traffic

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

func TestMain(m *testing.M) {
	ExitIfBystander()
	m.Run()
}

func TestTheQuietTenantIsMeasuredInAnotherProcess(t *testing.T) {
	testkit.Slow(t)
	report, err := Run(t.Context(), Options{
		Suite: Receivers, Scenarios: []string{"flood"}, Stores: storeSQLite, Runs: 1, Binary: testkit.Binary(t), HTTP2: true,
		Override: Params{Duration: 100 * time.Millisecond},
	}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	// A slow machine may leave events missing, but then it has measured them too.
	if p50 := report.Results[0].metric("p50_ms").Value; !(p50 > 0) {
		t.Errorf("the quiet tenant's median latency is %v, want a positive number", p50)
	}
}

func TestSmoke(t *testing.T) {
	testkit.Slow(t)
	report, err := Run(t.Context(), Options{
		Suite: Receivers, Scenarios: []string{"fleet"}, Stores: storeSQLite, Runs: 1, Binary: testkit.Binary(t), Against: testkit.Binary(t),
		Override: Params{Tenants: 3, Rate: 100, Latency: time.Millisecond, Duration: 100 * time.Millisecond},
	}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	if err := report.WriteTable(&table); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]Value{
		"accepted_per_s": 100, // fixed by the rate, not by the machine's speed
		"missing":        0,
	} {
		if m := report.Results[0].metric(name); m.Value != want || m.Against.Value != want {
			t.Errorf("want %s of %s on both sides in:\n%s", name, want, &table)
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

// A new route fails this test until abusecalls.go has valid arguments for it.
func TestAbuseCallsEveryRouteWithValidArguments(t *testing.T) {
	testkit.Slow(t)
	var phases strings.Builder
	report, err := Run(t.Context(), Options{
		Suite: Abuse, Stores: storeSQLite, Runs: 1, Binary: testkit.Binary(t),
		Override: Params{Count: 4, Workers: 1, Duration: time.Nanosecond},
	}, &phases)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"invalid_calls", "abuser_500", "list_errors"} {
		if report.Results[0].metric(name).Value != 0 {
			t.Errorf("want no %s in:\n%s", name, &phases)
		}
	}
	for _, route := range []string{"GET /v1/events limit=1000&search=absent", "GET /api/v1/app/{app}/msg", "POST /portal/dead-letters"} {
		if !strings.Contains(phases.String(), route) {
			t.Errorf("%s was not called", route)
		}
	}
}
