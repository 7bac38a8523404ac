package socket

import (
	"errors"
	"syscall"

	"golang.org/x/sys/windows"
)

// unixErrors maps the errors of Windows to constants that package syscall defines there
// but never returns. Overlapped operations may report ERROR_ codes instead of WSA codes.
var unixErrors = map[syscall.Errno]error{
	windows.WSAECONNREFUSED:          syscall.ECONNREFUSED,
	windows.ERROR_CONNECTION_REFUSED: syscall.ECONNREFUSED,

	windows.WSAECONNRESET:         syscall.ECONNRESET,
	windows.ERROR_NETNAME_DELETED: syscall.ECONNRESET,
	// Windows reports an abort after a write to a connection that the peer has closed.
	windows.WSAECONNABORTED:          syscall.ECONNRESET,
	windows.ERROR_CONNECTION_ABORTED: syscall.ECONNRESET,

	windows.WSAEHOSTUNREACH:           syscall.EHOSTUNREACH,
	windows.ERROR_HOST_UNREACHABLE:    syscall.EHOSTUNREACH,
	windows.WSAENETUNREACH:            syscall.ENETUNREACH,
	windows.ERROR_NETWORK_UNREACHABLE: syscall.ENETUNREACH,

	windows.WSAEADDRNOTAVAIL: syscall.EADDRNOTAVAIL,
	windows.WSAEMFILE:        syscall.EMFILE,
}

// Is is like errors.Is, but also matches a Winsock error with its Unix equivalent.
func Is(err, target error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errors.Is(err, target) || errors.Is(unixErrors[errno], target)
}
