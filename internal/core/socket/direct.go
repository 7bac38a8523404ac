//go:build linux && (amd64 || arm64) && !race

package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// maxDirectBytes bounds one direct call, because the runtime cannot preempt it.
const maxDirectBytes = 32 << 10

// Conn is a TCP connection whose short reads and writes bypass the scheduler.
type Conn struct {
	*net.TCPConn
	raw            syscall.RawConn
	reader, writer transfer
}

// transfer is the call in progress in one direction. It is kept in the Conn, so
// that a call allocates no closure.
type transfer struct {
	mu     sync.Mutex
	try    func(fd uintptr) (finished bool)
	buffer []byte
	done   int
	errno  syscall.Errno
}

// New wraps a connection.
func New(tcp *net.TCPConn) *Conn {
	c := &Conn{TCPConn: tcp}
	c.raw, _ = tcp.SyscallConn() // fails only for a zero TCPConn
	c.reader.try = c.reader.receive
	c.writer.try = c.writer.send
	return c
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 || len(p) > maxDirectBytes {
		return c.TCPConn.Read(p)
	}
	n, err := c.run(&c.reader, "read", c.raw.Read, p)
	if err != nil {
		return 0, err
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	if len(p) == 0 || len(p) > maxDirectBytes {
		return c.TCPConn.Write(p)
	}
	return c.run(&c.writer, "write", c.raw.Write, p)
}

// run has poll call t.try whenever the socket is ready, until it has finished.
func (c *Conn) run(t *transfer, op string, poll func(func(uintptr) bool) error, p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffer = p
	t.done = 0
	t.errno = 0
	err := poll(t.try)
	t.buffer = nil
	if err != nil {
		return t.done, c.opError(op, errors.Unwrap(err)) // RawConn's error names another operation
	}
	if t.errno != 0 {
		return t.done, c.opError(op, os.NewSyscallError(op, t.errno))
	}
	return t.done, nil
}

// opError returns the error that package net would.
func (c *Conn) opError(op string, cause error) error {
	return &net.OpError{Op: op, Net: c.LocalAddr().Network(), Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: cause}
}

func (t *transfer) receive(fd uintptr) (finished bool) {
	t.done, t.errno = call(syscall.SYS_RECVFROM, fd, t.buffer, syscall.MSG_DONTWAIT)
	return t.errno != syscall.EAGAIN
}

func (t *transfer) send(fd uintptr) (finished bool) {
	for t.done < len(t.buffer) {
		var n int
		n, t.errno = call(syscall.SYS_SENDTO, fd, t.buffer[t.done:], syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL)
		if t.errno != 0 {
			return t.errno != syscall.EAGAIN
		}
		t.done += n
	}
	return true
}

// call makes a recvfrom or sendto system call without an address.
func call(trap, fd uintptr, p []byte, flags uintptr) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), flags, 0, 0) //nolint:gosec // the form that package unsafe allows for system calls
		if errno == 0 {
			return int(n), 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}
