package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// maxRuns ends the repetition of quick tests before the time is up.
const maxRuns = 1000

// repeat runs the tests that a file lists at least once, and then in growing rounds that
// fit in the given time, which excludes compiling. It stops after the first round with a failure.
func (r runner) repeat(ctx context.Context, list string, limit time.Duration) (*testlog.Log, error) {
	selections, err := readSelections(list)
	if err != nil {
		return nil, err
	}
	if err := r.compile(ctx, selections); err != nil {
		return nil, err
	}
	log := new(testlog.Log)
	deadline := time.Now().Add(limit)
	runs := 0
	for count := 1; count > 0; {
		fmt.Fprintf(r.out, "== runs %d to %d\n", runs+1, runs+count)
		round := r
		round.flags = slices.Concat(r.flags, []string{"-count=" + strconv.Itoa(count)})
		started := time.Now()
		if err := round.run(ctx, selections, log); err != nil {
			return nil, err
		}
		if log.Failed {
			return log, nil
		}
		runs += count
		count = min(nextCount(count, time.Since(started), time.Until(deadline)), maxRuns-runs)
	}
	fmt.Fprintf(r.out, "Runs of each test: %d\n", runs)
	if runs == 1 {
		fmt.Fprintf(r.out, "No repetition fitted in %v. Raise STRESS_TIME, or choose a later BASE.\n", limit)
	}
	return log, nil
}

// compile fills the build cache, so that the first round shows how long a run takes.
// That round also reports any compile errors.
func (r runner) compile(ctx context.Context, selections []selection) error {
	fmt.Fprintln(r.out, "== compiling")
	args := slices.Concat(r.flags, []string{"-count=0"})
	for _, s := range selections {
		args = append(args, s.pkg)
	}
	_, err := goTest(ctx, args, io.Discard)
	return err
}

// nextCount returns the number of runs in the next round, from the last round's count and
// duration. Rounds grow because each one links the test binaries and starts their servers.
func nextCount(count int, took, left time.Duration) int {
	const growth = 4
	fit := int(float64(count) * left.Seconds() / took.Seconds())
	return min(max(fit, 0), growth*count)
}

// readSelections reads lines that each have a package and the names of its tests.
func readSelections(path string) ([]selection, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var selections []selection
	for line := range strings.Lines(string(data)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			return nil, fmt.Errorf("%s: want a package and its tests, got %q", path, line)
		}
		selections = append(selections, selection{fields[0], fields[1:]})
	}
	if len(selections) == 0 {
		return nil, fmt.Errorf("%s lists no tests", path)
	}
	return selections, nil
}
