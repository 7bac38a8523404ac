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

// summarize prints the number of tests by outcome, and then the left-out tests by reason.
func summarize(out io.Writer, log *testlog.Log) {
	outcomes := map[string]int{}
	reasons := map[string]map[string]int{} // by tier
	for _, test := range log.Tests {
		outcomes[test.Outcome]++
		if test.Tier == "" {
			continue
		}
		if reasons[test.Tier] == nil {
			reasons[test.Tier] = map[string]int{}
		}
		reasons[test.Tier][test.Reason]++
	}
	failed := len(log.Tests) - outcomes[testlog.Pass] - outcomes[testlog.Skip]
	fmt.Fprintf(out, "\n%d passed, %d failed, %d skipped\n", outcomes[testlog.Pass], failed, outcomes[testlog.Skip])

	for _, c := range commands {
		counts := reasons[c.tier.String()]
		if counts == nil {
			continue
		}
		fmt.Fprintf(out, "\nTests left out, by reason: %s.\n", describe(counts))
		fmt.Fprintf(out, "Run them with: make %s\n", c.target)
		if c.tier == testkit.All {
			fmt.Fprintf(out, "It also runs the race detector. For one package: %s=%s go test ./engine\n", testkit.TierEnv, c.tier)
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
