package traffic

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"
)

// Suite is the scenarios of one command.
type Suite struct {
	scenarios []scenario
	// headline adds the limit to the stores, makes a missing event an error, and prints only Markdown.
	headline bool
	// alone shortens the time in which a healthy tenant publishes before the other tenants start.
	alone time.Duration
}

// The suites.
var (
	// Headline has the figures of the README. Three runs on two stores and the limit must take
	// about nine minutes, which leaves 45 s of load for each. It shortens only the scenarios
	// whose load is uniform: the others start with handshakes, whose share decides the p99.
	Headline = Suite{headline: true, alone: 500 * time.Millisecond, scenarios: []scenario{
		named("realistic").lasting(3 * time.Second),
		named("burst"),
		named("fleet"),
		named("stalled"),
		named("flaky").lasting(3 * time.Second),
		named("flood"),
	}}
	Receivers = Suite{scenarios: scenarios}
	Aged      = Suite{scenarios: []scenario{agedScenario}}
	Abuse     = Suite{scenarios: []scenario{abuseScenario}}
	Batch     = Suite{scenarios: batchScenarios}
	Kafka     = Suite{scenarios: []scenario{kafkaScenario}}
	Outbox    = Suite{scenarios: tableScenarios()}
)

func named(name string) scenario { return scenarios[slices.Index(namesOf(scenarios), name)] }

func (s scenario) lasting(d time.Duration) scenario {
	s.defaults.Duration = d
	return s
}

// Defaults returns the parameters of the suite's first scenario.
func (s Suite) Defaults() Params { return s.scenarios[0].defaults }

// WriteScenarios prints one line for each scenario.
func (s Suite) WriteScenarios(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, scenario := range s.scenarios {
		fmt.Fprintf(w, "  %s\t%s\n", scenario.name, scenario.about)
	}
	return w.Flush()
}

// selected returns the named scenarios, or all of them if there are no names.
func (s Suite) selected(names []string) []scenario {
	if len(names) == 0 {
		return s.scenarios
	}
	return slices.DeleteFunc(slices.Clone(s.scenarios), func(s scenario) bool { return !slices.Contains(names, s.name) })
}
