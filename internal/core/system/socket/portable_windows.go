package socket

import (
	"unsafe"

	"golang.org/x/sys/windows"
)

var wsaPoll = windows.NewLazySystemDLL("ws2_32.dll").NewProc("WSAPoll")

// Readable reports whether a read from a socket would return data, the end of the
// stream or an error. It consumes no data and does not wait.
func Readable(fd uintptr) bool {
	const pollRDNORM = 0x100 // WSAPoll always reports a hang-up or an error as well
	poll := struct {
		fd              uintptr
		events, revents int16
	}{fd: fd, events: pollRDNORM}
	ready, _, _ := wsaPoll.Call(uintptr(unsafe.Pointer(&poll)), 1, 0)
	return int32(ready) != 0
}
