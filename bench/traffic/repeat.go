package traffic

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook/bench/binaries"
)

// series collects the runs of one binary on one store.
type series struct {
	store   string
	binary  binaries.Binary
	against *series // the other build on the same store; may be nil
	other   bool    // this series is another's against
	runs    []Result
}

// newSeries returns the series of a scenario, in the order of the first run.
func (e *environment) newSeries() (all []*series) {
	for _, store := range e.stores() {
		measured := &series{store: store, binary: e.tree}
		all = append(all, measured)
		if e.Against != "" {
			measured.against = &series{store: store, binary: e.other, other: true}
			all = append(all, measured.against)
		}
	}
	if e.Suite.headline {
		all = append(all, &series{store: storeLimit, binary: e.limit})
	}
	return all
}

// repeat runs a scenario, and returns one result for each store. Stores and builds take turns,
// and their order reverses from run to run, so that a change in the machine's speed affects all of them.
func (e *environment) repeat(ctx context.Context, s scenario) (results []Result, err error) {
	all := e.newSeries()
	order := slices.Clone(all)
	for run := range e.Runs {
		for _, next := range order {
			label := s.name + " " + next.label()
			fmt.Fprintf(e.progress, "%s, run %d of %d\n", label, run+1, e.Runs)
			result, err := e.runOnce(ctx, s, next)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", label, err)
			}
			next.runs = append(next.runs, result)
		}
		slices.Reverse(order)
	}
	for _, measured := range all {
		if !measured.other {
			results = append(results, measured.summary())
		}
	}
	return results, nil
}

func (e *environment) runOnce(ctx context.Context, s scenario, on *series) (Result, error) {
	t := &trial{
		Result:  Result{Scenario: s.name, Store: on.store, Params: s.defaults.with(e.Override), Pass: true},
		env:     e,
		binary:  on.binary.Path,
		logName: s.name + "-" + on.store,
	}
	t.customized = e.Override.changes(s.defaults)
	if on.other {
		t.logName += "-" + on.binary.Name
	}
	if err := s.run(ctx, t); err != nil {
		return Result{}, err
	}
	if !e.Suite.headline {
		return t.Result, nil
	}
	if missing := t.metric("missing").Value; missing > 0 {
		return Result{}, fmt.Errorf("%s accepted events did not arrive", missing)
	}
	return t.Result, nil
}

func (s *series) label() string {
	switch {
	case s.store == storeLimit:
		return "with " + s.binary.Name
	case s.other:
		return "on " + s.store + " with " + s.binary.Name
	default:
		return "on " + s.store
	}
}

func (s *series) summary() Result {
	result := summarize(s.runs)
	if s.against != nil {
		result.compareWith(summarize(s.against.runs))
	}
	return result
}
