package fanout

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// MatchSentinel is storage.MatchSentinel for any sentinel's endpoint. An MCP subscription also
// selects by identity, and can match events that have no subject or are scheduled.
func MatchSentinel(e *surehook.Endpoint, ev *surehook.Event, terminal func() bool) (storage.SentinelMatch, bool) {
	if !mcpevents.Is(e) {
		return storage.MatchSentinel(e.Sentinel, ev, terminal)
	}
	selects := func(c surehook.Clause) bool { return mcpevents.HasSubject(ev, c.Subject) }
	if !mcpevents.Permits(e, ev) || !slices.ContainsFunc(e.Sentinel.Match, selects) {
		return storage.SentinelMatch{Sentinel: true, Unwanted: true}, false
	}
	// A scheduled event gets an ordinary delivery, because the sentinel's count would reveal it early.
	return storage.SentinelMatch{Sentinel: ev.DeliverAt.IsZero()}, true
}

// subscribed holds one scope's MCP subscriptions to one event type, so that an event costs
// nothing for the subscriptions of other types, identities or subjects.
type subscribed struct {
	byIdentity map[string]map[int64]*surehook.Endpoint
	bySubject  *watched // those that name no identity
}

// subscriptionIndex holds one scope's MCP subscriptions by event type.
type subscriptionIndex map[string]*subscribed

func (x subscriptionIndex) add(e *surehook.Endpoint) {
	if !e.Sentinel.Status.Matches() {
		return
	}
	for _, name := range e.EventTypes {
		if x[name] == nil {
			x[name] = &subscribed{byIdentity: map[string]map[int64]*surehook.Endpoint{}, bySubject: newWatched()}
		}
		for _, identity := range e.Identities {
			put(x[name].byIdentity, identity, e)
		}
		if len(e.Identities) == 0 {
			x[name].bySubject.add(e)
		}
	}
}

func (x subscriptionIndex) remove(e *surehook.Endpoint) {
	for _, name := range e.EventTypes {
		s := x[name]
		if s == nil {
			continue
		}
		for _, identity := range e.Identities {
			take(s.byIdentity, identity, e)
		}
		s.bySubject.remove(e)
		if len(s.byIdentity) == 0 && s.bySubject.empty() {
			delete(x, name)
		}
	}
}

func (x subscriptionIndex) match(ev *surehook.Event, out []*surehook.Endpoint) []*surehook.Endpoint {
	s := x[ev.Type]
	if s == nil {
		return out
	}
	out = sights(s.byIdentity[ev.Identity], ev, ev.Terminal, out)
	if len(ev.Subjects) == 0 {
		return sights(s.bySubject.prefix[""], ev, ev.Terminal, out)
	}
	return s.bySubject.match(ev, out)
}

// Subscriptions returns the MCP subscriptions that are not marked as expired, and for which keep
// holds. keep must not call the index.
func (x *Index) Subscriptions(keep func(*surehook.Endpoint) bool) []*surehook.Endpoint {
	x.mu.RLock()
	defer x.mu.RUnlock()
	var kept []*surehook.Endpoint
	for _, e := range x.subscriptions {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}
