package testkit

import (
	"testing"
	"time"
)

// A condition is often a query, so a long wait polls less often: at a tenth of the time
// that has passed, within these bounds.
const (
	minPollInterval = 5 * time.Millisecond
	maxPollInterval = 50 * time.Millisecond
)

// Eventually polls condition and reports whether it held before the timeout.
func Eventually(timeout time.Duration, condition func() bool) bool {
	for start := time.Now(); !condition(); {
		elapsed := time.Since(start)
		if elapsed > timeout {
			return false
		}
		<-time.After(min(max(elapsed/10, minPollInterval), maxPollInterval))
	}
	return true
}

// WaitFor is like Eventually, but fails the test on a timeout.
func WaitFor(t testing.TB, timeout time.Duration, what string, condition func() bool) {
	t.Helper()
	if !Eventually(timeout, condition) {
		t.Fatalf("timed out after %v: %s", timeout, what)
	}
}

// AvoidMidnight waits for the next UTC day if the current one is about to end. It is for
// a test of daily counts.
func AvoidMidnight() {
	const day, longestTest = 24 * time.Hour, 2 * time.Minute
	if left := time.Until(time.Now().Truncate(day).Add(day)); left < longestTest {
		time.Sleep(left) //nolint:forbidigo // only the clock can end this wait
	}
}
