package outbox

import "time"

// defaultIdleInterval leaves room for the measurements within four queries a second.
const defaultIdleInterval = 280 * time.Millisecond

const (
	busyInterval = 20 * time.Millisecond
	// slowdown is the time without a row, divided by the interval.
	slowdown = 5
	// idleAfter is the time without a row after which the whole idle interval applies. A gradual
	// slowdown to a long interval would keep a serverless database awake for hours.
	idleAfter = time.Minute
	// pausePerPoll is the pause after a slow poll, divided by its duration. Behind an old
	// snapshot, even an empty poll reads all rows that were deleted since.
	pausePerPoll = 3
	maxPause     = 5 * time.Second
)

// nextPoll returns when to poll after a poll that read all waiting rows. active is when a row was last settled.
func nextPoll(started, ended, active time.Time, idleInterval time.Duration) time.Time {
	interval := idleInterval
	if quiet := started.Sub(active); quiet < idleAfter {
		interval = min(max(quiet/slowdown, busyInterval), idleInterval)
	}
	duration := ended.Sub(started)
	return ended.Add(max(interval-duration, min(pausePerPoll*duration, maxPause)))
}
