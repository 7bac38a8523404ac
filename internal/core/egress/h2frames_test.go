package egress

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/surehook/surehook"
)

// h2Exchange is a complete request at a scripted HTTP/2 receiver.
type h2Exchange struct {
	*http2.Framer
	peer *peer
	id   uint32
}

func (x h2Exchange) headers(end bool, status string, fields ...string) {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	fields = append([]string{":status", status}, fields...)
	for i := 0; i < len(fields); i += 2 {
		_ = encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1], Sensitive: true})
	}
	_ = x.WriteHeaders(http2.HeadersFrameParam{StreamID: x.id, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: end})
}

// scriptedH2 calls script for each HTTP/2 request that has a body. HTTP/1.1
// requests get 204, but the client starts as if the origin had refused one.
func scriptedH2(t *testing.T, script func(h2Exchange)) (*receiver, *Client) {
	ca := newAuthority(t)
	conf := ca.serverConfig(t, "hooks.example.com")
	conf.NextProtos = []string{"h2", "http/1.1"}
	rc, c := secured(t, conf, Config{RootCAs: ca.pool, DNSCache: time.Hour}, func(p *peer) {
		if tc := p.Conn.(*tls.Conn); tc.Handshake() != nil || tc.ConnectionState().NegotiatedProtocol != "h2" {
			answering(noContent)(p)
			return
		}
		_, _ = p.br.Discard(len(http2.ClientPreface))
		fr := http2.NewFramer(p, p.br)
		_ = fr.WriteSettings()
		for f, err := fr.ReadFrame(); err == nil; f, err = fr.ReadFrame() {
			if data, ok := f.(*http2.DataFrame); ok && data.StreamEnded() {
				script(h2Exchange{fr, p, data.StreamID})
			}
		}
	})
	c.http2.add(target(t, c, hooks).key, time.Now())
	return rc, c
}

func TestH2SilentConnectionCostsOneAttempt(t *testing.T) {
	_, c := scriptedH2(t, func(x h2Exchange) {
		x.headers(true, "204")
		x.peer.hold()
	})
	want(t, post(t, c, hooks, "{}"), "", "")
	want(t, c.Do(t.Context(), &Request{Target: target(t, c, hooks), Timeout: 30 * time.Millisecond}), surehook.Timeout, "")
	want(t, post(t, c, hooks, "{}"), "", "")
}

func TestTimeoutDropsOlderIdleConnections(t *testing.T) {
	const idle = 3
	var arrived, wg sync.WaitGroup
	arrived.Add(idle)
	rc, c := newReceiver(t, nil, func(p *peer) {
		if p.request(); p.nr <= idle {
			arrived.Done()
			arrived.Wait()
		}
		p.say(noContent)
		p.hold()
	}), local(t)
	for range idle {
		wg.Go(func() { post(t, c, rc.url(), "{}") })
	}
	wg.Wait()
	want(t, c.Do(t.Context(), &Request{Target: target(t, c, rc.url()), Timeout: 100 * time.Millisecond}), surehook.Timeout, "")
	want(t, post(t, c, rc.url(), "{}"), "", "")
}

func TestH2TimeoutLetsOtherStreamsFinish(t *testing.T) {
	arrived, release := make(chan struct{}, 2), make(chan struct{})
	c := origin(t, true, Config{}, func(_ http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 {
			arrived <- struct{}{}
			<-release
		}
	})
	want(t, post(t, c, hooks, "{}"), "", "")
	patient := make(chan Result)
	go func() { patient <- post(t, c, hooks, "") }()
	<-arrived
	res := c.Do(t.Context(), &Request{Target: target(t, c, hooks), Timeout: 30 * time.Millisecond})
	close(release)
	want(t, <-patient, "", "")
	want(t, res, surehook.Timeout, "")
}

func TestH2RepeatsOnlyUnprocessedRequests(t *testing.T) {
	refuse := func(x h2Exchange) { _ = x.WriteRSTStream(x.id, http2.ErrCodeRefusedStream) }
	goAway := func(x h2Exchange) { _ = x.WriteGoAway(0, http2.ErrCodeNo, nil) }
	for name, tc := range map[string]struct {
		script       func(h2Exchange)
		times, sends int32
		code         surehook.Code
	}{
		"refused":                {refuse, 1, 2, surehook.OK},
		"above the last stream":  {goAway, 1, 2, surehook.OK},
		"always refused":         {refuse, 99, 4, surehook.Connect},
		"always going away":      {goAway, 99, 2, surehook.Connect},
		"refused after a status": {func(x h2Exchange) { x.headers(false, "500"); refuse(x) }, 1, 1, surehook.Status5xx},
		"another reset":          {func(x h2Exchange) { _ = x.WriteRSTStream(x.id, http2.ErrCodeInternal) }, 1, 1, surehook.Connect},
		"the last stream":        {func(x h2Exchange) { _ = x.WriteGoAway(x.id, http2.ErrCodeNo, nil); x.peer.reset() }, 1, 1, surehook.Connect},
	} {
		var sends atomic.Int32
		_, c := scriptedH2(t, func(x h2Exchange) {
			if sends.Add(1) <= tc.times {
				tc.script(x)
				return
			}
			x.headers(true, "204")
		})
		if res := post(t, c, hooks, "{}"); res.Code != tc.code || sends.Load() != tc.sends {
			t.Errorf("%s: sent %d times, %+v", name, sends.Load(), res)
		}
	}
}

func TestH2FallsBackWhenHTTP1IsRequired(t *testing.T) {
	for name, script := range map[string]func(h2Exchange){
		"stream":     func(x h2Exchange) { _ = x.WriteRSTStream(x.id, http2.ErrCodeHTTP11Required) },
		"connection": func(x h2Exchange) { _ = x.WriteGoAway(0, http2.ErrCodeHTTP11Required, nil) },
	} {
		rc, c := scriptedH2(t, script)
		for range 3 {
			if res := post(t, c, hooks, "{}"); res.Code != "" || res.Proto != protoHTTP11 || rc.conns.Load() != 2 {
				t.Errorf("%s: %d connections, %+v", name, rc.conns.Load(), res)
			}
		}
	}
}

func TestH2StatusDecidesDespiteBrokenBody(t *testing.T) {
	for name, script := range map[string]func(h2Exchange){
		"reset":  func(x h2Exchange) { x.headers(false, "200"); _ = x.WriteRSTStream(x.id, http2.ErrCodeProtocol) },
		"closed": func(x h2Exchange) { x.headers(false, "103"); x.headers(false, "200"); _ = x.peer.Close() },
	} {
		_, c := scriptedH2(t, script)
		for range 2 {
			if res := post(t, c, hooks, "{}"); res.Code != "" || res.Status != 200 || res.Reused {
				t.Errorf("%s: %+v", name, res)
			}
		}
	}
}

func TestH2ProtocolViolationsFailTheAttempt(t *testing.T) {
	for name, script := range map[string]func(h2Exchange){
		"invalid status":  func(x h2Exchange) { x.headers(true, "2x0") },
		"data first":      func(x h2Exchange) { _ = x.WriteData(x.id, true, nil) },
		"window overflow": func(x h2Exchange) { _ = x.WriteWindowUpdate(0, 1<<31-1) },
		"push": func(x h2Exchange) {
			_ = x.WritePushPromise(http2.PushPromiseParam{StreamID: x.id, PromiseID: 2, EndHeaders: true})
		},
		"endless interim responses": func(x h2Exchange) {
			for range 2000 {
				x.headers(false, "100")
			}
		},
		"endless header": func(x h2Exchange) {
			err := x.WriteHeaders(http2.HeadersFrameParam{StreamID: x.id, BlockFragment: []byte{0x88}})
			for err == nil {
				err = x.WriteContinuation(x.id, false, bytes.Repeat([]byte{0x90}, 1000))
			}
		},
	} {
		_, c := scriptedH2(t, script)
		if res := post(t, c, hooks, "{}"); res.Code != surehook.Connect {
			t.Errorf("%s: %+v", name, res)
		}
	}
}

func TestH2AcknowledgesPings(t *testing.T) {
	_, c := scriptedH2(t, func(x h2Exchange) {
		_ = x.WritePing(false, [8]byte{7})
		for f, err := x.ReadFrame(); err == nil; f, err = x.ReadFrame() {
			if ping, ok := f.(*http2.PingFrame); ok && ping.IsAck() && ping.Data[0] == 7 {
				x.headers(true, "204")
			}
		}
	})
	want(t, post(t, c, hooks, "{}"), "", "")
}

func TestH2LongFieldsAndTrailers(t *testing.T) {
	c := origin(t, true, Config{MaxResponseBody: 1 << 20}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(http.TrailerPrefix+"X-End", "1")
		_, _ = io.WriteString(w, r.Method+r.Header.Get("X-Long"))
	})
	for _, n := range []int{0, 126, 127, 128, 255, 100_000} {
		value := strings.Repeat("v", n)
		res := c.Do(t.Context(), &Request{Target: target(t, c, hooks), Get: true, Answer: true, Header: []Field{{"X-Long", value + " "}}})
		if string(res.Body) != "GET"+value || res.Truncated {
			t.Errorf("%d bytes: got %d, %s", n, len(res.Body), res.Err)
		}
	}
}
