// Package socket makes reads and writes on TCP connections cheaper.
//
// Go's sockets never block, but the runtime treats each read and write as a call
// that might. It gives the processor to another thread after 20 µs, which a busy
// server's writes often exceed, and polls at that rate for as long as it finds such
// calls. On Linux, this package makes the calls without notifying the scheduler.
// It also updates deadline timers only when needed. Timeouts and errors are the
// same as with package net.
package socket

import "net"

// Wrap returns a Conn if c is a TCP connection, and otherwise c.
func Wrap(c net.Conn) net.Conn {
	if tcp, ok := c.(*net.TCPConn); ok {
		return New(tcp)
	}
	return c
}
