package traffic

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"
)

// behavior handles one delivery and returns the response status.
type behavior func(ctx context.Context, e *event) int

// respondAfter accepts every event on arrival and responds after a delay.
func respondAfter(delay time.Duration) behavior {
	return func(ctx context.Context, e *event) int {
		e.arrive()
		sleep(ctx, delay)
		return http.StatusNoContent
	}
}

// workerPool is a receiver with limited capacity. When all workers are busy, it
// responds with 503 or, if queues is set, makes the request wait.
type workerPool struct {
	workers chan struct{}
	service time.Duration
	queues  bool

	mu        sync.Mutex
	active    int // requests in service or queued
	peakQueue int
	rejected  int
	responses []float64 // milliseconds
}

func (p *workerPool) handle(_ context.Context, e *event) int {
	start := time.Now()
	if !p.admit() {
		return http.StatusServiceUnavailable
	}
	p.workers <- struct{}{}
	e.arrive()
	time.Sleep(p.service)
	<-p.workers
	p.mu.Lock()
	defer p.mu.Unlock()
	p.active--
	p.responses = append(p.responses, millis(time.Since(start)))
	return http.StatusNoContent
}

func (p *workerPool) admit() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.queues && p.active == cap(p.workers) {
		p.rejected++
		return false
	}
	p.active++
	p.peakQueue = max(p.peakQueue, p.active-cap(p.workers))
	return true
}

// listen starts an HTTPS receiver on a new loopback port and returns its origin.
func (r *rig) listen(b behavior) string { return r.serve(r.handler(b)) }

func (r *rig) serve(handler http.Handler) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.fail(fmt.Errorf("start receiver: %w", err))
		return ""
	}
	s := &http.Server{
		Handler:   handler,
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{r.env.cert.pair}},
		Protocols: new(http.Protocols),
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // killing a node interrupts handshakes
		ConnState: r.connections.observe,
	}
	s.Protocols.SetHTTP1(!r.env.HTTP2)
	s.Protocols.SetHTTP2(r.env.HTTP2)
	r.receivers = append(r.receivers, s)
	go func() { _ = s.ServeTLS(l, "", "") }() // returns when the rig closes
	return "https://" + l.Addr().String()
}

func (r *rig) handler(b behavior) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		switch e := r.ledger.find(readID(req.Body)); {
		case e == nil || req.URL.Path != "/"+e.tenant:
			w.WriteHeader(http.StatusBadRequest)
		case e.stream.poisoned:
			w.WriteHeader(http.StatusInternalServerError)
		case e.stream.hangs:
			<-req.Context().Done()
		default:
			status := b(req.Context(), e)
			if status == http.StatusTooManyRequests {
				w.Header().Set("Retry-After", "1")
			}
			w.WriteHeader(status)
		}
	}
}

// readID consumes a delivery's body and returns the id near its start, or -1.
func readID(body io.Reader) int {
	head, err := io.ReadAll(io.LimitReader(body, eventBytes/2))
	if err != nil {
		return -1
	}
	if _, err := io.Copy(io.Discard, body); err != nil {
		return -1
	}
	_, rest, _ := bytes.Cut(head, []byte(idField))
	return parseID(rest)
}

// parseID returns the id at the start of the text that follows idField, or -1.
func parseID(rest []byte) int {
	digits, _, _ := bytes.Cut(rest, []byte(","))
	id, err := strconv.Atoi(string(digits))
	if err != nil {
		return -1
	}
	return id
}

// certificate is the receivers' self-signed P-256 certificate.
type certificate struct {
	pair tls.Certificate
	file string // PEM, for the server to trust
}

func newCertificate(dir string) (certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return certificate{}, err
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "Surehook traffic benchmark"},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(24 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return certificate{}, err
	}
	c := certificate{pair: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, file: filepath.Join(dir, "ca.pem")}
	return c, os.WriteFile(c.file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)
}
