package egress

import (
	"crypto/tls"
	"sync"
	"time"
)

const (
	maxOrigins = 8192      // origins whose TLS session or protocol is remembered
	originTTL  = time.Hour // how long an originSet remembers an origin
)

// originSessions stores TLS sessions by origin. crypto/tls uses the host name
// alone, so servers on different ports would replace each other's sessions.
type originSessions struct {
	cache  tls.ClientSessionCache
	origin string
}

func (s originSessions) Get(string) (*tls.ClientSessionState, bool) { return s.cache.Get(s.origin) }

func (s originSessions) Put(_ string, state *tls.ClientSessionState) { s.cache.Put(s.origin, state) }

// originSet is a bounded set of origins whose entries expire.
type originSet struct {
	mu    sync.RWMutex
	until map[string]time.Time
}

func (o *originSet) has(origin string, now time.Time) bool {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return now.Before(o.until[origin])
}

// add evicts an arbitrary origin if the set is full.
func (o *originSet) add(origin string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.until == nil {
		o.until = map[string]time.Time{}
	}
	o.until[origin] = now.Add(originTTL)
	for other := range o.until {
		if len(o.until) <= maxOrigins {
			break
		}
		if other != origin {
			delete(o.until, other)
		}
	}
}

func (o *originSet) remove(origin string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.until, origin)
}
