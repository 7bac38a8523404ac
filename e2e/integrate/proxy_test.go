package integrate

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

// fault handles one request instead of the server, which it may call.
type fault func(w http.ResponseWriter, r *http.Request, server http.Handler)

// loseResponse closes the connection after the server has handled the request.
func loseResponse(_ http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// cutResponse closes the connection in the middle of the server's response.
func cutResponse(w http.ResponseWriter, r *http.Request, server http.Handler) {
	response := httptest.NewRecorder()
	server.ServeHTTP(response, r)
	w.Header().Set("Content-Length", strconv.Itoa(response.Body.Len()))
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body.Next(10))
}

func dropConnection(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() }

// respond answers as a load balancer would. headers has pairs of a name and a value.
func respond(status int, body string, headers ...string) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		for pair := range slices.Chunk(headers, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func problem(status int, code, retryAfter string) fault {
	return respond(status, `{"code":"`+code+`","detail":"wait"}`, "Content-Type", "application/problem+json", "Retry-After", retryAfter)
}

// retryAtDate asks for a pause of two to three seconds.
func retryAtDate(w http.ResponseWriter, r *http.Request, server http.Handler) {
	respond(http.StatusServiceUnavailable, "", "Retry-After", time.Now().Add(3*time.Second).UTC().Format(http.TimeFormat))(w, r, server)
}

// proxy stands between an application and Surehook.
type proxy struct {
	url    string
	server http.Handler

	mu       sync.Mutex
	faults   []fault
	requests []time.Time
}

func startProxy(t *testing.T, target string, faults []fault) *proxy {
	t.Helper()
	parsed, err := url.Parse(target)
	check(t, err)
	p := &proxy{server: httputil.NewSingleHostReverseProxy(parsed), faults: faults}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func (p *proxy) seen() []time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests
}

// record returns the fault for a request, or nil.
func (p *proxy) record() fault {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = append(p.requests, time.Now())
	if len(p.faults) == 0 {
		return nil
	}
	next := p.faults[0]
	p.faults = p.faults[1:]
	return next
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body) // only then does the context notice a closed connection
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if fail := p.record(); fail != nil {
		fail(w, r, p.server)
		return
	}
	p.server.ServeHTTP(w, r)
}
