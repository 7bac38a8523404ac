package fastpath

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	other       = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	requestLine = "POST /events HTTP/1.1\r\n"
	fields      = "Host: a\r\nx-key: b\r\nContent-Length: 2\r\n"
	ordinary    = requestLine + fields + "\r\n{}"
)

func standard(h http.HandlerFunc) *http.Server {
	return &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: time.Minute, IdleTimeout: 2 * time.Minute,
		WriteTimeout: 2 * time.Minute, ErrorLog: log.New(io.Discard, "", 0)}
}

func echo(w http.ResponseWriter, r *http.Request) {
	var body []byte
	var err error
	if r.Header.Get("X-Skip-Body") == "" {
		body, err = io.ReadAll(r.Body)
	}
	w.Header().Set("Content-Type", "text/plain")
	w.Header()["X-Key"] = r.Header["X-Key"]
	text := fmt.Sprintf("%s %s %s %s %q %q %d %d %.99q %v", r.Method, r.URL, r.RequestURI, r.Proto, r.Host, r.Header, r.ContentLength, len(body), body, err)
	if r.Header.Get("X-No-Length") == "" {
		w.Header().Set("Content-Length", fmt.Sprint(len(text)))
	}
	w.WriteHeader(http.StatusAccepted)
	fmt.Fprint(w, text)
}

// pipeListener accepts in-memory connections, so that tests can use a fake clock.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if nc, ok := <-l; ok {
		return nc, nil
	}
	return nil, net.ErrClosed
}
func (l pipeListener) Close() error { close(l); return nil }
func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

type server interface {
	Serve(net.Listener) error
	Close() error
}

// connect starts s and writes the pieces to it, one write each.
func connect(t *testing.T, s server, pieces ...string) net.Conn {
	l := make(pipeListener)
	go func() {
		if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	}()
	client, accepted := net.Pipe()
	l <- accepted
	t.Cleanup(func() { _ = s.Close() })
	go func() {
		for _, piece := range pieces {
			if piece != "" {
				_, _ = io.WriteString(client, piece)
			}
		}
	}()
	return client
}

// transcript describes all responses, and the second in which the server closed.
func transcript(nc net.Conn) string {
	var out strings.Builder
	for br, start := bufio.NewReader(nc), time.Now(); ; {
		resp, err := http.ReadResponse(br, nil)
		if err != nil {
			return fmt.Sprint(&out, err, time.Since(start).Truncate(time.Second))
		}
		body, err := io.ReadAll(resp.Body)
		_, invalidDate := http.ParseTime(resp.Header.Get("Date"))
		resp.Header.Del("Date")
		resp.Header.Del("Content-Length") // net/http sends longer bodies in chunks
		fmt.Fprintln(&out, resp.Proto, resp.Status, resp.Header, "close:", resp.Close, invalidDate, string(body), err)
	}
}

func compare(t *testing.T, pieces ...string) {
	synctest.Test(t, func(t *testing.T) {
		want := transcript(connect(t, standard(echo), pieces...))
		if got := transcript(connect(t, New(standard(echo), "/events"), pieces...)); got != want {
			t.Errorf("%.300q\ngot:\n%s\nwant:\n%s", pieces, got, want)
		}
	})
}

func TestMatchesNetHTTPAfterEveryEdit(t *testing.T) {
	for i := range len(ordinary) {
		before, after := ordinary[:i], ordinary[i:]
		compare(t, before)
		compare(t, ordinary, before)
		compare(t, before, after+before, after)
		for _, s := range []string{"", " ", "\t", "\r", "\n", "\r\n", ":", ",", "0", "+", "A", "/", "\x00", "\x7f", "\xff"} {
			compare(t, ordinary+before+s+after+ordinary)
			compare(t, before+s+after[1:]+ordinary)
		}
	}
}

func FuzzMatchesNetHTTP(f *testing.F) {
	for _, field := range []string{"Content-Length: 2", "content-length: 3", "Transfer-Encoding: chunked", "transfer-encoding: x",
		"Host: b", "X-Key: c", "Expect: 100-continue", "Connection: close", "Connection: Keep-Alive", "Upgrade: h2c", "Pragma: no-cache",
		"X-Skip-Body: 1", "X-No-Length: 1", "Trailer: X", "Traceparent: 1", " folded", "Empty:", "Long: " + strings.Repeat("x", maxHead)} {
		f.Add(requestLine+fields+field+"\r\n\r\n", "0\r\n\r\n")
		f.Add(requestLine+fields+field+"\r\n\r\n", "{}")
	}
	for _, size := range []int{0, maxHead, maxBody, maxBody + 1} {
		f.Add(fmt.Sprintf("%sHost: a\r\nContent-Length: %d\r\n\r\n", requestLine, size), strings.Repeat("b", size))
	}
	f.Add(requestLine+"\r\n", "")
	f.Add(other, "")
	f.Fuzz(func(t *testing.T, first, second string) {
		compare(t, ordinary, first, second, ordinary)
		beforeReturn := other + strings.Repeat(ordinary, returnAfter-1)
		compare(t, beforeReturn, first, second, ordinary)
		compare(t, beforeReturn+first+second+ordinary)
	})
}

func TestOrdinaryRequestsTakeTheFastPathWithASlowHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(standard(func(w http.ResponseWriter, r *http.Request) {
			<-time.After(time.Second)
			fmt.Fprintf(w, "%T %v", w, r.Context().Err())
		}), "/events")
		got := transcript(connect(t, s, ordinary, ordinary[:30], ordinary[30:], ordinary))
		if strings.Count(got, "*fastpath.response <nil>") != 3 {
			t.Error(got)
		}
	})
}

func TestConnectionReturnsToTheFastPath(t *testing.T) {
	pieces := slices.Repeat(append([]string{other}, slices.Repeat([]string{ordinary}, returnAfter+2)...), 10)
	compare(t, pieces...)
	compare(t, strings.Join(pieces, ""))
	synctest.Test(t, func(t *testing.T) {
		s := New(standard(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Writer", fmt.Sprintf("%T", w))
			echo(w, r)
			<-time.After(time.Second) // net/http reads ahead meanwhile
		}), "/events")
		if n := strings.Count(transcript(connect(t, s, pieces...)), "*fastpath.response"); n != 20 {
			t.Errorf("%d requests took the fast path, want 20", n)
		}
	})
}

func TestDisconnectCancelsTheHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cancelled := make(chan struct{})
		nc := connect(t, New(standard(func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			close(cancelled)
		}), "/events"), ordinary)
		<-time.After(time.Second)
		_ = nc.Close()
		<-cancelled
	})
}

func TestPanicClosesTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(standard(func(http.ResponseWriter, *http.Request) { panic("test") }), "/events")
		if got := transcript(connect(t, s, ordinary)); strings.TrimSpace(got) != "unexpected EOF 0s" {
			t.Error(got)
		}
	})
}

func TestShutdownMatchesNetHTTP(t *testing.T) {
	for name, handlerTime := range map[string]time.Duration{"idle": 0, "finishes": 2 * time.Second, "stuck": time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			h := func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				select {
				case <-time.After(handlerTime):
					echo(w, r)
				case <-r.Context().Done():
					panic(http.ErrAbortHandler)
				}
			}
			run := func(s server, shutdown func(context.Context) error) string {
				nc, result := connect(t, s, ordinary), make(chan string)
				go func() { result <- transcript(nc) }()
				<-time.After(time.Second)
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				return fmt.Sprint(shutdown(ctx), s.Close(), <-result)
			}
			std, fast := standard(h), New(standard(h), "/events")
			if got, want := run(fast, fast.Shutdown), run(std, std.Shutdown); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		})
	}
}
