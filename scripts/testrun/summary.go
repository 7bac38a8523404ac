package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/scripts/internal/testlog"
)

// commands lists the make target that runs each tier's tests.
var commands = []struct {
	tier   testkit.Tier
	target string
}{
	{testkit.Install, "test-install"},
	{testkit.Standard, "test"},
	{testkit.All, "test-all"},
}

// summarize prints the number of tests by outcome, and then the failures or the left-out tests.
func summarize(out io.Writer, log *testlog.Log) {
	var passed, failed, skipped, leftOut int
	for _, test := range log.Tests {
		switch {
		case test.Tier != "":
			leftOut++
		case test.Outcome == testlog.Pass:
			passed++
		case test.Outcome == testlog.Skip:
			skipped++
		default:
			failed++
		}
	}
	fmt.Fprintf(out, "\n%d passed, %d failed, %d skipped, %d left out\n", passed, failed, skipped, leftOut)
	if log.Failed {
		listFailures(out, log)
	} else {
		listLeftOut(out, log)
	}
}

func listFailures(out io.Writer, log *testlog.Log) {
	for _, pkg := range log.FailedPackages {
		fmt.Fprintf(out, "\nFAIL %s\n", pkg)
		paused := 0
		for _, test := range log.Tests {
			if test.Package != pkg {
				continue
			}
			switch {
			case test.Paused:
				paused++
			case test.Outcome == testlog.Fail:
				fmt.Fprintf(out, "    %s\n", test.Name)
			case test.Outcome == "":
				fmt.Fprintf(out, "    %s did not finish\n", test.Name)
			}
		}
		if paused > 0 {
			fmt.Fprintf(out, "    parallel tests that were still waiting to run: %d\n", paused)
		}
	}
}

func listLeftOut(out io.Writer, log *testlog.Log) {
	for _, c := range commands {
		counts := map[string]int{} // by reason
		for _, test := range log.Tests {
			if test.Tier == c.tier.String() {
				counts[test.Reason]++
			}
		}
		if len(counts) == 0 {
			continue
		}
		fmt.Fprintf(out, "\nTests left out, by reason: %s.\n", describe(counts))
		fmt.Fprintf(out, "Run them with: make %s\n", c.target)
		if c.tier == testkit.All {
			fmt.Fprintf(out, "For one package, run: %s=%s go test ./engine\n", testkit.TierEnv, c.tier)
			fmt.Fprintf(out, "The race run is left out too, and make %s includes it.\n", c.target)
		}
	}
}

// describe lists reasons with their counts, the most frequent first.
func describe(counts map[string]int) string {
	reasons := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	for i, reason := range reasons {
		reasons[i] = fmt.Sprintf("%s (%d)", reason, counts[reason])
	}
	return strings.Join(reasons, ", ")
}
