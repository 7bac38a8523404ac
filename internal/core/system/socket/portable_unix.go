//go:build unix && (!(linux && (amd64 || arm64)) || race)

package socket

import (
	"errors"
	"syscall"
)

// Readable reports whether a read from a socket would return data, the end of the
// stream or an error. It consumes no data and does not wait.
func Readable(fd uintptr) bool {
	var b [1]byte
	_, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	return !errors.Is(err, syscall.EAGAIN)
}
