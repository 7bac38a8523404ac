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
	accepted := ev.CreatedAt.Truncate(time.Millisecond)
	if current.Matched || accepted.After(ep.FilterChangedAt) {
		return current, nil
	}
	first := slices.IndexFunc(ep.EarlierFilters, func(f surehook.EarlierFilter) bool {
		return accepted.After(f.From) && !accepted.After(f.Until)
	})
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
