package dispatch

import "testing"

// The race run uses -short, and a request costs ten times as much there. It needs every
// code path but not every case, which the plain run of make test covers.

// ifShort returns a workload's size with -short, or else its normal size.
func ifShort[T any](short, normal T) T {
	if testing.Short() {
		return short
	}
	return normal
}

// lastIfShort returns a test's cases, or only the last one with -short.
func lastIfShort[T any](cases ...T) []T {
	return ifShort(cases[len(cases)-1:], cases)
}
