//go:build !windows

package seal

import "io/fs"

// sharedBits returns the permissions of the group and of other users.
func sharedBits(mode fs.FileMode) fs.FileMode { return mode & 0o077 }
