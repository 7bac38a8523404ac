package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// RequestLimits bounds each caller on one node. A zero field means unlimited.
type RequestLimits struct {
	KeyRate, TenantRate      int                // requests per second
	TestRate                 int                // test deliveries per minute
	InboxReaders, KeyReaders int                // concurrent long polls and streams
	Refused                  func(limit string) // called with one of LimitNames; may be nil
}

const (
	limitKeyRate      = "key_rate"
	limitTenantRate   = "tenant_rate"
	limitTests        = "tests"
	limitLookups      = "lookups"
	limitInboxReaders = "inbox_readers"
	limitKeyReaders   = "key_readers"
	limitUploads      = "uploads"

	lookupsPerTest = 5
)

// LimitNames lists the limits that respond with 429.
var LimitNames = []string{limitKeyRate, limitTenantRate, limitTests, limitLookups, limitInboxReaders, limitKeyReaders, limitUploads}

// rateLimited refuses a request that has had no effect and can be sent again.
func rateLimited(limit string, wait time.Duration, format string, args ...any) *Problem {
	seconds := max(int(math.Ceil(wait.Seconds())), 1)
	p := newProblem(codeRateLimited, fmt.Sprintf(format, args...)+fmt.Sprintf("; try again in %d s", seconds), nil)
	p.Details, p.retryAfter = &ProblemDetails{Limit: limit}, seconds
	return p
}

// account identifies callers that share a limit. Exactly one field is set.
type account struct{ tenant, partner, key string }

// account groups all keys and portal sessions of a tenant or partner. Each platform
// key is its own account.
func (c *call) account() account {
	if c.platform() {
		return account{key: c.key.ID}
	}
	return account{tenant: c.tenant(), partner: c.partner()}
}

// limiters holds the state of RequestLimits.
type limiters struct {
	keys, tenants, tests, lookups *rateLimiter

	mu             sync.Mutex
	inboxReaders   map[int64]int
	accountReaders map[account]int
}

func newLimiters(l RequestLimits) *limiters {
	return &limiters{
		keys:           newRateLimiter(limitKeyRate, l.KeyRate, time.Second, "requests per second for this key"),
		tenants:        newRateLimiter(limitTenantRate, l.TenantRate, time.Second, "requests per second for this tenant or partner"),
		tests:          newRateLimiter(limitTests, l.TestRate, time.Minute, "test deliveries per minute"),
		lookups:        newRateLimiter(limitLookups, lookupsPerTest*l.TestRate, time.Minute, "URL checks and sentinel calls per minute"),
		inboxReaders:   map[int64]int{},
		accountReaders: map[account]int{},
	}
}

// rateLimiter gives each account a token bucket that holds one period's requests.
type rateLimiter struct {
	name, unit string
	count      int
	period     time.Duration

	mu      sync.Mutex
	buckets map[account]*rate.Limiter
	pruned  time.Time
}

func newRateLimiter(name string, count int, period time.Duration, unit string) *rateLimiter {
	return &rateLimiter{name: name, unit: unit, count: count, period: period, buckets: map[account]*rate.Limiter{}}
}

func (l *rateLimiter) take(a account, clock func() time.Time) error {
	if l.count == 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := clock()
	if now.Sub(l.pruned) > time.Minute { // a full bucket is the same as none
		l.pruned = now
		maps.DeleteFunc(l.buckets, func(_ account, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(l.count) })
	}
	b := l.buckets[a]
	if b == nil {
		b = rate.NewLimiter(rate.Limit(float64(l.count)/l.period.Seconds()), l.count)
		l.buckets[a] = b
	}
	if b.AllowN(now, 1) {
		return nil
	}
	wait := time.Duration((1 - b.TokensAt(now)) * float64(l.period) / float64(l.count))
	return rateLimited(l.name, wait, "the limit is %d %s", l.count, l.unit)
}

// pageKey is the context key of a flag that is shared by the API calls behind one
// console or portal page, which together count as one request.
type pageKey struct{}

// limitRate applies the key and tenant rates.
func (s *server) limitRate(ctx context.Context, c *call) error {
	if cmp.Or(s.opt.Limits.KeyRate, s.opt.Limits.TenantRate) == 0 {
		return nil
	}
	counted, _ := ctx.Value(pageKey{}).(*atomic.Bool)
	if counted != nil && counted.Load() {
		return nil
	}
	err := s.limits.keys.take(account{key: c.key.ID}, s.now)
	if err == nil && !c.platform() {
		err = s.limits.tenants.take(c.account(), s.now)
	}
	if err == nil && counted != nil {
		counted.Store(true)
	}
	return err
}

// limitOutbound limits operations that send a request, resolve a name or run a
// program on demand.
func (s *server) limitOutbound(c *call, operation string, body map[string]any) error {
	lookup := false
	switch operation {
	case "testWebhook":
		return s.limits.tests.take(c.account(), s.now)
	case "checkURL", "pollSentinel", "listSentinelProviders", "getSentinelProvider":
		lookup = true
	case "updateSentinel":
		lookup = body["secret"] != nil
	case "createSentinel":
		target, _ := body["target"].(map[string]any)
		lookup = target["url"] != nil
	case "createWebhook", "updateWebhook": // platforms and partners import endpoints in bulk
		lookup = body["url"] != nil && c.tenant() != ""
	}
	if !lookup {
		return nil
	}
	return s.limits.lookups.take(c.account(), s.now)
}

// addReader counts a waiting reader of an inbox until release is called.
func (s *server) addReader(a account, inbox int64) (release func(), err error) {
	l := s.limits
	l.mu.Lock()
	defer l.mu.Unlock()
	if most := s.opt.Limits.InboxReaders; most > 0 && l.inboxReaders[inbox] >= most {
		return nil, rateLimited(limitInboxReaders, time.Second, "the limit is %d concurrent readers of one inbox", most)
	}
	if most := s.opt.Limits.KeyReaders; most > 0 && l.accountReaders[a] >= most {
		return nil, rateLimited(limitKeyReaders, time.Second, "the limit is %d concurrent readers for one tenant, partner or platform key", most)
	}
	l.inboxReaders[inbox]++
	l.accountReaders[a]++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		decrement(l.inboxReaders, inbox)
		decrement(l.accountReaders, a)
	}, nil
}

func decrement[K comparable](counts map[K]int, key K) {
	if counts[key]--; counts[key] == 0 {
		delete(counts, key)
	}
}
