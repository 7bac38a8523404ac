package testkit

import (
	"testing"
	"time"
)

// Eventually polls condition and reports whether it held before the timeout.
func Eventually(timeout time.Duration, condition func() bool) bool {
	for deadline := time.Now().Add(timeout); !condition(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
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
