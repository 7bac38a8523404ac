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
	eventType  = "bench.event"
	idField    = `"bench_id":`
)

// load describes a stream of events. Either count or duration ends it.
type load struct {
	tenant   func(i int) string
	count    int
	duration time.Duration
	rate     int  // events per second for the duration; 0 is as fast as the server accepts
	window   int  // if set, publishers wait while this many events have not arrived
	size     int  // bytes of data; 0 is eventBytes
	poisoned bool // receivers respond with 500
	hangs    bool // receivers never respond
	workload Workload

	begin time.Time       // when the first event is due; zero is now
	stop  <-chan struct{} // ends a stream with a rate early; may be nil
	key   string          // empty is the admin key

	table     *appDatabase // if set, publishers insert into its outbox table instead of using REST
	addressee string       // if set, the key of the only subscription that may get the events
}

func only(tenant string) func(int) string { return func(int) string { return tenant } }

func newStream(l load) *stream {
	if len(l.workload.Payloads) == 0 {
		const dataOverhead = len(`{` + idField + `12345,"pad":""}`)
		l.workload.Payloads = [][]byte{[]byte(`"` + strings.Repeat("x", cmp.Or(l.size, eventBytes)-dataOverhead) + `"`)}
	}
	s := &stream{load: l, start: cmp.Or(l.begin, time.Now())}
	if l.window > 0 {
		s.places = make(chan struct{}, l.window)
	}
	return s
}

// publish sends one event per request over connections of its own, spread over
// the nodes, or through the outbox. It returns when every event is accepted.
func (r *rig) publish(ctx context.Context, l load) *stream {
	s := newStream(l)
	next := r.unpaced(s)
	if l.rate > 0 {
		next = r.paced(ctx, s)
	}
	if l.window > 0 {
		next = windowed(ctx, s, next)
	}
	var wg sync.WaitGroup
	for i := range cmp.Or(len(r.outbox), publishers) {
		wg.Go(func() {
			var err error
			switch {
			case l.table != nil:
				err = l.table.insertAll(ctx, next)
			case len(r.outbox) > 0:
				err = enqueueAll(ctx, r.outbox[i], next)
			default:
				p := publisher{addr: r.nodes[i%len(r.nodes)].addr, key: cmp.Or(l.key, r.adminKey)}
				err = p.run(ctx, next)
			}
			if err != nil {
				r.fail(fmt.Errorf("publish: %w", err))
			}
		})
	}
	wg.Wait()
	return s
}

// sendAll sends events until there are none left. A repeat follows its event, as a caller's retry does.
func sendAll(ctx context.Context, next func() *event, send func(*event) error) error {
	for e := next(); e != nil && ctx.Err() == nil; e = next() {
		if err := send(e); err != nil {
			return err
		}
		e.accepted = time.Since(e.stream.start)
		if !e.stream.workload.repeats(e) {
			continue
		}
		if err := send(e); err != nil {
			return fmt.Errorf("repeat: %w", err)
		}
	}
	return nil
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

// windowed returns a source that takes a place in the stream's window for each event of next.
// It stops waiting for a place at the end of the stream's duration.
func windowed(ctx context.Context, s *stream, next func() *event) func() *event {
	ended := make(chan struct{})
	time.AfterFunc(s.duration-time.Since(s.start), func() { close(ended) })
	return func() *event {
		select {
		case s.places <- struct{}{}:
			return next()
		case <-ended:
			return nil
		case <-ctx.Done():
			return nil
		}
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
	return sendAll(ctx, next, func(e *event) error { return roundTrip(conn, in, p.encode(e)...) })
}

// bodyEnd closes an event's data and the event.
var bodyEnd = []byte("}}")

// encode returns the parts of a request. The payload is shared and never copied.
func (p *publisher) encode(e *event) [][]byte {
	p.start = fmt.Appendf(p.start[:0], `{"type":"`+eventType+`","tenant_id":"%s",`, e.tenant)
	if id := e.stream.workload.id(e); id != "" {
		p.start = fmt.Appendf(p.start, `"id":"%s",`, id)
	}
	if owner := e.stream.workload.owner(e); owner != "" {
		p.start = fmt.Appendf(p.start, `"owner":"%s",`, owner)
	}
	p.start = append(p.start, `"data":`...)
	p.start = appendDataStart(p.start, e)
	payload := e.payload()
	p.request = fmt.Appendf(p.request[:0], "POST /v1/events HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n"+
		"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", p.addr, p.key, len(p.start)+len(payload)+len(bodyEnd), p.start)
	return [][]byte{p.request, payload, bodyEnd}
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
