package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"testing"
	"time"

	"golang.org/x/net/nettest"
)

func connect(t *testing.T) (client, server *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	client, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	server, err = l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	return client, server
}

func TestConnImplementsNetConn(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		client, server := connect(t)
		stop := func() {
			_ = client.Close()
			_ = server.Close()
		}
		return Wrap(client), Wrap(server), stop, nil
	})
}

// Small socket buffers make the kernel accept only a part of many writes.
func TestPartialWritesKeepTheData(t *testing.T) {
	client, server := connect(t)
	if err := client.SetWriteBuffer(1); err != nil {
		t.Fatal(err)
	}
	const chunk = 100_000
	sent := make([]byte, 3*chunk)
	for i := range sent {
		sent[i] = byte(i % 251)
	}
	go func() {
		c := New(client)
		defer func() { _ = c.Close() }()
		for i := 0; i < len(sent); i += chunk {
			if n, err := c.Write(sent[i : i+chunk]); n != chunk {
				t.Errorf("wrote %d bytes of %d: %v", n, chunk, err)
			}
		}
	}()
	received, err := io.ReadAll(New(server))
	if err != nil {
		t.Fatal(err)
	}
	if string(received) != string(sent) {
		t.Errorf("received %d bytes that differ from the %d sent", len(received), len(sent))
	}
}

func TestOnlyTheLatestDeadlineCounts(t *testing.T) {
	past := time.Now().Add(-time.Hour)
	future := time.Now().Add(time.Hour)
	client, server := connect(t)
	c := New(client)
	go func() { _, _ = io.Copy(server, server) }() // echoes until the test ends
	for _, deadlines := range [][]time.Time{
		{past, future}, {past, {}}, {future, past}, {{}, past}, {past, past.Add(time.Minute)}, {past, {}, future}, {future, {}},
	} {
		for _, d := range deadlines {
			if err := c.SetDeadline(d); err != nil {
				t.Fatal(err)
			}
		}
		var want error
		if last := deadlines[len(deadlines)-1]; !last.IsZero() && last.Before(future) {
			want = os.ErrDeadlineExceeded
		}
		if _, err := c.Write([]byte{1}); !errors.Is(err, want) {
			t.Fatalf("write after %v: got %v, want %v", deadlines, err, want)
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, want) {
			t.Fatalf("read after %v: got %v, want %v", deadlines, err, want)
		}
	}
}

func TestErrorsMatchPackageNet(t *testing.T) {
	for name, fail := range map[string]func(local, peer *net.TCPConn) error{
		"deadline": func(local, _ *net.TCPConn) error { return local.SetDeadline(time.Now()) },
		"closed":   func(local, _ *net.TCPConn) error { return local.Close() },
		"reset":    func(_, peer *net.TCPConn) error { return errors.Join(peer.SetLinger(0), peer.Close()) },
		"ended":    func(local, peer *net.TCPConn) error { return errors.Join(peer.CloseWrite(), local.CloseWrite()) },
	} {
		t.Run(name, func(t *testing.T) {
			readAndWrite := func(wrap func(net.Conn) net.Conn) []error {
				local, peer := connect(t)
				if err := fail(local, peer); err != nil {
					t.Fatal(err)
				}
				c := wrap(local)
				_, readErr := c.Read(make([]byte, 1))
				_, writeErr := c.Write(make([]byte, 1))
				return []error{withoutAddresses(readErr), withoutAddresses(writeErr)}
			}
			want := readAndWrite(func(c net.Conn) net.Conn { return c })
			if got := readAndWrite(Wrap); !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func withoutAddresses(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return &net.OpError{Op: op.Op, Net: op.Net, Err: op.Err}
	}
	return err
}
