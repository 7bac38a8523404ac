//go:build !unix

package engine

// openFileLimit returns 0: sockets have no per-process limit on this platform.
func openFileLimit() int { return 0 }
