package replay

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/storage"
)

// selector judges stored events for one endpoint. The endpoint's settings at the time of an event
// decide whether the event is undelivered, and its current settings whether it can be sent.
type selector struct {
	finder  *Finder
	ep      *surehook.Endpoint
	history storage.SubscriptionHistory
}

func (fd *Finder) newSelector(ctx context.Context, ep *surehook.Endpoint) (*selector, error) {
	history, err := fd.Store.SubscriptionHistory(ctx, ep.Key)
	return &selector{finder: fd, ep: ep, history: history}, err
}

// judged is an event with the verdict of its endpoint's current settings.
type judged struct {
	*surehook.Event
	leftOut surehook.LeftOut // zero if the event can be sent, and otherwise 1 for the reason
}

func (j judged) sendable() bool { return j.leftOut == surehook.LeftOut{} }

// judge applies the endpoint's current subscription and filter.
func (s *selector) judge(ctx context.Context, events []*surehook.Event) ([]judged, error) {
	subscribed, err := s.finder.Subscribed(ctx, s.ep, events...)
	if err != nil {
		return nil, err
	}
	out := make([]judged, len(events))
	for i, ev := range events {
		out[i].Event = ev
		if !subscribed[ev.Key] {
			out[i].leftOut.Unsubscribed = 1
			continue
		}
		wanted, err := s.finder.filterAcceptsInRange(ctx, s.ep, ev)
		if err != nil {
			return nil, err
		}
		if !wanted {
			out[i].leftOut.Filtered = 1
		}
	}
	return out, nil
}

// wantedThen reports whether the endpoint's subscription and filter selected an event when it was accepted.
func (s *selector) wantedThen(ctx context.Context, ev judged) (bool, error) {
	then := s.history.At(s.ep, ev.Key)
	if then == s.ep && s.ep.FilterChangedAt.IsZero() {
		return ev.sendable(), nil
	}
	if !fanout.Wants(then, ev.Event) {
		return false, nil
	}
	return s.finder.FilterAcceptedThen(ctx, s.ep, ev.Event)
}

// FilterAcceptedThen implements engineparts.Router.
func (fd *Finder) FilterAcceptedThen(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error) {
	neverFiltered := ep.Filter == "" && ep.FilterChangedAt.IsZero()
	if neverFiltered || ev.ScheduleStatus(fd.StoreNow()) == surehook.Scheduled { // see filterAcceptsInRange
		return true, nil
	}
	ev, err := fd.withData(ctx, ev)
	if ev == nil {
		return false, err
	}
	result, known := fd.Expressions.FilterAtAcceptance(ctx, ep, ev)
	return !known || !result.Rejected(), ctx.Err()
}

// countUnavailable counts up to about limit of the failed deliveries that no replay can send,
// among the events with keys above after and up to filter.LastKey.
func (s *selector) countUnavailable(ctx context.Context, filter storage.ReplayFilter, after int64, limit int) (n int, err error) {
	filter.Status = storage.StatusUnavailable
	for n <= limit {
		page, err := s.finder.Store.Replayable(ctx, s.ep.Key, filter, after, scanStep)
		if err != nil {
			return n, err
		}
		for _, ev := range page {
			after = ev.Key
			if ev.ScheduleStatus(s.finder.StoreNow()) == "" { // a tenant must not learn of a scheduled event
				n++
			}
		}
		if len(page) < scanStep {
			break
		}
	}
	return n, nil
}
