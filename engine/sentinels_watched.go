package engine

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
)

// watchFinder matches events against sentinels without storing them.
type watchFinder struct {
	reload func(context.Context) error
	index  *fanout.Index
}

// watched implements engineparts.Common.Watched.
func (f watchFinder) watched(ctx context.Context, ev surehook.Event) (bool, error) {
	if err := f.reload(ctx); err != nil {
		return false, err
	}
	ev.Partner = f.index.Partner(ev.Tenant)
	endpoints, _ := f.index.Match(&ev)
	asks := func(c surehook.Clause) bool {
		return len(c.Types) > 0 && c.MatchesType(ev.Type) && slices.ContainsFunc(ev.Subjects, c.MatchesSubject)
	}
	return slices.ContainsFunc(endpoints, func(ep *surehook.Endpoint) bool {
		return ep.Sentinel != nil && slices.ContainsFunc(ep.Sentinel.Match, asks)
	}), nil
}
