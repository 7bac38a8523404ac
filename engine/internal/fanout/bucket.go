package fanout

import (
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// maxListed is the number of event type patterns up to which a scope is searched
// linearly. Most scopes are that small, and maps would double their memory.
const maxListed = 48

// bucket holds one scope's queueing endpoints.
type bucket struct {
	listed  []*surehook.Endpoint
	byType  *typeIndex // replaces listed in a large scope
	watched *watched   // sentinels' endpoints, which are in neither; nil before the first

	subscribed subscriptionIndex // likewise for the sentinels of MCP subscriptions
}

func (b *bucket) add(e *surehook.Endpoint) {
	switch {
	case mcpevents.Is(e):
		if b.subscribed == nil {
			b.subscribed = subscriptionIndex{}
		}
		b.subscribed.add(e)
	case e.Sentinel != nil:
		if b.watched == nil {
			b.watched = newWatched()
		}
		b.watched.add(e)
	case b.byType != nil:
		b.byType.add(e)
	case len(e.EventTypes) > 0:
		b.listed = append(b.listed, e)
		b.indexIfLarge()
	}
}

func (b *bucket) indexIfLarge() {
	patterns := 0
	for _, e := range b.listed {
		patterns += len(e.EventTypes)
	}
	if patterns <= maxListed {
		return
	}
	b.byType = newTypeIndex()
	for _, e := range b.listed {
		b.byType.add(e)
	}
	b.listed = nil
}

func (b *bucket) remove(e *surehook.Endpoint) {
	b.listed = slices.DeleteFunc(b.listed, func(x *surehook.Endpoint) bool { return x.Key == e.Key })
	if b.byType != nil {
		b.byType.remove(e)
	}
	if b.watched != nil {
		b.watched.remove(e)
	}
	b.subscribed.remove(e)
}

func (b *bucket) empty() bool {
	return len(b.listed)+len(b.subscribed) == 0 && (b.byType == nil || b.byType.empty()) && (b.watched == nil || b.watched.empty())
}

func (b *bucket) match(ev *surehook.Event, out []*surehook.Endpoint) []*surehook.Endpoint {
	for _, e := range b.listed {
		if accept.MatchesType(e.EventTypes, ev.Type) && e.ID != ev.About && filters(e, ev) {
			out = append(out, e)
		}
	}
	if b.byType != nil {
		out = b.byType.match(ev, out)
	}
	if b.watched != nil && !surehook.IsOperational(ev.Type) {
		out = b.watched.match(ev, out)
	}
	return b.subscribed.match(ev, out)
}

// typeIndex holds endpoints by the pattern that finds them, so that an event
// looks at the endpoints of its type and not at all of them.
type typeIndex struct {
	all    map[int64]*surehook.Endpoint            // "*"
	exact  map[string]map[int64]*surehook.Endpoint // "order.paid"
	prefix map[string]map[int64]*surehook.Endpoint // "order." for "order.*"
}

func newTypeIndex() *typeIndex {
	return &typeIndex{
		all:    map[int64]*surehook.Endpoint{},
		exact:  map[string]map[int64]*surehook.Endpoint{},
		prefix: map[string]map[int64]*surehook.Endpoint{},
	}
}

func (t *typeIndex) empty() bool { return len(t.all)+len(t.exact)+len(t.prefix) == 0 }

func (t *typeIndex) add(e *surehook.Endpoint) {
	for _, p := range e.EventTypes {
		if p == "*" {
			t.all[e.Key] = e
		} else if stem, ok := accept.TypePrefix(p); ok {
			put(t.prefix, stem, e)
		} else {
			put(t.exact, p, e)
		}
	}
}

func (t *typeIndex) remove(e *surehook.Endpoint) {
	delete(t.all, e.Key)
	for _, p := range e.EventTypes {
		if stem, ok := accept.TypePrefix(p); ok {
			take(t.prefix, stem, e)
		} else {
			take(t.exact, p, e)
		}
	}
}

func (t *typeIndex) match(ev *surehook.Event, out []*surehook.Endpoint) []*surehook.Endpoint {
	out = keep(t.exact[ev.Type], ev, out)
	if surehook.IsOperational(ev.Type) {
		return out
	}
	out = keep(t.all, ev, out)
	if len(t.prefix) > 0 {
		for i, r := range ev.Type {
			if accept.TypeSeparator(r) {
				out = keep(t.prefix[ev.Type[:i+1]], ev, out)
			}
		}
	}
	return out
}

func keep(from map[int64]*surehook.Endpoint, ev *surehook.Event, out []*surehook.Endpoint) []*surehook.Endpoint {
	for _, e := range from {
		if e.ID != ev.About && filters(e, ev) {
			out = append(out, e)
		}
	}
	return out
}

func put(m map[string]map[int64]*surehook.Endpoint, name string, e *surehook.Endpoint) {
	if m[name] == nil {
		m[name] = map[int64]*surehook.Endpoint{}
	}
	m[name][e.Key] = e
}

func take(m map[string]map[int64]*surehook.Endpoint, name string, e *surehook.Endpoint) {
	delete(m[name], e.Key)
	if len(m[name]) == 0 {
		delete(m, name)
	}
}
