package access

import (
	"context"
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"github.com/surehook/surehook"
)

const (
	// scraperMemory is longer than any usual scrape interval.
	scraperMemory = 10 * time.Minute
	// scraperLookup leaves most of Prometheus's default timeout of 10 s for the metrics.
	scraperLookup = 2 * time.Second
)

// scrapers remembers the keys that have read the metrics recently, by their hashes.
type scrapers struct {
	mu   sync.Mutex
	last map[[sha256.Size]byte]time.Time
}

func (s *scrapers) has(sum [sha256.Size]byte, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.last, func(_ [sha256.Size]byte, at time.Time) bool { return now.Sub(at) > scraperMemory })
	_, ok := s.last[sum]
	return ok
}

func (s *scrapers) add(sum [sha256.Size]byte, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[[sha256.Size]byte]time.Time{}
	}
	s.last[sum] = now
}

func (s *scrapers) remove(sum [sha256.Size]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.last, sum)
}

// AuthorizeScrape checks that a bearer token may read the metrics. While the store is unavailable,
// a key that has kept scraping this node stays valid, because the metrics must report that outage.
func (a *Authenticator) AuthorizeScrape(ctx context.Context, token, requestID string) error {
	sum := sha256.Sum256([]byte(token))
	if a.scrapers.has(sum, a.keys.now()) && a.cannotLookUp(ctx, sum) {
		a.scrapers.add(sum, a.keys.now())
		return nil
	}
	c, err := a.Authenticate(ctx, token, requestID)
	if err == nil {
		err = a.authorizeMetrics(c)
	}
	switch {
	case err == nil:
		a.scrapers.add(sum, a.keys.now())
	case surehook.CodeOf(err) != surehook.Unavailable:
		a.scrapers.remove(sum)
	}
	return err
}

// cannotLookUp reports whether the store fails to say in time whether a key is valid.
func (a *Authenticator) cannotLookUp(ctx context.Context, sum [sha256.Size]byte) bool {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), scraperLookup)
	defer cancel()
	_, err := a.keys.load(limited, sum)
	if err == nil {
		return false
	}
	return limited.Err() != nil || surehook.CodeOf(err) == surehook.Unavailable
}

// authorizeMetrics refuses callers who may not read the node's metrics.
func (a *Authenticator) authorizeMetrics(c *Principal) error {
	switch {
	case !c.IsPlatform():
		return &PermissionError{Scope: "platform"}
	case !c.May(surehook.PermRead):
		return &PermissionError{Required: surehook.PermRead}
	}
	return nil
}
