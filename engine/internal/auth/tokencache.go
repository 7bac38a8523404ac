package auth

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
)

const (
	maxRenewalMargin  = 30 * time.Second // before a token expires
	failurePause      = time.Second      // after a failed fetch
	maxRejectionPause = time.Minute
	rejectionBurst    = 10 // renewals after a 401 or 403; then one per second
)

var errTokenTimeout = errors.New("timed out waiting for the token server")

// Tokens holds a TokenCache for each endpoint. The zero value is ready to use.
type Tokens struct {
	mu     sync.Mutex
	caches map[int64]*TokenCache
}

// UsesTokens reports whether credentials need a TokenCache, for OAuth 2.0 tokens or
// for temporary AWS credentials.
func UsesTokens(c surehook.Credentials) bool {
	if c.Destination != nil {
		return c.Destination.Auth != surehook.AuthKeys
	}
	return c.OAuth2 != nil
}

// For returns an endpoint's cache, or nil if it needs none. The cache is replaced when the
// OAuth 2.0 settings or the destination change, or the client certificate, to which
// a token may be bound.
func (t *Tokens) For(endpoint int64, c surehook.Credentials, now func() time.Time) *TokenCache {
	if !UsesTokens(c) {
		return nil
	}
	var text []byte
	if c.OAuth2 != nil {
		text = fmt.Appendf(text, "%q", *c.OAuth2)
	}
	if c.Destination != nil {
		text = fmt.Appendf(text, "%q", *c.Destination)
	}
	if c.TLS != nil {
		text = fmt.Appendf(text, "%q", *c.TLS)
	}
	settings := sha256.Sum256(text)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.caches == nil {
		t.caches = map[int64]*TokenCache{}
	}
	if cache := t.caches[endpoint]; cache == nil || cache.settings != settings {
		t.caches[endpoint] = &TokenCache{settings: settings, now: now, rejections: rate.NewLimiter(1, rejectionBurst)}
	}
	return t.caches[endpoint]
}

// Forget drops an endpoint's cache.
func (t *Tokens) Forget(endpoint int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.caches, endpoint)
}

type token struct {
	header   string   // value of the Authorization header
	aws      *awsKeys // instead of header, for a destination
	lifetime time.Duration
	redactor credential.Redactor
	accepted atomic.Bool // a request with this token has succeeded
}

type fetchFunc func(context.Context) (*token, error)

// TokenCache keeps one access token and allows one fetch at a time.
type TokenCache struct {
	settings [sha256.Size]byte
	now      func() time.Time
	style    atomic.Int32 // the clientStyle that worked last

	mu        sync.Mutex
	current   *token
	expiresAt time.Time
	fetchAt   time.Time     // no fetch starts before this time
	failure   error         // of the last fetch
	fetching  chan struct{} // closed when the running fetch ends

	rejections     *rate.Limiter
	rejectedAt     time.Time
	rejectionPause time.Duration
}

// get returns a token. One that has not expired stays in use while its renewal is
// running or failing.
func (c *TokenCache) get(ctx context.Context, fetch fetchFunc) (*token, error) {
	for ctx.Err() == nil {
		c.mu.Lock()
		now := c.now()
		// A token also expires during a suspend, which only the wall clock shows.
		if !now.Before(c.expiresAt) || !now.Round(0).Before(c.expiresAt) {
			c.current = nil
		}
		current, failure, running := c.current, c.failure, c.fetching
		start := running == nil && (!now.Before(c.fetchAt) || current == nil && failure == nil)
		if start {
			c.fetching = make(chan struct{})
		}
		c.mu.Unlock()
		switch {
		case start:
			return c.renew(ctx, fetch)
		case current != nil:
			return current, nil
		case running == nil:
			return nil, failure
		}
		select {
		case <-running:
		case <-ctx.Done():
		}
	}
	return nil, errTokenTimeout
}

// renew runs the fetch that get has reserved.
func (c *TokenCache) renew(ctx context.Context, fetch fetchFunc) (*token, error) {
	defer func() { // also after a panic
		c.mu.Lock()
		defer c.mu.Unlock()
		close(c.fetching)
		c.fetching = nil
	}()
	t, err := fetch(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if err == nil {
		c.current, c.failure, c.expiresAt = t, nil, now.Add(t.lifetime)
		c.fetchAt = c.expiresAt.Add(-min(t.lifetime/4, maxRenewalMargin))
		return t, nil
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		c.failure, c.fetchAt = err, now.Add(failurePause)
	}
	if c.current != nil && now.Before(c.expiresAt) && ctx.Err() == nil {
		return c.current, nil
	}
	return nil, err
}

// discard drops t, without the pause that limits renewals.
func (c *TokenCache) discard(t *token) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t == c.current {
		c.current = nil
	}
}

// reject handles a 401 or 403 for t, and reports whether t is no longer in use.
// Renewals become rarer for as long as the receiver rejects new tokens too.
func (c *TokenCache) reject(t *token) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t != c.current {
		return true
	}
	if t.accepted.Load() {
		c.rejectionPause = 0
	}
	now := c.now()
	if now.Sub(c.rejectedAt) < c.rejectionPause || !c.rejections.AllowN(now, 1) {
		return false
	}
	c.current, c.rejectedAt = nil, now
	c.rejectionPause = min(max(2*c.rejectionPause, time.Second), maxRejectionPause)
	return true
}
