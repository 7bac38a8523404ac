//go:build !linux

package traffic

// flushDisk does nothing here: only Linux can flush one file system.
func flushDisk(string) error { return nil }
