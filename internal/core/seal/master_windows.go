package seal

import "io/fs"

// Access lists govern files there; the mode says nothing.
func sharedBits(fs.FileMode) fs.FileMode { return 0 }

// A directory can't be synced there; the file system's journal keeps its names.
func syncDir(string) error { return nil }
