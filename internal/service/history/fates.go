package history

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// Fate counts an event's deliveries by status.
type Fate struct {
	Pending   count.Count `json:"pending"`
	Succeeded count.Count `json:"succeeded"`
	Dead      count.Count `json:"dead"`
	Canceled  count.Count `json:"canceled,omitzero" doc:"The number of canceled deliveries."`
	Disabled  count.Count `json:"disabled,omitzero" doc:"The number of endpoints that skipped the event: they were subscribed and disabled when it was accepted, and have no delivery."`
	Replaying count.Count `json:"replaying,omitzero" doc:"The number of succeeded deliveries that have a pending replay."`
	More      bool        `json:"more,omitempty" doc:"Whether counting stopped, at about 100 of a status. The counts are then lower bounds."`

	Causes storage.PendingCauses `json:"-"` // see ListEventsRequest.PendingCauses
}

// mostFates is where each count in a Fate stops.
const mostFates = 100

// fates counts the deliveries of listed events, by the events' keys.
func (s *Service) fates(ctx context.Context, c *access.Principal, events []*surehook.Event) (map[int64]*Fate, error) {
	counts, err := s.store.CountDeliveries(ctx, apitypes.MapSlice(events, func(e *surehook.Event) int64 { return e.Key }), c.Viewer(), mostFates)
	if err != nil {
		return nil, err
	}
	skips, err := s.skips(ctx, storage.SkipQuery{Events: events, For: c.Viewer()})
	if err != nil {
		return nil, err
	}
	fates := make(map[int64]*Fate, len(events))
	for _, ev := range events {
		n := counts[ev.Key]
		f := &Fate{Pending: n.Pending, Succeeded: n.Succeeded, Dead: n.Dead, Canceled: n.Canceled, Replaying: n.Replaying, Disabled: skips[ev.Key]}
		f.More = f.Pending.Plus(f.Succeeded).Plus(f.Dead).Plus(f.Canceled).Plus(f.Disabled).CutOff()
		fates[ev.Key] = f
	}
	return fates, nil
}

// addPendingCauses says what the pending deliveries in the result of fates wait for.
func (s *Service) addPendingCauses(ctx context.Context, c *access.Principal, fates map[int64]*Fate) error {
	var events []int64
	for key, fate := range fates {
		if fate.Pending.Any() && !fate.Replaying.Any() { // the store would count the replays too
			events = append(events, key)
		}
	}
	if len(events) == 0 {
		return nil
	}
	causes, err := s.store.PendingCauses(ctx, c.Viewer(), events, mostFates)
	if err != nil {
		return err
	}
	for _, key := range events {
		fates[key].Causes = causes[key]
	}
	return nil
}

// skips counts, by event, the endpoints that wanted an event while they were disabled, and have no delivery of it.
func (s *Service) skips(ctx context.Context, q storage.SkipQuery) (map[int64]count.Count, error) {
	q.Subscribed = s.parts.Router.Subscribed
	found, err := s.store.SkippedWhileDisabled(ctx, q)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(filterCheckTime)
	counts := make(map[int64]count.Count, len(q.Events))
	for _, ev := range q.Events {
		n := 0
		cutOff := found.More
		for _, ep := range found.ByEvent[ev.Key] {
			if cutOff = n == mostFates || time.Now().After(deadline); cutOff {
				break
			}
			wanted, err := s.parts.Router.FilterAcceptedThen(ctx, ep, ev)
			if err != nil {
				return nil, err
			}
			if wanted {
				n++
			}
		}
		counts[ev.Key] = count.Of(n, cutOff || found.More)
	}
	return counts, nil
}

// statusSkipped is the status filter for the events that skips counts.
const statusSkipped = "skipped"

// searchSkipped is searchEvents for the events that an endpoint skipped. They have no rows
// of their own, so it examines the events that match the rest of the filter.
func (s *Service) searchSkipped(ctx context.Context, c *access.Principal, f surehook.EventFilter, q textQuery, p surehook.Page) (rows []*surehook.Event, resume int64, err error) {
	skipped := storage.SkipQuery{For: f.For, Endpoint: f.Endpoint}
	f.Endpoint = 0
	deadline := time.Now().Add(storage.ScanTimeLimit)
	batch := surehook.Page{Cursor: p.Cursor, Limit: searchBatchEvents}
	for examined := 0; examined < s.scanLimit && time.Now().Before(deadline); examined += batch.Limit {
		if skipped.Events, resume, err = s.searchEvents(ctx, c, f, q, batch); err != nil {
			return nil, 0, err
		}
		counts, err := s.skips(ctx, skipped)
		if err != nil {
			return nil, 0, err
		}
		for _, ev := range skipped.Events {
			if counts[ev.Key].Any() {
				rows = append(rows, ev)
			}
			if len(rows) == p.Limit {
				return rows, ev.Key, nil
			}
		}
		if len(skipped.Events) < batch.Limit {
			return rows, resume, nil
		}
		batch.Cursor = skipped.Events[batch.Limit-1].Key
	}
	return rows, batch.Cursor, nil
}
