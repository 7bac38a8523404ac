// Package upload bounds the memory of request bodies whose sender is not authenticated
// yet. A webhook's signature covers its body, so the body must be read first.
package upload

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"
)

// DefaultBytes is the size of a zero Budget.
const DefaultBytes = 32 << 20

// Budget limits the bytes of all incomplete bodies together. Beyond the limit, the
// oldest upload fails with a timeout, so slow senders cannot lock others out.
type Budget struct {
	Bytes int // 0: DefaultBytes

	mu     sync.Mutex
	held   int
	bodies []*body // oldest first
}

// body is a request body that is still arriving.
type body struct {
	io.ReadCloser
	budget  *Budget
	conn    *http.ResponseController
	read    int
	evicted bool
}

// Track replaces r.Body with one that counts toward the budget until release is called.
func (b *Budget) Track(w http.ResponseWriter, r *http.Request) (release func()) {
	tracked := &body{ReadCloser: r.Body, budget: b, conn: http.NewResponseController(w)}
	r.Body = tracked
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bodies = append(b.bodies, tracked)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.remove(tracked)
	}
}

// ReadAll reads a body within the budget. The error wraps an *http.MaxBytesError if the
// body has more than limit bytes.
func (b *Budget) ReadAll(w http.ResponseWriter, r *http.Request, limit int64, timeout time.Duration) ([]byte, error) {
	// After a failure the deadline stays, because the server drains the rest of the body.
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(timeout)) // if unsupported, the server's own timeout applies
	if r.ContentLength > limit {
		return nil, &http.MaxBytesError{Limit: limit}
	}
	r = r.WithContext(r.Context()) // a copy: the server inspects the original body
	defer b.Track(w, r)()
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err != nil {
		return nil, fmt.Errorf("reading the request body: %w", err)
	}
	_ = conn.SetReadDeadline(time.Time{})
	return data, nil
}

// Held returns the bytes that incomplete bodies hold now.
func (b *Budget) Held() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held
}

func (b *Budget) remove(tracked *body) {
	if i := slices.Index(b.bodies, tracked); i >= 0 {
		b.bodies = slices.Delete(b.bodies, i, i+1)
		b.held -= tracked.read
	}
}

// evict fails the oldest uploads until the others fit.
func (b *Budget) evict() {
	for b.held > cmp.Or(b.Bytes, DefaultBytes) {
		oldest := b.bodies[slices.IndexFunc(b.bodies, func(tracked *body) bool { return tracked.read > 0 })]
		b.remove(oldest)
		oldest.evicted = true
		_ = oldest.conn.SetReadDeadline(time.Unix(1, 0)) // if unsupported, its next read fails
	}
}

// Read charges the bytes that it returns to the budget.
func (t *body) Read(p []byte) (int, error) {
	n, err := t.ReadCloser.Read(p)
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if t.evicted {
		return 0, os.ErrDeadlineExceeded
	}
	t.read += n
	b.held += n
	if err != nil {
		b.remove(t)
	}
	b.evict()
	if t.evicted {
		return 0, os.ErrDeadlineExceeded
	}
	return n, err
}
