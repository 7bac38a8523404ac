package testkit

import "os"

// Full reports whether tests use their full workloads and seed ranges, as in make proof.
func Full() bool {
	return os.Getenv("SUREHOOK_PROOF") == "full"
}

// Size chooses a test's workload: small in make test, and full in make proof. The
// small size must still fail on the fault that the test guards against.
func Size[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}
