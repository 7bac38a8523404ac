package engine

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
)

// Undelivered counts the events that an endpoint should have received by now. It leaves
// out discarded dead letters, scheduled events that are not due, and events that cannot be replayed.
type Undelivered struct {
	Pending int  // waiting for an attempt or a retry
	Failed  int  // dead letters that never succeeded
	Skipped int  // accepted while the endpoint was disabled
	More    bool // counting stopped at the limit, or after 2 s
}

// Total is the sum of the counts.
func (u Undelivered) Total() int { return u.Pending + u.Failed + u.Skipped }

// CountUndelivered counts up to limit of the events that SendUndelivered would send now.
// partner, if set, leaves out events that were not accepted under that partner.
func (e *Engine) CountUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int) (Undelivered, error) {
	var count Undelivered
	if ep.Pulled() || e.caps.Recovery == nil {
		return count, nil
	}
	bounded, cancel := context.WithTimeout(ctx, maxSkippedTime)
	defer cancel()
	err := e.countUndelivered(bounded, ep, partner, limit, &count)
	if timedOut(ctx, bounded, err) {
		count.More = true
		return count, nil
	}
	if err != nil {
		return count, fmt.Errorf("counting undelivered events: %w", err)
	}
	return count, nil
}

func (e *Engine) countUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int, count *Undelivered) error {
	search, err := e.newUndeliveredSearch(ctx, ep, partner, e.storeNow())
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
			if ev.ScheduleStatus(e.storeNow()) == surehook.Scheduled {
				continue
			}
			if count.Total() == limit {
				count.More = true
				return nil
			}
			*byStatus[ev.status]++
		}
	}
	return nil
}

// SendUndeliveredRequest holds the options of SendUndelivered.
type SendUndeliveredRequest struct {
	Partner string // if set, leaves out events that were not accepted under that partner
	Enable  bool   // enables a disabled endpoint, and resumes a paused one
}

// SendUndelivered starts a background replay that makes pending retries due, and queues
// dead letters and the events that were skipped while the endpoint was disabled, oldest
// first. It never queues an event that has been delivered. Scheduled events keep their time.
func (e *Engine) SendUndelivered(ctx context.Context, id string, req SendUndeliveredRequest, by Actor) (*surehook.Replay, error) {
	ep, err := e.store.Endpoint(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case e.caps.Recovery == nil:
		return nil, surehook.Invalid("status", "undelivered requires the SQLite or PostgreSQL store")
	case ep.Pulled():
		return nil, surehook.Invalid("status", "undelivered does not apply to a pull endpoint; use missed")
	}
	r := &surehook.Replay{ID: e.ids.newID("rpl"), EndpointKey: ep.Key, EndpointID: ep.ID, Since: ep.CreatedAt, Status: storage.ReplayUndelivered,
		Partner: req.Partner, State: surehook.ReplayRunning}
	enable, err := e.enabling(ctx, ep, req, by)
	if err != nil {
		return nil, err
	}
	if enable != nil && ep.Ordered { // it sends nothing until the older events have their places in the queue
		r.Status = storage.ReplayUndeliveredThenResume
	}
	if err := e.gate.Enter(); err != nil {
		return nil, err
	}
	defer e.gate.Leave()
	e.disp.Flush(ctx) // so that earlier successes are neither queued nor counted
	// The job is stored first, so its hold is in place when the endpoint is enabled, and its
	// progress includes the deliveries that this releases.
	if err := e.launchReplay(ctx, r, e.replayAudit(r, ep.Tenant, by), enable); err != nil {
		return nil, err
	}
	return r, nil
}

// enabling returns a function that enables and resumes the endpoint of SendUndelivered, or
// nil if the request does not need that. It fails if the endpoint would stay disabled.
func (e *Engine) enabling(ctx context.Context, ep *surehook.Endpoint, req SendUndeliveredRequest, by Actor) (enable func() error, err error) {
	state := endpointstate.Of(ep)
	stopped := !state.Replays || state.Has(endpointstate.Paused)
	if !req.Enable || !stopped {
		return nil, checkReplays(ep)
	}
	patch := Patch{Enabled: new(true), Paused: new(false)}
	if _, err := e.CheckUpdate(ctx, ep.ID, patch); err != nil {
		return nil, err
	}
	return func() error {
		_, err := e.UpdateWebhook(ctx, ep.ID, patch, by)
		return err
	}, nil
}

// stepUndelivered is the next step of a job that SendUndelivered started.
func (e *Engine) stepUndelivered(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	search, err := e.newUndeliveredSearch(ctx, ep, r.Partner, r.CreatedAt)
	if err != nil {
		return replayStep{}, err
	}
	page, cursor, err := search.next(ctx, r.Cursor, end.Last)
	if err != nil {
		return replayStep{}, err
	}
	step := replayStep{cursor: max(cursor, r.Cursor), scanned: len(page), final: cursor == end.Last}
	for _, ev := range page {
		step.events = append(step.events, ev.Key)
	}
	return step, nil
}

// UndeliveredProgress counts the deliveries of a job that SendUndelivered started.
type UndeliveredProgress struct {
	Sent      int
	Remaining int  // queued, and not yet sent or failed; it grows while the job is running
	Retrying  int  // failed again, and waiting for a retry
	Dead      int  // failed again, permanently
	More      bool // a count stopped at 250,000 rows
}

// UndeliveredProgress reports how far the deliveries of a SendUndelivered job have come.
func (e *Engine) UndeliveredProgress(ctx context.Context, r *surehook.Replay) (UndeliveredProgress, error) {
	if e.caps.Recovery == nil || !storage.SendsUndelivered(r.Status) {
		return UndeliveredProgress{}, surehook.Errorf(surehook.NotFound, "no such replay of undelivered events")
	}
	end, err := e.caps.Recovery.End(ctx, r.ID)
	if err != nil {
		return UndeliveredProgress{}, err
	}
	scope := storage.RecoveryScope{Endpoint: r.EndpointKey, Job: r.Key, Last: cmp.Or(end.Last, max(r.Key, r.Cursor)), Cursor: r.Cursor}
	p, err := e.caps.Recovery.Progress(ctx, scope)
	return UndeliveredProgress(p), err
}

// undeliveredSearch reads an endpoint's undelivered events in the order of their keys. It
// reads other events only from the periods in which the endpoint was disabled, so its
// cost does not depend on the history of successful deliveries.
type undeliveredSearch struct {
	e       *Engine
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

func (e *Engine) newUndeliveredSearch(ctx context.Context, ep *surehook.Endpoint, partner string, started time.Time) (*undeliveredSearch, error) {
	horizon, err := e.recoveryHorizon(ctx, started)
	if err != nil {
		return nil, err
	}
	since := horizon
	if !since.IsZero() {
		since = since.Add(-surehook.MaxScheduleAhead) // the window of a scheduled event starts later
	}
	periods, err := e.disabledPeriods(ctx, ep, since)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(periods, func(a, b storage.Period) int { return cmp.Compare(a.After, b.After) })
	s := &undeliveredSearch{e: e, ep: ep, partner: partner, horizon: horizon}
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
		filter := s.e.replayFilter(s.ep, ReplayRequest{Status: status, Partner: s.partner})
		filter.Horizon = s.horizon
		filter.LastKey = min(last, keys.last)
		from := max(after, keys.after)
		if from >= filter.LastKey {
			return nil
		}
		events, err := s.e.store.Replayable(ctx, s.ep.Key, filter, from, scanStep)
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
	var kept []undeliveredEvent
	for _, ev := range page {
		if ev.status == storage.StatusPending {
			kept = append(kept, ev)
			continue
		}
		wanted, err := s.e.wantsInRange(ctx, s.ep, ev.Event)
		if err != nil {
			return nil, err
		}
		if wanted {
			kept = append(kept, ev)
		}
	}
	return kept, nil
}
