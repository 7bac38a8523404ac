//go:build unix || windows

package socket

import (
	"net"
	"testing"
)

// readable first waits until the socket is readable, if wait is set.
func readable(t *testing.T, c *net.TCPConn, wait bool) (result bool) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	err = raw.Read(func(fd uintptr) bool {
		result = Readable(fd)
		return result || !wait
	})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestReadableSeesDataAndTheEndWithoutConsuming(t *testing.T) {
	client, server := connect(t)
	if readable(t, client, false) {
		t.Fatal("a new connection is readable")
	}
	if _, err := server.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	readable(t, client, true)
	if !readable(t, client, false) {
		t.Fatal("the data was consumed")
	}
	if _, err := client.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if readable(t, client, false) {
		t.Fatal("the connection is readable after its data was read")
	}
	if err := server.Close(); err != nil {
		t.Fatal(err)
	}
	if !readable(t, client, true) {
		t.Fatal("the end of the stream is not readable")
	}
}
