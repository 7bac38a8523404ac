package access

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/operation"
)

// RequestLimits bounds each caller on one node. A zero field means unlimited.
type RequestLimits struct {
	KeyRate, TenantRate      int                // requests per second
	TestRate                 int                // test deliveries per minute
	InboxReaders, KeyReaders int                // concurrent long polls and streams
	ExpensiveRequests        int                // at once, for all callers; zero means DefaultExpensiveRequests
	Refused                  func(limit string) // called with one of LimitNames; may be nil

	UserSubscriptions int           // live MCP subscriptions of one user or key, on all nodes
	SubscriptionTTL   time.Duration // their longest lifetime; zero means DefaultMaxSubscriptionTTL
}

// DefaultMaxSubscriptionTTL is the longest lifetime that the protocol advises.
const DefaultMaxSubscriptionTTL = 24 * time.Hour

// The names of the limits. Transports enforce LimitUploads.
const (
	limitKeyRate      = "key_rate"
	limitTenantRate   = "tenant_rate"
	limitTests        = "tests"
	limitLookups      = "lookups"
	limitInboxReaders = "inbox_readers"
	limitKeyReaders   = "key_readers"
	limitReads        = "reads"
	limitExpensive    = "expensive_requests"
	LimitUploads      = "uploads"
	LimitTenantQuota  = "tenant_quota"

	// LookupsPerTest is the rate of other outbound calls as a multiple of TestRate.
	LookupsPerTest = 5
)

// LimitNames lists the limits that respond with 429.
var LimitNames = []string{limitKeyRate, limitTenantRate, limitTests, limitLookups, limitInboxReaders, limitKeyReaders,
	LimitUploads, LimitTenantQuota, limitReads, limitExpensive}

// Account identifies callers that share a limit. Exactly one field is set.
type Account struct{ Tenant, Partner, Key string }

// Account groups all keys and portal sessions of a tenant or partner. Each platform
// key is its own account.
func (c *Principal) Account() Account {
	if c.IsPlatform() {
		return Account{Key: c.Key.ID}
	}
	return Account{Tenant: c.Tenant(), Partner: c.Partner()}
}

// limiters holds the state of RequestLimits.
type limiters struct {
	keys, tenants, tests, lookups, challenges *rateLimiter

	mu             sync.Mutex
	inboxReaders   map[int64]int
	accountReaders map[Account]int
}

func newLimiters(l RequestLimits) *limiters {
	return &limiters{
		keys:           newRateLimiter(limitKeyRate, l.KeyRate, time.Second, "requests per second for this key"),
		tenants:        newRateLimiter(limitTenantRate, l.TenantRate, time.Second, "requests per second for this tenant or partner"),
		tests:          newRateLimiter(limitTests, l.TestRate, time.Minute, "test deliveries per minute"),
		lookups:        newRateLimiter(limitLookups, LookupsPerTest*l.TestRate, time.Minute, "URL checks and sentinel calls per minute"),
		challenges:     newRateLimiter(limitLookups, l.TestRate, time.Minute, "new subscriptions and secrets per minute for each user"),
		inboxReaders:   map[int64]int{},
		accountReaders: map[Account]int{},
	}
}

// rateLimiter gives each account a token bucket that holds one period's requests.
type rateLimiter struct {
	name, unit string
	count      int
	period     time.Duration

	mu      sync.Mutex
	buckets map[Account]*rate.Limiter
	pruned  time.Time
}

func newRateLimiter(name string, count int, period time.Duration, unit string) *rateLimiter {
	return &rateLimiter{name: name, unit: unit, count: count, period: period, buckets: map[Account]*rate.Limiter{}}
}

func (l *rateLimiter) take(a Account, clock func() time.Time) error {
	if l.count == 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := clock()
	if now.Sub(l.pruned) > time.Minute { // a full bucket is the same as none
		l.pruned = now
		maps.DeleteFunc(l.buckets, func(_ Account, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(l.count) })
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
	return NewRateLimitError(l.name, wait, "the limit is %d %s", l.count, l.unit)
}

// limitRate applies the key and tenant rates.
func (g *Gate) limitRate(c *Principal) error {
	if cmp.Or(g.opt.KeyRate, g.opt.TenantRate) == 0 {
		return nil
	}
	if c.counted != nil && c.counted.Load() {
		return nil
	}
	err := g.limits.keys.take(Account{Key: c.Key.ID}, g.now)
	if err == nil && !c.IsPlatform() {
		err = g.limits.tenants.take(c.Account(), g.now)
	}
	if err == nil && c.counted != nil {
		c.counted.Store(true)
	}
	return err
}

// ReserveOutbound counts the caller's next call of an operation against the outbound
// limits before its input is decoded. given reports whether the input has a field.
// It is optional: without it, the use case counts the call.
func (g *Gate) ReserveOutbound(c *Principal, op *operation.Spec, given func(path string) bool) error {
	err := g.limitOutbound(c, op, given)
	if err == nil {
		c.prepaid = op
	}
	return err
}

// limitOutbound limits operations that send a request, resolve a name or run a
// program on demand.
func (g *Gate) limitOutbound(c *Principal, op *operation.Spec, given func(path string) bool) error {
	if !countsAsOutbound(c, op.Outbound, given) {
		return nil
	}
	if op.Outbound.Limit == operation.Tests {
		return g.limits.tests.take(c.Account(), g.now)
	}
	return g.limits.lookups.take(c.Account(), g.now)
}

func countsAsOutbound(c *Principal, rule operation.Outbound, given func(path string) bool) bool {
	if rule.Limit == operation.Unlimited {
		return false
	}
	if len(rule.Inputs) > 0 && !slices.ContainsFunc(rule.Inputs, given) {
		return false
	}
	switch rule.Callers {
	case operation.TenantsOnly:
		return c.Tenant() != ""
	case operation.EndUsersOnly:
		return c.endUser
	case operation.AllButAdmins:
		return !c.IsPlatform() || !c.May(surehook.PermAdmin)
	default:
		return true
	}
}

// AddReader counts a waiting reader of an inbox until release is called.
func (g *Gate) AddReader(a Account, inbox int64) (release func(), err error) {
	l := g.limits
	l.mu.Lock()
	defer l.mu.Unlock()
	if most := g.opt.InboxReaders; most > 0 && l.inboxReaders[inbox] >= most {
		return nil, NewRateLimitError(limitInboxReaders, time.Second, "the limit is %d concurrent readers of one inbox", most)
	}
	if most := g.opt.KeyReaders; most > 0 && l.accountReaders[a] >= most {
		return nil, NewRateLimitError(limitKeyReaders, time.Second, "the limit is %d concurrent readers for one tenant, partner or platform key", most)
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

// LimitTenant counts a request that a key makes for another account against that account's rate.
func (g *Gate) LimitTenant(account Account) error { return g.limits.tenants.take(account, g.now) }

// LimitChallenge counts the verification of a subscriber's callback. It charges the user first, so
// that one user cannot use up the account's share. perMinute is the limit that it applied last.
func (g *Gate) LimitChallenge(user, account Account) (perMinute int, err error) {
	if err := g.limits.challenges.take(user, g.now); err != nil {
		return g.limits.challenges.count, err
	}
	return g.limits.lookups.count, g.limits.lookups.take(account, g.now)
}
