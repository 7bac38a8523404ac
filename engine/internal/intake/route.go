package intake

import (
	"slices"
	"sync"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
)

// routed is an event with the endpoints that it matches.
type routed struct {
	event     *surehook.Event
	endpoints []*surehook.Endpoint
	undecided []*surehook.Endpoint // those of endpoints whose filter may still reject the event
	failed    []int64              // replaces endpoints if the event has a Failure
}

// asFailed turns the deliveries into failed ones, except those that would only end a sentinel.
func (r routed) asFailed() routed {
	out := routed{event: r.event}
	for _, ep := range r.endpoints {
		if ep.Sentinel == nil || fanout.Wants(ep, r.event) {
			out.failed = append(out.failed, ep.Key)
		}
	}
	return out
}

// without leaves out the endpoints whose keys are listed.
func (r routed) without(keys []int64) routed {
	return routed{event: r.event, endpoints: without(r.endpoints, keys), undecided: without(r.undecided, keys)}
}

// route matches as many of the events as one transaction should take, and appends them
// to routes. It returns the oldest configuration version that it used.
func (ap *Appender) route(routes []routed, events []*surehook.Event, outbox *outboxRows) (_ []routed, version int64) {
	version = ap.Index.Version()
	routes = slices.Grow(routes, len(events))
	rows := 0
	for i, ev := range events {
		ap.Rules.settle(ev)
		r, v := ap.targets(ev)
		if outbox != nil && len(outbox.rows[i].NotFor) > 0 {
			r = r.without(outbox.rows[i].NotFor)
		}
		if rows > 0 && rows+len(r.endpoints) > appendRows {
			break
		}
		version = min(version, v)
		rows += min(len(r.endpoints), ap.Store.MaxTargets())
		if ev.Failure != "" {
			r = r.asFailed()
		}
		routes = append(routes, r)
	}
	return routes, version
}

// Match returns the endpoints that a new event is queued for, and their configuration version.
func (ap *Appender) Match(ev *surehook.Event) ([]*surehook.Endpoint, int64) {
	r, version := ap.targets(ev)
	return r.endpoints, version
}

// targets routes one event, which may name its endpoints.
func (ap *Appender) targets(ev *surehook.Event) (r routed, version int64) {
	r.event = ev
	if ev.Message == nil || !ev.Message.Directed {
		r.endpoints, version = ap.Index.Match(ev)
		r.endpoints, r.undecided = ap.Expressions.Select(r.endpoints, ev)
		return r, version
	}
	version = ap.Index.Version()
	for _, key := range ev.Message.Endpoints {
		if ep := ap.Index.Endpoint(key); ep != nil && ep.Tenant == ev.Tenant && endpointstate.Of(ep).Queues {
			r.endpoints = append(r.endpoints, ep)
		}
	}
	return r, version
}

// without returns the endpoints whose keys are not listed.
func without(eps []*surehook.Endpoint, keys []int64) []*surehook.Endpoint {
	out := make([]*surehook.Endpoint, 0, len(eps))
	for _, ep := range eps {
		if !slices.Contains(keys, ep.Key) {
			out = append(out, ep)
		}
	}
	return out
}

// reserve returns an event's targets. A scheduled event takes no place in memory.
func (ap *Appender) reserve(ev *surehook.Event, endpoints []*surehook.Endpoint) []storage.Target {
	if ev.DeliverAt.IsZero() {
		return ap.Lanes.Reserve(endpoints, ev.Size())
	}
	targets := make([]storage.Target, len(endpoints))
	for i, ep := range endpoints {
		// Every node is told, because this one may be gone when the time comes.
		targets[i] = storage.Target{EndpointKey: ep.Key, Inbox: ep.Inbox, Remote: true}
	}
	return targets
}

// sight records in each sentinel's target what the event means to the sentinel. An event
// that only ends a sentinel is not delivered, so its reservation is released.
func (ap *Appender) sight(ev *surehook.Event, endpoints []*surehook.Endpoint, targets []storage.Target) {
	var terminal func() bool
	for i, ep := range endpoints {
		if ep.Sentinel == nil {
			continue
		}
		if terminal == nil {
			terminal = sync.OnceValue(ev.Terminal)
		}
		t := &targets[i]
		if t.Match, _ = fanout.MatchSentinel(ep, ev, terminal); t.Match.Unwanted && t.Owned {
			ap.Lanes.Cancel(targets[i : i+1])
			t.Owned = false
		}
	}
}
