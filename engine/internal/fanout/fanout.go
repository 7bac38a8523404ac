// Package fanout chooses the endpoints of an event. New events, replays and
// catch-ups all ask the same function, so they can't disagree.
package fanout

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// Index holds the endpoints of one configuration version. It is safe for
// concurrent use.
type Index struct {
	mu        sync.RWMutex
	version   int64
	byKey     map[int64]*surehook.Endpoint
	scopes    map[scope]*bucket
	partner   map[string]string // tenant → partner
	moves     int64             // goes up when a tenant's partner changes
	watches   map[scope]int     // how many sentinels each has, but for those that ended
	sentinels map[surehook.SentinelStatus]int
	damaged   map[int64]*surehook.Endpoint

	subscriptions map[int64]*surehook.Endpoint // see Subscriptions
	scoped        scoped
}

type scope struct{ tenant, partner string }

func scopeOf(e *surehook.Endpoint) scope {
	if e.Tenant != "" {
		return scope{tenant: e.Tenant}
	}
	return scope{partner: e.Partner}
}

// New makes an empty index.
func New() *Index {
	return &Index{
		byKey:   make(map[int64]*surehook.Endpoint),
		scopes:  make(map[scope]*bucket),
		partner: make(map[string]string),
		damaged: make(map[int64]*surehook.Endpoint),
		watches: make(map[scope]int), sentinels: make(map[surehook.SentinelStatus]int),
		subscriptions: make(map[int64]*surehook.Endpoint),
		scoped:        newScoped(),
	}
}

// Version is the configuration version that Match speaks for.
func (x *Index) Version() int64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.version
}

// Apply takes changed endpoints in, tombstones included. Changes that were
// applied before are harmless, and so are older ones.
func (x *Index) Apply(changed []*surehook.Endpoint, version int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if version < x.version {
		return
	}
	for _, e := range changed {
		if old := x.byKey[e.Key]; old != nil {
			if old.Version > e.Version {
				continue
			}
			x.remove(old)
		}
		if !e.Deleted {
			x.add(e)
		}
	}
	x.version = version
}

// Replace takes over the contents of next, which must not be used afterwards. Unlike
// Apply, it accepts older versions.
func (x *Index) Replace(next *Index) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.version = next.version
	x.byKey = next.byKey
	x.scopes = next.scopes
	x.partner = next.partner
	x.watches = next.watches
	x.sentinels = next.sentinels
	x.damaged = next.damaged
	x.subscriptions = next.subscriptions
	x.scoped = next.scoped
	x.moves++
}

// Endpoints returns a copy of the endpoints by key.
func (x *Index) Endpoints() map[int64]*surehook.Endpoint {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return maps.Clone(x.byKey)
}

// Len returns the number of endpoints, including sentinels.
func (x *Index) Len() int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return len(x.byKey)
}

// Damaged returns the endpoints whose stored settings cannot be decoded, oldest first.
func (x *Index) Damaged() []*surehook.Endpoint {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return slices.SortedFunc(maps.Values(x.damaged), func(a, b *surehook.Endpoint) int { return cmp.Compare(a.Key, b.Key) })
}

// SetPartner tells which partner a tenant belongs to; "" for none.
func (x *Index) SetPartner(tenant, partner string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.partner[tenant] != partner {
		x.moves++
	}
	if partner == "" {
		delete(x.partner, tenant)
		return
	}
	x.partner[tenant] = partner
}

// Moves goes up when a tenant's partner changes.
func (x *Index) Moves() int64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.moves
}

// Partner gives the partner that a tenant belongs to; "" for none.
func (x *Index) Partner(tenant string) string {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.partner[tenant]
}

// PartnerOf gives the partner whose endpoint this is, or whose tenant's; "" for
// none.
func (x *Index) PartnerOf(e *surehook.Endpoint) string {
	if e.Tenant != "" {
		return x.Partner(e.Tenant)
	}
	return e.Partner
}

func (x *Index) add(e *surehook.Endpoint) {
	x.byKey[e.Key] = e
	x.count(e, 1)
	x.scoped.count(e, 1)
	if mcpevents.Is(e) && e.Sentinel.Status != surehook.SentinelExpired {
		x.subscriptions[e.Key] = e
	}
	if len(e.Damaged) > 0 {
		x.damaged[e.Key] = e
	}
	if !endpointstate.Of(e).Queues {
		return
	}
	b := x.scopes[scopeOf(e)]
	if b == nil {
		b = &bucket{}
		x.scopes[scopeOf(e)] = b
	}
	b.add(e)
}

func (x *Index) remove(e *surehook.Endpoint) {
	delete(x.byKey, e.Key)
	delete(x.damaged, e.Key)
	delete(x.subscriptions, e.Key)
	x.count(e, -1)
	x.scoped.count(e, -1)
	b := x.scopes[scopeOf(e)]
	if b == nil {
		return
	}
	b.remove(e)
	if b.empty() {
		delete(x.scopes, scopeOf(e)) // tenants come and go
	}
}

// Retire keeps events from sentinels that have ended, until the configuration says
// so itself. What it has taken already stays.
func (x *Index) Retire(endpoints []int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, key := range endpoints {
		if e := x.byKey[key]; e != nil {
			if b := x.scopes[scopeOf(e)]; b != nil && b.watched != nil {
				b.watched.remove(e)
			}
		}
	}
}

// count counts a sentinel: of all by its status, and of its scope if it lives.
func (x *Index) count(e *surehook.Endpoint, n int) {
	if e.Sentinel == nil {
		return
	}
	x.sentinels[e.SentinelStatus()] += n
	if !e.Sentinel.EndedAt.IsZero() {
		return
	}
	if x.watches[scopeOf(e)] += n; x.watches[scopeOf(e)] == 0 {
		delete(x.watches, scopeOf(e))
	}
}

// Sentinels counts them by their status.
func (x *Index) Sentinels() map[surehook.SentinelStatus]int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return maps.Clone(x.sentinels)
}

// HasEndpoints reports whether a tenant has endpoints that get events.
func (x *Index) HasEndpoints(tenant string) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.scopes[scope{tenant: tenant}] != nil
}

// HasSentinels reports whether any endpoint belongs to a sentinel, ended or not.
func (x *Index) HasSentinels() bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, n := range x.sentinels {
		if n > 0 {
			return true
		}
	}
	return false
}

// Watches counts the sentinels of an endpoint's scope that haven't ended.
func (x *Index) Watches(e *surehook.Endpoint) int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.watches[scopeOf(e)]
}

// Endpoint gives an endpoint as of the current version; nil if there is none.
func (x *Index) Endpoint(key int64) *surehook.Endpoint {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.byKey[key]
}

// Match gives the endpoints that an event is queued for, in key order, and
// the configuration version that this holds for.
func (x *Index) Match(ev *surehook.Event) ([]*surehook.Endpoint, int64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if ev.Type == surehook.TypeTest {
		return nil, x.version
	}
	var out []*surehook.Endpoint
	for _, s := range visible(ev) {
		if b := x.scopes[s]; b != nil {
			out = b.match(ev, out)
		}
	}
	if ev.WebhookIDs != nil {
		out = slices.DeleteFunc(out, func(e *surehook.Endpoint) bool { return ForOthers(e, ev) })
	}
	slices.SortFunc(out, func(a, b *surehook.Endpoint) int { return cmp.Compare(a.Key, b.Key) })
	return slices.Compact(out), x.version // an endpoint may match by several patterns
}

// visible lists the scopes that can see an event.
func visible(ev *surehook.Event) []scope {
	s := make([]scope, 1, 3) // the platform sees every event
	// What tells of an endpoint isn't for its tenant.
	if ev.Tenant != "" && ev.Type != surehook.TypeDisabled {
		s = append(s, scope{tenant: ev.Tenant})
	}
	if ev.Partner != "" {
		s = append(s, scope{partner: ev.Partner})
	}
	return s
}

// Wants tells whether one endpoint would get an event, whether or not it is
// enabled: replay asks this.
func Wants(e *surehook.Endpoint, ev *surehook.Event) bool {
	if !Addresses(e, ev) {
		return false
	}
	if e.Sentinel != nil {
		what, _ := MatchSentinel(e, ev, ev.Terminal)
		return !what.Unwanted && !surehook.IsOperational(ev.Type)
	}
	return accept.MatchesType(e.EventTypes, ev.Type) && filters(e, ev)
}

// WantsUnderAnySubject reports whether e is a sentinel that would want an event if its clauses
// had other subjects. An MCP subscriber's limits still apply.
func WantsUnderAnySubject(e *surehook.Endpoint, ev *surehook.Event) bool {
	switch {
	case e.Sentinel == nil, !Addresses(e, ev):
		return false
	case mcpevents.Is(e):
		return mcpevents.Permits(e, ev)
	}
	return slices.ContainsFunc(e.Sentinel.Match, func(c surehook.Clause) bool { return c.MatchesType(ev.Type) })
}

// Addresses reports whether an endpoint could get an event with any subscription.
func Addresses(e *surehook.Endpoint, ev *surehook.Event) bool {
	if ev.Type == surehook.TypeTest || e.ID == ev.About {
		return false
	}
	return !ForOthers(e, ev) && slices.Contains(visible(ev), scopeOf(e))
}

// ForOthers reports whether an event names its endpoints, and e is not among them.
func ForOthers(e *surehook.Endpoint, ev *surehook.Event) bool {
	return ev.WebhookIDs != nil && !slices.Contains(ev.WebhookIDs, e.ID)
}

// filters checks what the buckets don't: subjects and identities.
func filters(e *surehook.Endpoint, ev *surehook.Event) bool {
	return accept.MatchesIdentity(e.Identities, ev.Identity) && accept.MatchesSubjects(e.Subjects, ev.Subjects)
}
