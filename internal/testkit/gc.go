package testkit

import (
	"os"
	"runtime/debug"
	"testing"
)

// testGCPercent saves a seventh of a typical test's CPU time. Its live heap is small, so
// the default would collect constantly. Unlike GOGC, it does not reach child processes.
const testGCPercent = 400

func init() {
	if testing.Testing() && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(testGCPercent)
	}
}
