package dispatch

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// lastUnderRace returns a test's cases, or only the last one under the race detector,
// where a request costs ten times as much.
func lastUnderRace[T any](t *testing.T, cases ...T) []T {
	return testkit.RaceSize(t, cases[len(cases)-1:], cases)
}
