//go:build !windows

package seal

import (
	"errors"
	"io/fs"
	"os"
)

// sharedBits returns the permissions of the group and of other users.
func sharedBits(mode fs.FileMode) fs.FileMode { return mode & 0o077 }

// syncDir makes the name of a new file survive a crash.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
