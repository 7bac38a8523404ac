package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// runFixture runs tests of testdata/fixture, and returns the output.
func runFixture(t *testing.T, tier testkit.Tier, args ...string) (string, error) {
	t.Helper()
	t.Setenv(testkit.TierEnv, tier.String())
	var out testkit.Buffer
	err := run(t.Context(), args, &out)
	return out.String(), err
}

// runBothStages runs the standard tier of the matching tests, and then the rest.
func runBothStages(t *testing.T, tests string) (first, second string, err error) {
	t.Helper()
	testkit.DependOnSources(t)
	record := filepath.Join(t.TempDir(), "record.json")
	first, err = runFixture(t, testkit.Standard, "-record", record, "--", "-vet=off", "-count=1", "-run", tests, "./testdata/fixture")
	if err != nil {
		t.Fatalf("%v\n%s", err, first)
	}
	second, err = runFixture(t, testkit.All, "-rest", record, "--", "-vet=off", "-count=1")
	return first, second, err
}

func wantOutput(t *testing.T, out string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("want %q in\n%s", part, out)
		}
	}
}

func TestEachTestRunsInExactlyOneStage(t *testing.T) {
	trace := filepath.Join(t.TempDir(), "trace")
	t.Setenv("FIXTURE_TRACE", trace)
	first, second, err := runBothStages(t, "TestGood")
	if err != nil {
		t.Fatalf("%v\n%s", err, second)
	}
	wantOutput(t, first, "ok  \t", "0 failed, 0 skipped, 4 left out", "slow (2), PostgreSQL (1).\nRun them with: make test-all", "root (1).\nRun them with: make test-install")
	wantOutput(t, second, "0 failed, 0 skipped, 1 left out", "make test-install")

	data, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"TestGood/SQLite", "TestGood/GET_/ab", "TestGood/same", "TestGoodAndPlain",
		"TestGood/PostgreSQL", "TestGood/GET_/a|[b]", "TestGood/same#01"}
	if got := strings.Fields(string(data)); !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
}

func TestRestRepeatsOnlyWhatTheRaceRunReduced(t *testing.T) {
	testkit.Slow(t)
	testkit.DependOnSources(t)
	stage := func(tier testkit.Tier, args ...string) {
		if out, err := runFixture(t, tier, args...); err != nil {
			t.Fatalf("testrun %v: %v\n%s", args, err, out)
		}
	}
	record := filepath.Join(t.TempDir(), "record.json")
	raced := filepath.Join(t.TempDir(), "raced.json")
	stage(testkit.Standard, "-record", record, "--", "-vet=off", "-count=1", "-run", "TestRaced", "./testdata/fixture")
	stage(testkit.All, "-record", raced, "--", "-vet=off", "-count=1", "-run", "TestRaced", "-skip", "/missing", "./testdata/fixture")
	trace := filepath.Join(t.TempDir(), "trace")
	t.Setenv("FIXTURE_TRACE", trace)
	stage(testkit.All, "-rest", record, "-raced", raced, "--", "-vet=off", "-count=1")

	data, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"TestRaced/itself", "TestRaced/parent/child", "TestRaced/subtest", "TestRaced/skipped", "TestRaced/missing"}
	if got := strings.Fields(string(data)); !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
}

func TestRepeatStopsAfterAFailure(t *testing.T) {
	testkit.Slow(t)
	testkit.DependOnSources(t)
	list := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(list, []byte("./testdata/fixture TestFlaky\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := runFixture(t, testkit.All, "-repeat", list, "-for", "1h", "--", "-vet=off")
	if !errors.Is(err, errTestsFailed) {
		t.Errorf("got the error %v, want a failure although later runs passed", err)
	}
	wantOutput(t, out, "the second run in one process", "4 passed, 1 failed")
}

func TestRepeatSaysWhenNoRepetitionFits(t *testing.T) {
	testkit.Slow(t)
	testkit.DependOnSources(t)
	list := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(list, []byte("./testdata/fixture TestFlaky\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := runFixture(t, testkit.All, "-repeat", list, "-for", "0s", "--", "-vet=off")
	if err != nil {
		t.Errorf("got the error %v, want the only run to pass", err)
	}
	wantOutput(t, out, "Runs of each test: 1\n", "No repetition fitted")
}

func TestRoundsFitInTheRemainingTime(t *testing.T) {
	for left, want := range map[time.Duration]int{time.Hour: 16, 90 * time.Second: 6, 10 * time.Second: 0, -time.Hour: 0} {
		if got := nextCount(4, time.Minute, left); got != want {
			t.Errorf("after 4 runs in a minute, with %v left: got %d runs, want %d", left, got, want)
		}
	}
}

func TestRestFailsIfATestIsLostOrRepeated(t *testing.T) {
	_, out, err := runBothStages(t, "TestBad")
	if !errors.Is(err, errTestsFailed) {
		t.Errorf("got %v", err)
	}
	wantOutput(t, out, "TestBadName/standard was left out, and did not run now", "TestBadOrder/first ran twice")
}

func TestFailuresShowTheirOutput(t *testing.T) {
	testkit.DependOnSources(t)
	out, err := runFixture(t, testkit.Basic, "--", "-vet=off", "-count=1", "-run", "TestGoodAndPlain|TestBroken", "./testdata/fixture")
	if !errors.Is(err, errTestsFailed) {
		t.Errorf("got %v", err)
	}
	wantOutput(t, out, "the wrong result", "the last words", "FAIL\t", "1 passed, 3 failed, 0 skipped",
		"testdata/fixture\n    TestBrokenAssertion\n    TestBrokenProcess did not finish\n    parallel tests that were still waiting to run: 1\n")
	if strings.Contains(out, "a passing test's log") {
		t.Errorf("the output has a passing test's log:\n%s", out)
	}
}

func TestSummaryNamesAPackageThatDoesNotCompile(t *testing.T) {
	testkit.DependOnSources(t)
	out, err := runFixture(t, testkit.Basic, "--", "-vet=off", "./testdata/uncompilable")
	if !errors.Is(err, errTestsFailed) {
		t.Errorf("got %v", err)
	}
	wantOutput(t, out, "undefined: missing", "0 left out\n\nFAIL github.com/surehook/surehook/scripts/testrun/testdata/uncompilable\n")
}
