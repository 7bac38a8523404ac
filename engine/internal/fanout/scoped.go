package fanout

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
)

// scoped holds the facts that show whether an event's tenant was forgotten. Unlike the buckets,
// it includes disabled endpoints, whose events can be replayed later.
type scoped struct {
	patterns map[string]int               // the subscriptions of tenants' and partners' endpoints
	disabled map[int64]*surehook.Endpoint // the platform's endpoints that queue nothing
}

func newScoped() scoped {
	return scoped{patterns: map[string]int{}, disabled: map[int64]*surehook.Endpoint{}}
}

// count adds an endpoint if n is 1, and removes it if n is -1.
func (s scoped) count(e *surehook.Endpoint, n int) {
	state := endpointstate.Of(e)
	switch {
	case e.Sentinel != nil, state.Ended:
	case e.Scope() != surehook.ScopePlatform:
		for _, pattern := range e.EventTypes {
			if s.patterns[pattern] += n; s.patterns[pattern] == 0 {
				delete(s.patterns, pattern)
			}
		}
	case n < 0:
		delete(s.disabled, e.Key)
	case !state.Queues:
		s.disabled[e.Key] = e
	}
}

// CustomerSubscribes reports whether an endpoint of any tenant or partner subscribes to a published type.
func (x *Index) CustomerSubscribes(eventType string) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	patterns := x.scoped.patterns
	for i, r := range eventType {
		if accept.TypeSeparator(r) && patterns[eventType[:i+1]+"*"] > 0 {
			return true
		}
	}
	return patterns["*"]+patterns[eventType] > 0
}

// MatchDisabled returns the platform's endpoints that Match would return if they were enabled.
func (x *Index) MatchDisabled(ev *surehook.Event) []*surehook.Endpoint {
	x.mu.RLock()
	defer x.mu.RUnlock()
	var out []*surehook.Endpoint
	for _, e := range x.scoped.disabled {
		if Wants(e, ev) {
			out = append(out, e)
		}
	}
	return out
}
