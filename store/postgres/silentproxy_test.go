package postgres_test

import (
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
)

// proxy forwards TCP connections to a database. A silent connection stays open on
// both sides and forwards nothing, not even its end.
type proxy struct {
	address  string
	target   atomic.Value // the host and port that new connections lead to
	accepted atomic.Int64
	silent   atomic.Int64 // connections up to this number are silent
	stall    sync.RWMutex // while it is locked, all traffic is delayed
}

func newProxy(t *testing.T, dsn string) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	p := &proxy{address: l.Addr().String()}
	p.leadTo(t, dsn)
	var work sync.WaitGroup
	work.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			defer func() { _ = client.Close() }()
			number := p.accepted.Add(1)
			server, err := net.Dial("tcp", p.target.Load().(string))
			if err != nil {
				continue
			}
			defer func() { _ = server.Close() }()
			work.Go(func() { p.forward(number, server, client) })
			work.Go(func() { p.forward(number, client, server) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		work.Wait()
	})
	return p
}

func (p *proxy) forward(number int64, to, from net.Conn) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		p.stall.RLock()
		silent := number <= p.silent.Load()
		p.stall.RUnlock()
		if silent {
			return
		}
		if err != nil {
			_ = to.Close()
			return
		}
		_, _ = to.Write(buf[:n]) // the other direction sees a failure
	}
}

// silence affects all connections, including future ones.
func (p *proxy) silence() { p.silent.Store(1 << 62) }

// admitNew leaves the existing connections silent.
func (p *proxy) admitNew() { p.silent.Store(p.accepted.Load()) }

// leadTo changes the server of new connections. Existing connections stay open.
func (p *proxy) leadTo(t *testing.T, dsn string) {
	t.Helper()
	target, err := url.Parse(dsn)
	check(t, err)
	p.target.Store(target.Host)
}
