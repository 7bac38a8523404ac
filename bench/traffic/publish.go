package traffic

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	publishers = 64
	eventBytes = 1024
	idField    = `"bench_id":`
)

// load describes a stream of events. Either count or duration ends it.
type load struct {
	tenant   func(i int) string
	count    int
	duration time.Duration
	rate     int  // events per second for the duration; 0 is as fast as the server accepts
	size     int  // bytes of data; 0 is eventBytes
	poisoned bool // receivers respond with 500
	hangs    bool // receivers never respond

	begin time.Time       // when the first event is due; zero is now
	stop  <-chan struct{} // ends a stream with a rate early; may be nil
	key   string          // empty is the admin key
}

func only(tenant string) func(int) string { return func(int) string { return tenant } }

// publish sends one event per request over connections of its own, spread over
// the nodes. It returns when the server has accepted every event.
func (r *rig) publish(ctx context.Context, l load) *stream {
	const dataOverhead = len(`{` + idField + `12345,"pad":""}`)
	ending := []byte(strings.Repeat("x", cmp.Or(l.size, eventBytes)-dataOverhead) + `"}}`)
	s := &stream{load: l, start: cmp.Or(l.begin, time.Now())}
	next := r.unpaced(s)
	if l.rate > 0 {
		next = r.paced(ctx, s)
	}
	var wg sync.WaitGroup
	for i := range publishers {
		wg.Go(func() {
			p := publisher{addr: r.nodes[i%len(r.nodes)].addr, key: cmp.Or(l.key, r.adminKey), ending: ending}
			if err := p.run(ctx, next); err != nil {
				r.fail(fmt.Errorf("publish: %w", err))
			}
		})
	}
	wg.Wait()
	return s
}

// unpaced returns a source that yields an event whenever a publisher is free.
func (r *rig) unpaced(s *stream) func() *event {
	var taken atomic.Int64
	return func() *event {
		i := int(taken.Add(1)) - 1
		if i >= s.count && time.Since(s.start) >= s.duration {
			return nil
		}
		return r.ledger.add(s, s.tenant(i))
	}
}

// paced returns a source that yields events at a fixed rate regardless of the
// server's speed. Time spent waiting for a free publisher counts as latency.
func (r *rig) paced(ctx context.Context, s *stream) func() *event {
	count := max(1, int(float64(s.rate)*s.duration.Seconds()))
	due := make(chan *event, count)
	go func() {
		defer close(due)
		for i := range count {
			if !sleep(ctx, time.Duration(i)*time.Second/time.Duration(s.rate)-time.Since(s.start)) {
				return
			}
			select {
			case <-s.stop:
				return
			default:
				due <- r.ledger.add(s, s.tenant(i))
			}
		}
	}()
	return func() *event { return <-due }
}

// publisher writes requests directly to one connection, because http.Client
// would take CPU time from the server that is being measured.
type publisher struct {
	addr, key      string
	ending         []byte // of every body: the padding, which is shared and never copied
	start, request []byte
}

func (p *publisher) run(ctx context.Context, next func() *event) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", p.addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // every response has been read
	in := bufio.NewReader(conn)
	// The server closes a new connection that stays silent, so send a request now.
	if err := roundTrip(conn, in, fmt.Appendf(nil, "GET /healthz HTTP/1.1\r\nHost: %s\r\n\r\n", p.addr)); err != nil {
		return err
	}
	for e := next(); e != nil && ctx.Err() == nil; e = next() {
		p.start = fmt.Appendf(p.start[:0], `{"type":"bench.event","tenant_id":"%s","data":{`+idField+`%d,"pad":"`, e.tenant, e.id)
		p.request = fmt.Appendf(p.request[:0], "POST /v1/events HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n"+
			"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", p.addr, p.key, len(p.start)+len(p.ending), p.start)
		if err := roundTrip(conn, in, p.request, p.ending); err != nil {
			return err
		}
		e.accepted = time.Since(e.stream.start)
	}
	return nil
}

func roundTrip(conn net.Conn, in *bufio.Reader, request ...[]byte) error {
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	parts := net.Buffers(request)
	if _, err := parts.WriteTo(conn); err != nil {
		return err
	}
	res, err := http.ReadResponse(in, nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode >= http.StatusMultipleChoices {
		detail, _ := io.ReadAll(res.Body) // only adds detail to the error
		return fmt.Errorf("%s: %s", res.Status, detail)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}
