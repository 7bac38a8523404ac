//go:build unix

package outbox

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// otherFileOwner returns a file's owner, and whether that is another user than this process's.
func otherFileOwner(info fs.FileInfo) (int, bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), int(stat.Uid) != os.Geteuid()
}

func checkWritable(dir string) error { return unix.Access(dir, unix.W_OK) }
