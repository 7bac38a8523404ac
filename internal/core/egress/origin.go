package egress

import (
	"crypto/tls"
	"sync"
	"time"
)

const (
	maxOrigins  = 8192 // origins whose TLS session or protocol is remembered
	http1Period = time.Hour
)

// originSessions stores TLS sessions by origin. crypto/tls uses the host name
// alone, so servers on different ports would replace each other's sessions.
type originSessions struct {
	cache  tls.ClientSessionCache
	origin string
}

func (s originSessions) Get(string) (*tls.ClientSessionState, bool) { return s.cache.Get(s.origin) }

func (s originSessions) Put(_ string, state *tls.ClientSessionState) { s.cache.Put(s.origin, state) }

// http1Origins remembers the origins that responded with HTTP_1_1_REQUIRED.
type http1Origins struct {
	mu    sync.RWMutex
	until map[string]time.Time
}

func (o *http1Origins) has(origin string, now time.Time) bool {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return now.Before(o.until[origin])
}

func (o *http1Origins) add(origin string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.until == nil || len(o.until) >= maxOrigins {
		o.until = map[string]time.Time{} // forgetting costs one refused stream per origin
	}
	o.until[origin] = now.Add(http1Period)
}
