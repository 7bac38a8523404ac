package validator

import (
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

var getThreadTimes = windows.NewLazySystemDLL("kernel32.dll").NewProc("GetThreadTimes")

// threadTime returns the processor time that the calling thread has used, in steps of about 16 ms.
func threadTime() time.Duration {
	const unit = 100 * time.Nanosecond
	var created, exited, kernel, user int64
	//nolint:gosec // a FILETIME has the layout of an int64
	ok, _, _ := getThreadTimes.Call(uintptr(windows.CurrentThread()), uintptr(unsafe.Pointer(&created)), uintptr(unsafe.Pointer(&exited)),
		uintptr(unsafe.Pointer(&kernel)), uintptr(unsafe.Pointer(&user)))
	if ok == 0 {
		return wallTime()
	}
	return time.Duration(kernel+user) * unit
}
