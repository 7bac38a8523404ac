package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/intake"
)

// Receipt says what became of a published event.
type Receipt struct {
	ID         string
	Duplicate  bool // the id was there already, with the same content
	Deliveries int  // endpoints that will get it; unknown (0) for a duplicate, and for one that waits in the outbox behind others of its owner
	Err        error

	// A duplicate keeps the schedule of the stored event, which these describe.
	DeliverAt time.Time
	Status    surehook.ScheduleStatus
}

// Publish stores one event and delivers it. Type and Data are required; an empty
// ID is made. When it returns without an error the event is on the disk. With a
// future DeliverAt it is delivered at that time, unless CancelEvent is called first.
func (e *Engine) Publish(ctx context.Context, ev surehook.Event) (Receipt, error) {
	rs, err := e.Enqueue(ctx, ev)
	if err != nil {
		return Receipt{}, err
	}
	return rs[0], rs[0].Err
}

// Matching counts the endpoints that an event is for now, among those that sees
// accepts.
func (e *Engine) Matching(ev surehook.Event, sees func(*surehook.Endpoint) bool) int {
	ev.Partner = e.index.Partner(ev.Tenant)
	n := 0
	matched, _ := e.appender.Match(&ev)
	for _, ep := range matched {
		if sees(ep) {
			n++
		}
	}
	return n
}

// Enqueue stores events and delivers them. Each is accepted or refused by itself
// (Receipt.Err); those that are accepted share a transaction, or several if their
// deliveries are many thousands. An error means that none was accepted. With code
// store_unavailable, of Enqueue or of a receipt, that isn't known: publishing
// again with the same ids is safe.
func (e *Engine) Enqueue(ctx context.Context, events ...surehook.Event) ([]Receipt, error) {
	if err := e.gate.Enter(); err != nil {
		return nil, err
	}
	defer e.gate.Leave()
	receipts := make([]Receipt, len(events))
	good := make([]*surehook.Event, 0, len(events))
	where := make([]int, 0, len(events))
	now := e.now()
	var guard intake.ScheduleGuard
	for i := range events {
		ev := events[i]
		if err := e.rules.Accept(ctx, &ev, now, &guard); err != nil {
			receipts[i].Err = err
			continue
		}
		receipts[i].ID = ev.ID
		good, where = append(good, &ev), append(where, i)
	}
	if len(good) == 0 {
		return receipts, ctx.Err()
	}
	for done := 0; done < len(good); {
		stored, err := e.appender.Append(ctx, good[done:])
		if err != nil && done == 0 {
			return nil, err
		}
		if err != nil { // what was accepted before stays accepted
			for _, i := range where[done:] {
				receipts[i].Err = err
			}
			break
		}
		for i, a := range stored.Appended {
			r := &receipts[where[done+i]]
			r.Duplicate = a.Duplicate
			r.Deliveries = stored.Deliveries(i)
			r.Err = a.Err
		}
		e.describeDuplicates(ctx, stored.Appended, receipts, where[done:])
		done += len(stored.Appended)
	}
	return receipts, nil
}

// CheckEvent returns the error with which Enqueue would refuse an event's content. It stores
// nothing, and checks neither quotas nor whether the ID is in use.
func (e *Engine) CheckEvent(ctx context.Context, ev surehook.Event) error {
	return e.rules.Accept(ctx, &ev, e.now(), &intake.ScheduleGuard{})
}
