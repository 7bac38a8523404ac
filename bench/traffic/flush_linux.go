package traffic

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// flushDisk writes the cached changes of dir's file system to disk.
func flushDisk(dir string) error {
	file, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.NewSyscallError("syncfs", unix.Syncfs(int(file.Fd()))), file.Close())
}
