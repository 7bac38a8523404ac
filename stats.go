package surehook

import "time"

// StatsFilter selects attempts. Zero fields select all.
type StatsFilter struct {
	Endpoint int64
	For      Viewer // at endpoints that it sees
	// Late is how much later than it began an attempt must have been recorded for it to
	// be left out, where that saves work; 0: an hour.
	Late time.Duration
}

// Standing counts endpoints by their EndpointState, those of sentinels aside, and all
// deliveries.
type Standing struct {
	Healthy, Failing, Paused, Disabled int64

	Pending     int64
	DeadLetters int64
}

// Fate is what became of an event: its deliveries by status.
type Fate struct {
	Pending, Succeeded, Dead, Canceled int
}

// Waiting is what waits for one endpoint, and no lane holds.
type Waiting struct {
	Deliveries int
	Next       time.Time // when the first one is due; zero: none is
}

// StatsBucket sums the attempts of one step of time. A delivery that ended without one,
// since its endpoint was disabled for example, isn't among them.
type StatsBucket struct {
	Start         time.Time
	Attempts      int64
	Succeeded     int64
	Failed        int64
	Dead          int64
	P50, P95, P99 time.Duration // of the durations of those that made a request
}
