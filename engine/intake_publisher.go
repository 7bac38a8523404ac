package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/intake"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/schema/validator"
	"github.com/surehook/surehook/internal/core/storage"
)

// publisher accepts and cancels events for the library's callers. Its exported methods are
// documented on Engine.
type publisher struct {
	store         publisherStore
	index         *fanout.Index
	rules         *intake.Rules
	appender      *intake.Appender
	gate          *lifecycle.Gate
	audit         auditFunc
	storeNow, now func() time.Time
}

type publisherStore interface {
	storage.History
	storage.Schedule
}

// validation says how a call applies the schemas of its events' types.
type validation int

const (
	refuseInvalid validation = iota
	failInvalid              // see intake.Rules.FailInvalid
	alreadyValidated
)

func (pb *publisher) Enqueue(ctx context.Context, events ...surehook.Event) ([]Receipt, error) {
	return pb.enqueue(ctx, refuseInvalid, intake.Mode{}, events)
}

func (pb *publisher) enqueue(ctx context.Context, schemas validation, mode intake.Mode, events []surehook.Event) ([]Receipt, error) {
	if err := pb.gate.Enter(); err != nil {
		return nil, err
	}
	defer pb.gate.Leave()
	receipts := make([]Receipt, len(events))
	good, where, err := pb.accept(ctx, schemas, events, receipts)
	if err != nil {
		return nil, err
	}
	if len(good) == 0 {
		return receipts, ctx.Err()
	}
	for done := 0; done < len(good); {
		stored, err := pb.appender.Append(ctx, good[done:], mode)
		if err != nil && done == 0 {
			return nil, err
		}
		if err != nil { // the events of earlier transactions stay accepted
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
		pb.describeDuplicates(ctx, stored.Appended, receipts, where[done:])
		done += len(stored.Appended)
		good, where = dropOvertakers(good, where, done, receipts)
	}
	return receipts, nil
}

// dropOvertakers fails the events from done on whose owner has an earlier event that met a lock.
// The lock may have ended, and they would be stored first. It returns good and where without them.
func dropOvertakers(good []*surehook.Event, where []int, done int, receipts []Receipt) ([]*surehook.Event, []int) {
	if done == len(good) {
		return good, where
	}
	locks := map[[2]string]error{}
	kept := 0
	for j, ev := range good {
		owner := [2]string{ev.Tenant, cmp.Or(ev.Owner, ev.Identity)}
		r := &receipts[where[j]]
		if owner[1] != "" && storage.IsLocked(r.Err) {
			locks[owner] = r.Err
		}
		if j >= done && locks[owner] != nil {
			r.Err = locks[owner]
			continue
		}
		good[kept] = ev
		where[kept] = where[j]
		kept++
	}
	return good[:kept], where[:kept]
}

// accept returns copies of the valid events, ready to be stored, and their indexes. It fills in
// each receipt's ID or refusal.
func (pb *publisher) accept(ctx context.Context, mode validation, events []surehook.Event, receipts []Receipt) (good []*surehook.Event, where []int, err error) {
	good = make([]*surehook.Event, 0, len(events))
	where = make([]int, 0, len(events))
	now := pb.now()
	for i := range events {
		ev := events[i]
		if err := pb.rules.Accept(&ev, now); err != nil {
			receipts[i].Err = err
			continue
		}
		receipts[i].ID = ev.ID
		good = append(good, &ev)
		where = append(where, i)
	}
	refusals, err := pb.rules.Address(ctx, good)
	if err != nil {
		return nil, nil, err
	}
	tenants := pb.appender.NewTenantCheck()
	var budget validator.Budget
	kept := 0
	for j, ev := range good {
		var refusal error
		if refusals != nil {
			refusal = refusals[j]
		}
		if refusal == nil {
			refusal = pb.check(ctx, mode, ev, &tenants, &budget)
		}
		switch {
		case refusal == nil:
			good[kept] = ev
			where[kept] = where[j]
			kept++
		case surehook.CodeOf(refusal) == surehook.Unavailable: // clients retry a failed call, but not one of its receipts
			return nil, nil, refusal
		default:
			receipts[where[j]] = Receipt{Err: refusal}
		}
	}
	return good[:kept], where[:kept], nil
}

// check applies the rules that depend on the endpoints and the event types.
func (pb *publisher) check(ctx context.Context, mode validation, ev *surehook.Event, tenants *intake.TenantCheck, budget *validator.Budget) error {
	if err := tenants.Check(ctx, ev); err != nil {
		return err
	}
	switch mode {
	case refuseInvalid:
		return pb.rules.Types.CheckData(ctx, ev.Type, ev.Content(), budget)
	case failInvalid:
		return pb.rules.FailInvalid(ctx, ev)
	default:
		return nil
	}
}

func (pb *publisher) CheckEvent(ctx context.Context, ev surehook.Event) error {
	var receipts [1]Receipt
	if _, _, err := pb.accept(ctx, alreadyValidated, []surehook.Event{ev}, receipts[:]); err != nil {
		return err
	}
	return receipts[0].Err
}

// describeDuplicates adds the stored schedule to the receipts of duplicates. The receipt of
// stored[i] is receipts[where[i]].
func (pb *publisher) describeDuplicates(ctx context.Context, stored []storage.Appended, receipts []Receipt, where []int) {
	var keys []int64
	for i := range stored {
		if stored[i].Duplicate {
			keys = append(keys, stored[i].EventKey)
		}
	}
	if len(keys) == 0 {
		return
	}
	scheduled, err := pb.store.ScheduledTimes(ctx, keys)
	for i := range stored {
		r := &receipts[where[i]]
		switch {
		case !r.Duplicate:
		case err != nil: // without its schedule, a canceled event would look accepted
			*r = Receipt{ID: r.ID, Err: fmt.Errorf("reading the schedule of a duplicate: %w", err)}
		default:
			ev := scheduled[stored[i].EventKey]
			r.DeliverAt = ev.DeliverAt
			r.Status = ev.ScheduleStatus(pb.storeNow())
		}
	}
}

func (pb *publisher) CancelEvent(ctx context.Context, tenant, id string, by Actor) (*surehook.Event, error) {
	ev, err := storage.AllowDamaged(pb.store.Event(ctx, &tenant, id))
	if err != nil {
		return nil, fmt.Errorf("reading the event: %w", err)
	}
	ev.Data = nil
	ev.Headers = nil
	ev.CanceledAt, err = pb.store.CancelEvent(ctx, ev.Key, pb.audit(by, "event.cancel", ev.ID, ev.Tenant, ""))
	if err != nil {
		return nil, fmt.Errorf("canceling the event: %w", err)
	}
	return ev, nil
}

func (pb *publisher) Matching(ev surehook.Event, sees func(*surehook.Endpoint) bool) int {
	ev.Partner = pb.index.Partner(ev.Tenant)
	n := 0
	matched, _ := pb.appender.Match(&ev)
	for _, ep := range matched {
		if sees(ep) {
			n++
		}
	}
	return n
}

func (pb *publisher) Subscribed(ev *surehook.Event) bool {
	matched, _ := pb.index.Match(ev)
	return slices.ContainsFunc(matched, func(ep *surehook.Endpoint) bool { return ep.Tenant == ev.Tenant })
}
