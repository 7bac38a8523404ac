package replay

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
)

// Undelivered is documented as engine.Undelivered.
type Undelivered struct {
	Pending, Failed, Skipped count.Count
	LeftOut                  surehook.LeftOut
}

// CountUndelivered counts up to limit of each kind of undelivered event.
func (fd *Finder) CountUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int) (Undelivered, error) {
	if ep.Pulled() {
		return Undelivered{}, nil
	}
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	c := undeliveredCount{limit: limit, byStatus: map[string]int{}}
	err := c.run(bounded, fd, ep, partner)
	late := timedOut(ctx, bounded, err)
	if err != nil && !late {
		return Undelivered{}, fmt.Errorf("counting undelivered events: %w", err)
	}
	of := func(status string) count.Count {
		return count.UpTo(c.byStatus[status], limit).Plus(count.Of(0, late))
	}
	return Undelivered{Pending: of(storage.StatusPending), Failed: of(storage.StatusDeadLetter), Skipped: of(storage.StatusUnsent), LeftOut: c.leftOut}, nil
}

// undeliveredCount counts each status until it exceeds the limit, so that many events of one do not hide the others.
type undeliveredCount struct {
	limit    int
	byStatus map[string]int
	leftOut  surehook.LeftOut
}

func (c *undeliveredCount) run(ctx context.Context, fd *Finder, ep *surehook.Endpoint, partner string) error {
	search, err := fd.newUndeliveredSearch(ctx, ep, Range{Partner: partner}, fd.StoreNow())
	if err != nil {
		return err
	}
	search.needed = c.needed
	for after := int64(0); after < math.MaxInt64; {
		var page []undeliveredEvent
		if page, after, err = search.next(ctx, after, math.MaxInt64); err != nil {
			return err
		}
		for _, ev := range page {
			if ev.ScheduleStatus(fd.StoreNow()) != surehook.Scheduled {
				c.add(ev.status, ev.leftOut)
			}
		}
	}
	if c.needed(storage.StatusDeadLetter) == 0 {
		return nil // the next search would read every dead letter, and change no count
	}
	unavailable, err := search.countUnavailable(ctx, search.filter(math.MaxInt64), 0, c.limit)
	for range unavailable {
		c.add(storage.StatusDeadLetter, surehook.LeftOut{Unavailable: 1})
	}
	return err
}

// needed returns how many more events of a status would exceed the limit.
func (c *undeliveredCount) needed(status string) int { return max(c.limit+1-c.byStatus[status], 0) }

func (c *undeliveredCount) add(status string, leftOut surehook.LeftOut) {
	c.byStatus[status]++
	if c.byStatus[status] <= c.limit {
		c.leftOut = c.leftOut.Plus(leftOut)
	}
}

// undeliveredSearch reads an endpoint's undelivered events in the order of their keys. It
// reads other events only from the periods in which the endpoint was disabled, so its
// cost does not depend on the history of successful deliveries.
type undeliveredSearch struct {
	*selector
	within  Range
	horizon time.Time
	ranges  []keyRange              // of the disabled periods that no job has recovered; ascending and disjoint
	needed  func(status string) int // if set, returns how many more events of a status the caller wants
}

// keyRange holds the keys above after, up to and including last.
type keyRange struct{ after, last int64 }

type undeliveredEvent struct {
	judged
	status string // storage.StatusPending, StatusDeadLetter or StatusUnsent
}

func (fd *Finder) newUndeliveredSearch(ctx context.Context, ep *surehook.Endpoint, within Range, started time.Time) (*undeliveredSearch, error) {
	horizon, err := fd.recoveryHorizon(ctx, started)
	if err != nil {
		return nil, err
	}
	since := horizon
	if !since.IsZero() {
		since = since.Add(-surehook.MaxScheduleAhead) // the window of a scheduled event starts later
	}
	periods, err := fd.Store.DisabledPeriods(ctx, ep.Key, since)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(periods, func(a, b storage.Period) int { return cmp.Compare(a.After, b.After) })
	s := &undeliveredSearch{within: within, horizon: horizon}
	if s.selector, err = fd.newSelector(ctx, ep); err != nil {
		return nil, err
	}
	var floor int64
	for _, p := range periods {
		if p.Recovered || p.Last <= floor {
			continue
		}
		s.ranges = append(s.ranges, keyRange{max(p.After, floor), p.Last})
		floor = p.Last
	}
	return s, nil
}

// filter selects the search's events up to a key, whatever their status.
func (s *undeliveredSearch) filter(last int64) storage.ReplayFilter {
	filter := s.finder.filter(s.ep, s.within)
	filter.Horizon = s.horizon
	filter.LastKey = last
	return filter
}

// readSize returns how many events of a status to read at once. It allows for events that are then dropped.
func (s *undeliveredSearch) readSize(status string) int {
	const spare = 50
	if s.needed == nil {
		return scanStep
	}
	if n := s.needed(status); n > 0 {
		return min(n+spare, scanStep)
	}
	return 0
}

// next returns the first undelivered events with keys above after and up to last, and the
// key up to which it has searched. The search is complete when that key is last.
func (s *undeliveredSearch) next(ctx context.Context, after, last int64) (page []undeliveredEvent, searched int64, err error) {
	// A full read lowers last, so that a sparse status is not searched further than a dense one.
	read := func(status string, keys keyRange) error {
		filter := s.filter(min(last, keys.last))
		filter.Status = status
		from := max(after, keys.after)
		limit := s.readSize(status)
		if from >= filter.LastKey || limit == 0 {
			return nil
		}
		events, err := s.finder.Store.Replayable(ctx, s.ep.Key, filter, from, limit)
		for _, ev := range events {
			page = append(page, undeliveredEvent{judged{Event: ev}, status})
		}
		if len(events) == limit {
			last = events[limit-1].Key
		}
		return err
	}
	// A delivery goes from pending to dead, so in this order none slips between the reads.
	for _, status := range []string{storage.StatusPending, storage.StatusDeadLetter} {
		if err := read(status, keyRange{after, last}); err != nil {
			return nil, 0, err
		}
	}
	for _, keys := range s.ranges {
		if err := read(storage.StatusUnsent, keys); err != nil {
			return nil, 0, err
		}
	}
	page = slices.DeleteFunc(page, func(ev undeliveredEvent) bool { return ev.Key > last })
	slices.SortStableFunc(page, func(a, b undeliveredEvent) int { return cmp.Compare(a.Key, b.Key) })
	page = slices.CompactFunc(page, func(a, b undeliveredEvent) bool { return a.Key == b.Key })
	page, err = s.judgePage(ctx, page)
	return page, last, err
}

// judgePage drops the events that were never meant for the endpoint, and marks those that it no longer
// selects. Pending deliveries can always be sent, because they will be attempted anyway.
func (s *undeliveredSearch) judgePage(ctx context.Context, page []undeliveredEvent) ([]undeliveredEvent, error) {
	var ended []*surehook.Event
	for _, ev := range page {
		if ev.status != storage.StatusPending {
			ended = append(ended, ev.Event)
		}
	}
	verdicts, err := s.judge(ctx, ended)
	if err != nil {
		return nil, err
	}
	var kept []undeliveredEvent
	for _, ev := range page {
		if ev.status != storage.StatusPending {
			ev.judged = verdicts[0]
			verdicts = verdicts[1:]
		}
		meant := true
		if ev.status == storage.StatusUnsent {
			if meant, err = s.wantedThen(ctx, ev.judged); err != nil {
				return nil, err
			}
		}
		if meant {
			kept = append(kept, ev)
		}
	}
	return kept, nil
}
