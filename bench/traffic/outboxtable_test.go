package traffic

import (
	"io"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// A run fails if a row stays in the table or its event does not arrive.
func TestOutboxTableScenariosFinish(t *testing.T) {
	testkit.Slow(t)
	for name, size := range map[string]Params{
		"drain-sqlite":   {Count: 100},
		"arrival-sqlite": {Count: 1, Duration: 300 * time.Millisecond},
	} {
		o := Options{Suite: Outbox, Scenarios: []string{name}, Stores: storeSQLite, Runs: 1, Binary: testkit.Binary(t), Override: size}
		report, err := Run(t.Context(), o, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(report.Results); got != 1 {
			t.Errorf("%s has %d results, want 1", name, got)
		}
	}
}
