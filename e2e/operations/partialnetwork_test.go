package operations

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// silencer is a TCP proxy that can stop one connection without closing it, as a vanished host does.
type silencer struct {
	dsn   string
	armed atomic.Pointer[silence]
}

type silence struct {
	marker   []byte
	fraction float64 // of the bytes from the marker on that still pass
	done     chan struct{}
}

func startSilencer(t *testing.T, dsn string) *silencer {
	t.Helper()
	u, err := url.Parse(dsn)
	check(t, err)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	target := u.Host
	u.Host = listener.Addr().String()
	s := &silencer{dsn: u.String()}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go s.forward(t, client, target)
		}
	}()
	return s
}

// arm silences the next connection that sends a text to the server.
func (s *silencer) arm(marker string, fraction float64) <-chan struct{} {
	next := &silence{marker: []byte(marker), fraction: fraction, done: make(chan struct{})}
	s.armed.Store(next)
	return next.done
}

func (s *silencer) forward(t *testing.T, client net.Conn, target string) {
	defer func() { _ = client.Close() }()
	server, err := new(net.Dialer).DialContext(t.Context(), "tcp", target)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }()
	var silent atomic.Bool
	go func() {
		_, _ = io.Copy(unlessSilent{client, &silent}, server)
		if !silent.Load() {
			_ = client.Close()
		}
	}()
	buffer := make([]byte, 64<<10)
	for {
		n, err := client.Read(buffer)
		chunk := buffer[:n]
		if armed := s.take(chunk); armed != nil {
			silent.Store(true)
			start := bytes.Index(chunk, armed.marker)
			_, _ = server.Write(chunk[:start+int(armed.fraction*float64(n-start))])
			close(armed.done)
			<-t.Context().Done()
			return
		}
		if _, writeErr := server.Write(chunk); err != nil || writeErr != nil {
			return
		}
	}
}

// take returns the armed silence, once, if a chunk has its marker.
func (s *silencer) take(chunk []byte) *silence {
	armed := s.armed.Load()
	if armed == nil || !bytes.Contains(chunk, armed.marker) {
		return nil
	}
	return s.armed.Swap(nil)
}

type unlessSilent struct {
	to     io.Writer
	silent *atomic.Bool
}

func (w unlessSilent) Write(p []byte) (int, error) {
	if w.silent.Load() {
		return len(p), nil
	}
	return w.to.Write(p)
}

const (
	zone           = "partial.test"
	twoAddressHost = "two." + zone
)

var extraAddress = netip.MustParseAddr("127.0.0.2")

// nameServers are two servers on loopback, for nodes that have their own resolv.conf.
type nameServers struct {
	wrapper     []string // see nodetest.Node
	firstSilent atomic.Bool
}

// startNameServers returns nil without the rights to use port 53 and to mount.
func startNameServers(t *testing.T) *nameServers {
	t.Helper()
	s := &nameServers{}
	var conf strings.Builder
	for _, silent := range []*atomic.Bool{&s.firstSilent, {}} {
		address := fmt.Sprintf("127.53.%d.%d", rand.IntN(256), 1+rand.IntN(254))
		socket, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", address+":53")
		if err != nil {
			return nil
		}
		t.Cleanup(func() { _ = socket.Close() })
		go serveNames(socket, silent)
		fmt.Fprintln(&conf, "nameserver", address)
	}
	path := filepath.Join(t.TempDir(), "resolv.conf")
	check(t, os.WriteFile(path, []byte(conf.String()), 0o600))
	// The mount exists only in the process's own namespace.
	s.wrapper = []string{"unshare", "--mount", "/bin/sh", "-ec", `PATH=/usr/bin:/bin; mount --bind "$0" /etc/resolv.conf; exec "$@"`, path}
	if exec.CommandContext(t.Context(), s.wrapper[0], append(s.wrapper[1:], "true")...).Run() != nil {
		return nil
	}
	return s
}

func serveNames(socket net.PacketConn, silent *atomic.Bool) {
	buffer := make([]byte, 1500)
	for {
		n, from, err := socket.ReadFrom(buffer)
		if err != nil {
			return
		}
		var message dnsmessage.Message
		if silent.Load() || message.Unpack(buffer[:n]) != nil {
			continue
		}
		answer(&message)
		if packed, err := message.Pack(); err == nil {
			_, _ = socket.WriteTo(packed, from)
		}
	}
}

// answer turns a query into its response. Every host of the zone is the receiver.
func answer(message *dnsmessage.Message) {
	question := message.Questions[0]
	name := strings.TrimSuffix(question.Name.String(), ".")
	message.Response = true
	message.RecursionAvailable = true
	message.Additionals = nil
	if !strings.HasSuffix(name, "."+zone) {
		message.RCode = dnsmessage.RCodeNameError
		return
	}
	if question.Type != dnsmessage.TypeA {
		return
	}
	addresses := [][4]byte{{127, 0, 0, 1}}
	if name == twoAddressHost {
		addresses = [][4]byte{extraAddress.As4(), {127, 0, 0, 1}}
	}
	for _, address := range addresses {
		message.Answers = append(message.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET}, Body: &dnsmessage.AResource{A: address}})
	}
}
