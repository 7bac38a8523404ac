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
)

// Undelivered is documented as engine.Undelivered.
type Undelivered struct {
	Pending, Failed, Skipped int
	More                     bool
}

// CountUndelivered counts up to limit of the events that a job would send now.
func (fd *Finder) CountUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int) (Undelivered, error) {
	var count Undelivered
	if ep.Pulled() {
		return count, nil
	}
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	err := fd.countUndelivered(bounded, ep, partner, limit, &count)
	if timedOut(ctx, bounded, err) {
		count.More = true
		return count, nil
	}
	if err != nil {
		return count, fmt.Errorf("counting undelivered events: %w", err)
	}
	return count, nil
}

func (fd *Finder) countUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int, count *Undelivered) error {
	search, err := fd.newUndeliveredSearch(ctx, ep, partner, fd.StoreNow())
	if err != nil {
		return err
	}
	byStatus := map[string]*int{storage.StatusPending: &count.Pending, storage.StatusDeadLetter: &count.Failed, storage.StatusUnsent: &count.Skipped}
	for after := int64(0); after < math.MaxInt64; {
		var page []undeliveredEvent
		page, after, err = search.next(ctx, after, math.MaxInt64)
		if err != nil {
			return err
		}
		for _, ev := range page {
			if ev.ScheduleStatus(fd.StoreNow()) == surehook.Scheduled {
				continue
			}
			if count.Pending+count.Failed+count.Skipped == limit {
				count.More = true
				return nil
			}
			*byStatus[ev.status]++
		}
	}
	return nil
}

// undeliveredSearch reads an endpoint's undelivered events in the order of their keys. It
// reads other events only from the periods in which the endpoint was disabled, so its
// cost does not depend on the history of successful deliveries.
type undeliveredSearch struct {
	finder  *Finder
	ep      *surehook.Endpoint
	partner string
	horizon time.Time
	ranges  []keyRange // of the disabled periods that no job has recovered; ascending and disjoint
}

// keyRange holds the keys above after, up to and including last.
type keyRange struct{ after, last int64 }

type undeliveredEvent struct {
	*surehook.Event
	status string // storage.StatusPending, StatusDeadLetter or StatusUnsent
}

func (fd *Finder) newUndeliveredSearch(ctx context.Context, ep *surehook.Endpoint, partner string, started time.Time) (*undeliveredSearch, error) {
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
	s := &undeliveredSearch{finder: fd, ep: ep, partner: partner, horizon: horizon}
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

// next returns the first undelivered events with keys above after and up to last, and the
// key up to which it has searched. The search is complete when that key is last.
func (s *undeliveredSearch) next(ctx context.Context, after, last int64) (page []undeliveredEvent, searched int64, err error) {
	// A full read lowers last, so that a sparse status is not searched further than a dense one.
	read := func(status string, keys keyRange) error {
		filter := s.finder.filter(s.ep, Range{Status: status, Partner: s.partner})
		filter.Horizon = s.horizon
		filter.LastKey = min(last, keys.last)
		from := max(after, keys.after)
		if from >= filter.LastKey {
			return nil
		}
		events, err := s.finder.Store.Replayable(ctx, s.ep.Key, filter, from, scanStep)
		for _, ev := range events {
			page = append(page, undeliveredEvent{ev, status})
		}
		if len(events) == scanStep {
			last = events[scanStep-1].Key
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
	page, err = s.wanted(ctx, page)
	return page, last, err
}

// wanted leaves out the events that the endpoint no longer selects. Pending
// deliveries stay, because they will be attempted anyway.
func (s *undeliveredSearch) wanted(ctx context.Context, page []undeliveredEvent) ([]undeliveredEvent, error) {
	events := make([]*surehook.Event, len(page))
	for i, ev := range page {
		events[i] = ev.Event
	}
	subscribed, err := s.finder.Subscribed(ctx, s.ep, events...)
	if err != nil {
		return nil, err
	}
	var kept []undeliveredEvent
	for _, ev := range page {
		if ev.status == storage.StatusPending {
			kept = append(kept, ev)
			continue
		}
		if !subscribed[ev.Key] {
			continue
		}
		wanted, err := s.finder.filterAcceptsInRange(ctx, s.ep, ev.Event)
		if err != nil {
			return nil, err
		}
		if wanted {
			kept = append(kept, ev)
		}
	}
	return kept, nil
}
