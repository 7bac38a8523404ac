//go:build !windows

package source

import "os"

// openShared opens a file for reading. Other programs can still rename or delete it.
func openShared(path string) (*os.File, error) { return os.Open(path) }
