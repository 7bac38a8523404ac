package outbox

import "time"

const (
	busyInterval = 20 * time.Millisecond
	// idleInterval leaves room for the count of refused rows within four queries a second.
	idleInterval = 280 * time.Millisecond
	// slowdown is the time without a row, divided by the interval.
	slowdown = 5
	// pausePerPoll is the pause after a slow poll, divided by its duration. Behind an old
	// snapshot, even an empty poll reads all rows that were deleted since.
	pausePerPoll = 3
	maxPause     = 5 * time.Second
)

// nextPoll returns when to poll after a poll that read all waiting rows. active is when a row was last settled.
func nextPoll(started, ended, active time.Time) time.Time {
	interval := min(max(started.Sub(active)/slowdown, busyInterval), idleInterval)
	duration := ended.Sub(started)
	return ended.Add(max(interval-duration, min(pausePerPoll*duration, maxPause)))
}
