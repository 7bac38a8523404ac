//go:build unix

package engine

import "syscall"

// openFileLimit returns the process's limit on open files, or 0 if it is unknown.
// The Go runtime has already raised the soft limit as far as it can.
func openFileLimit() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0
	}
	return int(min(limit.Cur, 1<<24))
}
