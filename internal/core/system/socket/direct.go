//go:build linux && (amd64 || arm64) && !race

package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

// maxCallBytes bounds one system call, because the runtime cannot preempt it.
const maxCallBytes = 64 << 10

// Conn is a TCP connection for requests and responses.
type Conn struct {
	net.Conn // hides the methods of tcp that would use an outdated deadline

	tcp            *net.TCPConn
	raw            syscall.RawConn
	reader, writer transfer
}

// transfer is one direction of a connection. It holds the call in progress, so that
// a call allocates no closure.
type transfer struct {
	op       string
	poll     func(try func(fd uintptr) bool) error // calls try whenever the socket is ready
	try      func(fd uintptr) (finished bool)
	deadline deadline

	mu     sync.Mutex
	buffer []byte
	done   int
	errno  syscall.Errno
}

// New wraps a connection without deadlines. Set them only through the result.
func New(tcp *net.TCPConn) *Conn {
	raw, _ := tcp.SyscallConn() // fails only for a zero TCPConn
	c := &Conn{Conn: tcp, tcp: tcp, raw: raw}
	c.reader = transfer{op: "read", poll: raw.Read, try: c.reader.receive, deadline: deadline{arm: tcp.SetReadDeadline}}
	c.writer = transfer{op: "write", poll: raw.Write, try: c.writer.send, deadline: deadline{arm: tcp.SetWriteDeadline}}
	return c
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return c.tcp.Read(p)
	}
	n, err := c.run(&c.reader, p)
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
	return c.run(&c.writer, p)
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.reader.deadline.set(t) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.writer.deadline.set(t) }

// CloseWrite shuts down the writing side.
func (c *Conn) CloseWrite() error { return c.tcp.CloseWrite() }

// SyscallConn implements syscall.Conn. Use only the result's Control method: the
// others may time out early.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

func (c *Conn) run(t *transfer, p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffer = p
	t.done = 0
	t.errno = 0
	err := t.poll(t.try)
	for errors.Is(err, os.ErrDeadlineExceeded) && t.deadline.extend() {
		err = t.poll(t.try)
	}
	t.buffer = nil
	if err != nil {
		return t.done, c.opError(t.op, errors.Unwrap(err)) // RawConn's error names another operation
	}
	if t.errno != 0 {
		return t.done, c.opError(t.op, os.NewSyscallError(t.op, t.errno))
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

// Readable reports whether a read from a socket would return data, the end of the
// stream or an error. It consumes no data and does not wait.
func Readable(fd uintptr) bool {
	var b [1]byte
	_, errno := call(syscall.SYS_RECVFROM, fd, b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	return errno != syscall.EAGAIN
}

// call makes a recvfrom or sendto system call without an address.
func call(trap, fd uintptr, p []byte, flags uintptr) (int, syscall.Errno) {
	p = p[:min(len(p), maxCallBytes)]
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
