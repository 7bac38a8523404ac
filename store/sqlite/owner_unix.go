//go:build unix

package sqlite

import (
	"os"
	"path/filepath"
	"syscall"
)

// inheritFileOwner gives a file that root created to the owner of its directory, so that
// the server can open it after a restore with sudo. It is best effort, because some
// file systems have fixed owners.
func inheritFileOwner(path string) {
	var dir syscall.Stat_t
	if os.Geteuid() == 0 && syscall.Stat(filepath.Dir(path), &dir) == nil && dir.Uid != 0 {
		_ = os.Lchown(path, int(dir.Uid), int(dir.Gid))
	}
}
