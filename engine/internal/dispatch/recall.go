package dispatch

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

// Lanes hold copies of events. When events are erased, Recall finds the copies and
// marks them: their attempts make no request, and end as event_unavailable. What is
// on the wire by then can't be called back. Recall marks canceled deliveries
// too, and the lanes release those.
//
// A row that is on its way from the store into a lane while Recall looks through
// the lanes would be missed. So whoever puts rows into a lane says how many recalls
// there were before the store was asked, and asks about the rows once more if there
// were others since.

const (
	recallStep  = 1000                   // events asked about in one go
	recallRetry = 100 * time.Millisecond // until a failed query is repeated
)

// Recalls is to be read before an append whose rows are handed over.
func (d *Dispatcher) Recalls() int64 { return d.recalls.Load() }

// Recall keeps erased events and canceled deliveries from being sent out of this node's lanes.
func (d *Dispatcher) Recall() {
	d.recalls.Add(1)
	d.lastRecall.Store(new(d.opt.Now()))
	var held []schedule.Payload
	lanes := d.all()
	for _, l := range lanes {
		l.mu.Lock()
		held = slices.AppendSeq(held, l.state.Payloads())
		l.mu.Unlock()
	}
	canceledAt := d.recall(held)
	for _, l := range lanes {
		if canceledAt[l.key] {
			l.releaseCanceled()
		}
	}
}

// recall marks those of the parcels whose events are erased or have canceled deliveries, and
// returns the endpoints of those deliveries. It ends when the store has answered, or with the
// drain, which frees what lanes hold.
func (d *Dispatcher) recall(held []schedule.Payload) (canceledAt map[int64]bool) {
	canceledAt = make(map[int64]bool)
	by := make(map[int64][]*parcel)
	var keys []int64
	for _, p := range held {
		key := p.Event().Key
		if by[key] == nil {
			keys = append(keys, key)
		}
		by[key] = append(by[key], parcelOf(p))
	}
	for len(keys) > 0 && d.open.Err() == nil {
		n := min(recallStep, len(keys))
		erased, err := d.store.ErasedAmong(d.open, keys[:n])
		if err == nil {
			err = d.markCanceled(keys[:n], by, canceledAt)
		}
		if err != nil {
			d.log.Warn("cannot check for erased events and canceled deliveries; retrying", "error", err)
			d.sleep(recallRetry)
			continue
		}
		for _, key := range erased {
			for _, p := range by[key] {
				p.Erase()
			}
		}
		keys = keys[n:]
	}
	return canceledAt
}

// markCanceled marks the parcels of some events with their canceled deliveries, and adds the endpoints to found.
func (d *Dispatcher) markCanceled(events []int64, parcels map[int64][]*parcel, found map[int64]bool) error {
	canceled, err := d.store.CancellationsOf(d.open, events)
	if err != nil {
		return err
	}
	endpoints := make(map[int64][]int64) // by event
	for _, c := range canceled {
		endpoints[c.Event] = append(endpoints[c.Event], c.Endpoint)
		found[c.Endpoint] = true
	}
	for event, keys := range endpoints {
		marked := make(map[*parcel]bool) // an event's lanes usually share one
		for _, p := range parcels[event] {
			if !marked[p] {
				p.cancel(keys)
				marked[p] = true
			}
		}
	}
	return nil
}

// cancel adds endpoints to those at which the parcel must not be sent. Recalls may overlap.
func (p *parcel) cancel(endpoints []int64) {
	for {
		old := p.canceled.Load()
		all := make(map[int64]bool, len(endpoints))
		if old != nil {
			maps.Copy(all, *old)
		}
		for _, key := range endpoints {
			all[key] = true
		}
		if p.canceled.CompareAndSwap(old, &all) {
			return
		}
	}
}

func (p *parcel) canceledAt(endpoint int64) bool {
	canceled := p.canceled.Load()
	return canceled != nil && (*canceled)[endpoint]
}

// releaseCanceled takes canceled deliveries out of the queue, where they would use up the rate limit.
func (l *lane) releaseCanceled() { l.handle(schedule.Recalled{Canceled: l.canceled}) }

func (l *lane) canceled(p schedule.Payload) bool { return parcelOf(p).canceledAt(l.key) }

// handleRows applies an event that puts rows into a lane. recalls is the number of recalls
// that the rows are known to be safe from; it checks them against any later ones first.
func (d *Dispatcher) handleRows(l *lane, e schedule.Event, rows []schedule.Payload, recalls int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for latest := d.recalls.Load(); latest != recalls; latest = d.recalls.Load() {
		l.mu.Unlock()
		d.recall(rows)
		recalls = latest
		l.mu.Lock()
	}
	l.stepLocked(e)
	if slices.ContainsFunc(rows, l.canceled) {
		l.stepLocked(schedule.Recalled{Canceled: l.canceled})
	}
}

// record stores outcomes.
func (d *Dispatcher) record(ctx context.Context, r storage.RecordRequest) (storage.Recorded, error) {
	if err := d.dropErasedResponses(ctx, r.Outcomes); err != nil {
		return storage.Recorded{}, err
	}
	r.Rules, r.FailureLimits = d.limitDisabling(r.Outcomes, r.Rules)
	return d.store.Record(ctx, r)
}

// dropErasedResponses must precede the storing of outcomes. A response may echo its event, so
// it is dropped if the event was erased while the request was in flight.
func (d *Dispatcher) dropErasedResponses(ctx context.Context, outcomes []storage.Outcome) error {
	var events []int64
	if last := d.lastRecall.Load(); last != nil {
		for i := range outcomes {
			// The margin covers attempts that had left their queue but not yet started.
			if a := outcomes[i].Attempt; a != nil && len(a.Response)+len(a.ResponseRecord) > 0 && a.CreatedAt.Sub(*last) < time.Second {
				events = append(events, a.EventKey)
			}
		}
	}
	if len(events) == 0 {
		return nil
	}
	erased, err := d.store.ErasedAmong(ctx, events)
	for i := range outcomes {
		if a := outcomes[i].Attempt; a != nil && slices.Contains(erased, a.EventKey) {
			a.Response, a.ResponseRecord = nil, nil
		}
	}
	return err
}
