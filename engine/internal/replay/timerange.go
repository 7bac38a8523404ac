package replay

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Limits of Select, because a range with few matching events may be wide.
const (
	maxReplayScan = 20_000 // events examined
	maxReplayTime = 3 * time.Second
)

var errReplayWide = surehook.Invalid("since", "the time range has too many events for one request; narrow it, or start a background replay")

// Range selects events by time. The fields are those of engine.ReplayRequest.
type Range struct {
	Since, Until, AcceptedSince time.Time
	Status, Partner             string
	Permit                      func(eventType string) error
}

// Allow returns the error of Permit, if that is set.
func (r Range) Allow(eventType string) error {
	if r.Permit == nil {
		return nil
	}
	return r.Permit(eventType)
}

// Selection is the events that a replay queues, and the undelivered ones that it cannot queue.
type Selection struct {
	Keys    []int64
	LeftOut surehook.LeftOut
}

func (s *Selection) add(more Selection) {
	s.Keys = append(s.Keys, more.Keys...)
	s.LeftOut = s.LeftOut.Plus(more.LeftOut)
}

// Select returns the events of a replay of a range. It fails with an invalid request if they
// are more than limit, or if the search takes too long.
func (fd *Finder) Select(ctx context.Context, ep *surehook.Endpoint, req Range, limit int) (Selection, error) {
	bounded, cancel := context.WithTimeout(ctx, maxReplayTime)
	defer cancel()
	first, err := fd.KeyBefore(ctx, ep, req.AcceptedSince)
	if err != nil {
		return Selection{}, err
	}
	selected, err := fd.selectAfter(bounded, ep, req, first, limit)
	if timedOut(ctx, bounded, err) {
		return Selection{}, errReplayWide
	}
	return selected, err
}

func (fd *Finder) selectAfter(ctx context.Context, ep *surehook.Endpoint, req Range, first int64, limit int) (selected Selection, _ error) {
	err := fd.ScheduledLetters(ctx, ep, req, first, func(found Selection) error {
		selected.add(found)
		return ctx.Err()
	})
	if err != nil {
		return selected, err
	}
	for after, seen := first, 0; seen < maxReplayScan; seen += scanStep {
		step, err := fd.nextInRange(ctx, ep, req, fd.filter(ep, req), after)
		if err != nil {
			return selected, err
		}
		selected.add(step.Selection)
		if len(selected.Keys) > limit {
			return selected, surehook.Invalid("since", fmt.Sprintf("more than %d events match; narrow the time range, or start a background replay", limit))
		}
		if step.final {
			return selected, nil
		}
		after = step.cursor
	}
	return selected, errReplayWide
}

// nextInRange selects from the next events of a range that follow a key.
func (fd *Finder) nextInRange(ctx context.Context, ep *surehook.Endpoint, req Range, filter storage.ReplayFilter, after int64) (replayStep, error) {
	s, err := fd.newSelector(ctx, ep)
	if err != nil {
		return replayStep{}, err
	}
	page, err := fd.Store.Replayable(ctx, ep.Key, filter, after, scanStep)
	if err != nil {
		return replayStep{}, err
	}
	step := replayStep{cursor: after, scanned: len(page), final: len(page) < scanStep}
	if len(page) > 0 {
		step.cursor = page[len(page)-1].Key
	}
	if step.Selection, err = s.inRange(ctx, req, page); err != nil {
		return replayStep{}, err
	}
	if req.Status != "missed" && req.Status != "dead" {
		return step, nil
	}
	if step.final {
		step.cursor = max(step.cursor, filter.LastKey) // the store applies only a step that moves the cursor
	} else {
		filter.LastKey = step.cursor
	}
	step.LeftOut.Unavailable, err = s.countUnavailable(ctx, filter, after, math.MaxInt)
	return step, err
}

// inRange selects from the events that the store has found for a range.
func (s *selector) inRange(ctx context.Context, req Range, events []*surehook.Event) (selected Selection, _ error) {
	events = slices.DeleteFunc(events, func(ev *surehook.Event) bool { return req.Partner != "" && ev.Partner != req.Partner })
	all, err := s.judge(ctx, events)
	if err != nil {
		return selected, err
	}
	for _, ev := range all {
		if ev.sendable() {
			if err := req.Allow(ev.Type); err != nil {
				return selected, err
			}
			selected.Keys = append(selected.Keys, ev.Key)
			continue
		}
		undelivered, err := s.undeliveredIn(ctx, req, ev)
		if err != nil {
			return selected, err
		}
		if undelivered {
			selected.LeftOut = selected.LeftOut.Plus(ev.leftOut)
		}
	}
	return selected, nil
}

// undeliveredIn reports whether a range has found an event because the endpoint should have received it.
func (s *selector) undeliveredIn(ctx context.Context, req Range, ev judged) (bool, error) {
	switch {
	case ev.ScheduleStatus(s.finder.StoreNow()) != "":
		return false, nil
	case req.Status == "dead", req.Status == "failed":
		return true, nil
	case req.Status == "missed" && !ev.CreatedAt.Before(s.ep.CreatedAt):
		return s.wantedThen(ctx, ev)
	}
	return false, nil
}

// ScheduledLetters passes visit the scheduled events that a replay of missed events includes
// although they were accepted before req.AcceptedSince: their time came later, and their
// deliveries failed. last is the key of the last event that was accepted before then.
func (fd *Finder) ScheduledLetters(ctx context.Context, ep *surehook.Endpoint, req Range, last int64, visit func(Selection) error) error {
	if req.Status != "missed" || last == 0 {
		return nil
	}
	s, err := fd.newSelector(ctx, ep)
	if err != nil {
		return err
	}
	filter := fd.filter(ep, req)
	filter.Status = "dead"
	for after := int64(0); after < last; {
		page, err := fd.Store.Replayable(ctx, ep.Key, filter, after, scanStep)
		if err != nil {
			return err
		}
		after = last
		if len(page) == scanStep {
			after = page[scanStep-1].Key
		}
		selected, err := s.inRange(ctx, req, slices.DeleteFunc(page, func(ev *surehook.Event) bool {
			return ev.Key > last || ev.DeliverAt.Before(req.AcceptedSince.Truncate(time.Millisecond))
		}))
		if err != nil {
			return err
		}
		if err := visit(selected); err != nil {
			return err
		}
	}
	return nil
}
