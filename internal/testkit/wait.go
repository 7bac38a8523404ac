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
