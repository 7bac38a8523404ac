package expr

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// filterQueued decides about a queued delivery. Being queued proves nothing, because fan-out
// keeps the events for which a filter fails or is expensive. The delivery matches if any
// filter does that the endpoint has had since the event was accepted. Otherwise it is
// rejected if the filter of that time rejects it, and else the current filter decides.
func (v *Evaluator) filterQueued(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (Result, error) {
	current, err := v.Evaluate(ctx, Filter, ep, ev)
	if err != nil {
		return Result{}, err
	}
	if current.Matched || followsChanges(ep, ev) {
		return current, nil
	}
	first := earlierFilterOf(ep, ev)
	if first < 0 { // the filter is no longer known, and may have matched
		return Result{Matched: true}, nil
	}
	verdict := current
	for i := first; i < len(ep.EarlierFilters); i++ {
		source := ep.EarlierFilters[i].Filter
		if source == "" {
			return Result{Matched: true}, nil
		}
		result, err := v.evaluate(ctx, v.cached(Filter, ep, programKey{ep.Key, i + 1}, source), Filter, ep, ev)
		switch {
		case err != nil:
			return Result{}, err
		case result.Matched:
			return result, nil
		case i == first && result.Rejected():
			verdict = result
		}
	}
	return verdict, nil
}

// FilterAtAcceptance evaluates the filter that an endpoint had when an event was accepted.
// known is false if that filter or the event's data is gone, or if ctx ends first.
func (v *Evaluator) FilterAtAcceptance(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (result Result, known bool) {
	source := ep.Filter
	key := programKey{endpoint: ep.Key}
	if !followsChanges(ep, ev) {
		i := earlierFilterOf(ep, ev)
		if i < 0 {
			return Result{}, false
		}
		source = ep.EarlierFilters[i].Filter
		key = programKey{ep.Key, i + 1}
	}
	if source == "" {
		return Result{Matched: true}, true
	}
	if ev.Erased || ev.Damaged != "" {
		return Result{}, false
	}
	result, err := v.evaluate(ctx, v.cached(Filter, ep, key, source), Filter, ep, ev)
	return result, err == nil
}

// earlierFilterOf returns the index of the earlier filter under which an event was accepted, or -1.
func earlierFilterOf(ep *surehook.Endpoint, ev *surehook.Event) int {
	return slices.IndexFunc(ep.EarlierFilters, func(f surehook.EarlierFilter) bool {
		return follows(ev, f.AfterKey, f.From) && !follows(ev, f.LastKey, f.Until)
	})
}

// followsChanges reports whether an event was accepted under the endpoint's current filter.
func followsChanges(ep *surehook.Endpoint, ev *surehook.Event) bool {
	var last int64
	if n := len(ep.EarlierFilters); n > 0 {
		last = ep.EarlierFilters[n-1].LastKey
	}
	return follows(ev, last, ep.FilterChangedAt)
}

// follows reports whether an event was accepted after a change. The change's time decides
// only if its key is 0, as in data from 1.0.0.
func follows(ev *surehook.Event, key int64, at time.Time) bool {
	if key != 0 {
		return ev.Key > key
	}
	return ev.CreatedAt.Truncate(time.Millisecond).After(at)
}
