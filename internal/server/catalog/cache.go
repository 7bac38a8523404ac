package catalog

import (
	"bytes"
	"container/list"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
)

const (
	// cacheBytes holds a few hundred of the largest pages.
	cacheBytes = 32 << 20
	// entryBytes is the memory of a cached response beyond its key and body.
	entryBytes = 512

	// Rendering may use half of one core, after a burst that serves a few hundred pages.
	renderShare = 0.5
	renderBurst = 3 * time.Second
	// renderWait is how long a request may wait for its turn to render.
	renderWait = 5 * time.Second

	htmlMedia = "text/html; charset=utf-8"
	jsonMedia = "application/json"

	// caching lets a change reach readers within about a minute.
	caching = "public, max-age=60"
)

// response is complete and immutable.
type response struct {
	status int
	media  string
	etag   string
	body   []byte
}

// newResponse returns a successful response. Its ETag depends only on the body, so it is
// the same on every node.
func newResponse(media string, body []byte) *response {
	return &response{status: http.StatusOK, media: media, etag: `"` + digest(body) + `"`, body: body}
}

func digest(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:12])
}

func (res *response) send(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", res.media)
	if res.status != http.StatusOK {
		if res.status == http.StatusServiceUnavailable {
			h.Set("Retry-After", "5")
		}
		w.WriteHeader(res.status)
		_, _ = w.Write(res.body) // the client may have disconnected
		return
	}
	if res.media == jsonMedia {
		h.Set("Access-Control-Allow-Origin", "*") // for documentation tools on other sites
	}
	h.Set("Cache-Control", caching)
	h.Set("ETag", res.etag)
	r.Header.Del("Range") // thousands of tiny ranges would cost more than the whole body
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(res.body))
}

// pageCache keeps the most recently used responses, up to cacheBytes. The zero value is empty.
type pageCache struct {
	mu     sync.Mutex
	byKey  map[string]*list.Element
	recent list.List // of cacheEntry, the latest first
	size   int
}

type cacheEntry struct {
	key string
	res *response
}

func (e cacheEntry) size() int { return entryBytes + len(e.key) + cap(e.res.body) }

func (c *pageCache) get(key string) *response {
	c.mu.Lock()
	defer c.mu.Unlock()
	element := c.byKey[key]
	if element == nil {
		return nil
	}
	c.recent.MoveToFront(element)
	return element.Value.(cacheEntry).res
}

// put adds a key that the cache does not have.
func (c *pageCache) put(key string, res *response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey == nil {
		c.byKey = map[string]*list.Element{}
	}
	entry := cacheEntry{key: key, res: res}
	c.byKey[key] = c.recent.PushFront(entry)
	c.size += entry.size()
	for c.size > cacheBytes {
		oldest := c.recent.Remove(c.recent.Back()).(cacheEntry)
		delete(c.byKey, oldest.key)
		c.size -= oldest.size()
	}
}

var errBusy = surehook.Errorf(surehook.Unavailable, "too many pages are being rendered")

// renderer runs one rendering at a time, within renderShare. Anyone can ask for pages that
// are not cached, such as searches, and deliveries must keep their share of the CPU.
type renderer struct {
	turn   chan struct{}
	budget *rate.Limiter // in microseconds of rendering
}

func newRenderer() *renderer {
	perSecond := rate.Limit(renderShare * float64(time.Second.Microseconds()))
	return &renderer{turn: make(chan struct{}, 1), budget: rate.NewLimiter(perSecond, int(renderBurst.Microseconds()))}
}

// get returns the result of lookup without waiting. If that is nil, it calls render in its turn.
func (g *renderer) get(ctx context.Context, lookup func() *response, render func() (*response, error)) (*response, error) {
	if res := lookup(); res != nil {
		return res, nil
	}
	ctx, cancel := context.WithTimeout(ctx, renderWait)
	defer cancel()
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return nil, errBusy
	}
	if res := lookup(); res != nil { // an earlier request has rendered it
		return res, nil
	}
	if g.budget.Wait(ctx) != nil {
		return nil, errBusy
	}
	start := time.Now()
	res, err := render()
	g.budget.ReserveN(time.Now(), int(min(time.Since(start), renderBurst).Microseconds()))
	return res, err
}
