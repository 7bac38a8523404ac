package dispatch

import "github.com/surehook/surehook/internal/testkit"

// lastUnderRace returns a test's cases, or only the last one under the race detector,
// where a request costs ten times as much.
func lastUnderRace[T any](cases ...T) []T {
	return testkit.RaceSize(cases[len(cases)-1:], cases)
}
