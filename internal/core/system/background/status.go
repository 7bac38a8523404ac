package background

import "github.com/surehook/surehook/internal/core/system/clock"

// Status is the state of an engine's background work, for problems and metrics.
type Status struct {
	Runner *Runner
	Clock  *clock.Guard
	// Expired returns the number of deliveries that this process has ended because of their age.
	Expired func() int64
	// Differences describes the settings in which another node differs from this one, or returns "".
	Differences func() string
	// UnknownPeriods names the retention settings that must be set before anything is deleted by them, or returns "".
	UnknownPeriods func() string
	// Stalls describes the endpoints whose due deliveries no node is sending, or returns "".
	Stalls func() string
}
