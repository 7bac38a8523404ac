package seal

import "io/fs"

// Access lists govern files there; the mode says nothing.
func sharedBits(fs.FileMode) fs.FileMode { return 0 }
