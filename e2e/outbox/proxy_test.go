package outbox_test

import (
	"io"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
)

// proxy stands between Surehook and a database. It counts traffic, and can change its target.
type proxy struct {
	url      string       // of the database, through the proxy
	accepted atomic.Int64 // connections
	requests atomic.Int64 // reads from clients
	sent     atomic.Int64 // bytes from clients
	received atomic.Int64 // bytes from the database

	mu     sync.Mutex
	target string
	open   map[net.Conn]bool // the clients' connections
}

func newProxy(t *testing.T, databaseURL string) *proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	p := &proxy{target: parseURL(t, databaseURL).Host, open: map[net.Conn]bool{}}
	p.url = changeURL(t, databaseURL, func(u *url.URL) { u.Host = listener.Addr().String() })
	t.Cleanup(func() {
		_ = listener.Close()
		p.redirect("")
	})
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.accepted.Add(1)
			go p.serve(client)
		}
	}()
	return p
}

// redirect breaks all connections, and sends new ones to an address. An empty address refuses them.
func (p *proxy) redirect(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = address
	for client := range p.open {
		_ = client.Close()
	}
}

// move sends new connections to an address, and leaves the open ones alone, as a changed DNS record does.
func (p *proxy) move(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = address
}

func (p *proxy) connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.open)
}

func (p *proxy) serve(client net.Conn) {
	p.mu.Lock()
	p.open[client] = true
	target := p.target
	p.mu.Unlock()
	defer func() {
		_ = client.Close()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.open, client)
	}()
	if target == "" {
		return
	}
	database, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(observedWriter{database, p.countRequest}, client)
		_ = database.Close()
	}()
	_, _ = io.Copy(observedWriter{client, func(n int) { p.received.Add(int64(n)) }}, database)
}

func (p *proxy) countRequest(size int) {
	p.sent.Add(int64(size))
	p.requests.Add(1)
}

// observedWriter reports the size of each write before it happens.
type observedWriter struct {
	to      io.Writer
	observe func(size int)
}

func (w observedWriter) Write(data []byte) (int, error) {
	w.observe(len(data))
	return w.to.Write(data)
}

func parseURL(t *testing.T, text string) *url.URL {
	t.Helper()
	u, err := url.Parse(text)
	check(t, err)
	return u
}

func changeURL(t *testing.T, text string, change func(*url.URL)) string {
	t.Helper()
	u := parseURL(t, text)
	change(u)
	return u.String()
}
