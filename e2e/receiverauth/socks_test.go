package receiverauth

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// serveSOCKS handles one connection. It requires user:pass and the address 127.0.0.1.
func serveSOCKS(client net.Conn, tunnels *atomic.Int32) {
	defer func() { _ = client.Close() }()
	read := func(n int) []byte {
		b := make([]byte, n)
		_, _ = io.ReadFull(client, b)
		return b
	}
	read(int(read(2)[1]))
	_, _ = client.Write([]byte{5, 2})
	if string(read(11)) != "\x01\x04user\x04pass" {
		_, _ = client.Write([]byte{1, 1})
		return
	}
	_, _ = client.Write([]byte{1, 0})
	if !bytes.Equal(read(8), []byte{5, 1, 0, 1, 127, 0, 0, 1}) {
		return
	}
	target, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", binary.BigEndian.Uint16(read(2))))
	if err != nil {
		return
	}
	defer func() { _ = target.Close() }()
	tunnels.Add(1)
	_, _ = client.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	go func() { _, _ = io.Copy(client, target) }()
	_, _ = io.Copy(target, client)
}

func TestSOCKSProxyConnectsToTheApprovedAddress(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	var tunnels atomic.Int32
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go serveSOCKS(client, &tunnels)
		}
	}()
	through := func(password string) harness {
		return start(t, engine.Options{EgressProxy: &url.URL{Scheme: "socks5", Host: listener.Addr().String(), User: url.UserPassword("user", password)}})
	}
	receiver := strings.Replace(receivertest.New(t, nil).URL, "127.0.0.1", "receiver.example.com", 1)
	h := through("pass")
	id := h.create(receiver, oauth(receivertest.New(t, issueToken).URL))
	for range 3 {
		h.test(id, surehook.OK)
	}
	equal(t, "tunnels to the token server and the receiver", tunnels.Load(), 2)

	h = through("nope")
	equal(t, "message", h.test(h.create(receiver, surehook.Credentials{}), surehook.Connect).Attempt.Error,
		"the SOCKS5 proxy did not connect: username/password authentication failed")
}
