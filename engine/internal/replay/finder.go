// Package replay sends stored events again. Finder selects and counts them, and Jobs runs the
// replays that continue in the background and across restarts.
package replay

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/retention"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/clock"
)

const (
	scanStep   = 500             // events in one query
	clockSlack = 5 * time.Second // keys and commits follow the clock only roughly
)

// Finder searches the store for the events that can be sent to an endpoint again. It changes nothing.
type Finder struct {
	Store         finderStore
	Expressions   *expr.Evaluator
	Clock         *clock.Guard
	Checkpoints   *retention.Checkpoints
	Window        func() storage.Window
	Now, StoreNow func() time.Time
}

type finderStore interface {
	storage.DeadLetters
	storage.History
	storage.Recovery
	storage.Replays
}

// filter selects only events that are in the endpoint's scope and replay window, so
// that other tenants' events count toward none of a replay's limits and totals.
func (fd *Finder) filter(ep *surehook.Endpoint, req Range) storage.ReplayFilter {
	return storage.ReplayFilter{Since: req.Since, Until: req.Until, Status: req.Status, Tenant: ep.Tenant, Partner: cmp.Or(ep.Partner, req.Partner),
		Window: dispatch.Window(fd.Window(), ep), Horizon: fd.horizonAt(fd.StoreNow())}
}

// Subscribed returns the keys of the stored events that an endpoint subscribes to. They
// include the events that a sentinel matched before its subjects changed, as in a rename.
func (fd *Finder) Subscribed(ctx context.Context, ep *surehook.Endpoint, events ...*surehook.Event) (map[int64]bool, error) {
	subscribed := map[int64]bool{}
	var candidates []int64
	for _, ev := range events {
		if fanout.Wants(ep, ev) {
			subscribed[ev.Key] = true
		} else if fanout.WantsUnderAnySubject(ep, ev) {
			candidates = append(candidates, ev.Key)
		}
	}
	if len(candidates) == 0 {
		return subscribed, nil
	}
	matched, err := fd.Store.MatchedBySentinel(ctx, ep.Key, candidates)
	for _, key := range matched {
		subscribed[key] = true
	}
	return subscribed, err
}

// FilterAccepts reports whether an endpoint's filter accepts a stored event that it subscribes to. It
// loads the event's data if needed.
func (fd *Finder) FilterAccepts(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error) {
	if ep.Filter == "" {
		return true, nil
	}
	return fd.passesFilter(ctx, ep, ev)
}

// filterAcceptsInRange is FilterAccepts for a replay of a time range. A scheduled event meets the filter
// only when it is due, because a count of matches would reveal its data before then.
func (fd *Finder) filterAcceptsInRange(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error) {
	if ev.ScheduleStatus(fd.StoreNow()) == surehook.Scheduled {
		return true, nil
	}
	return fd.FilterAccepts(ctx, ep, ev)
}

// StillWants reports whether an endpoint's settings still select a pending delivery. The filter
// counts only for a retry, because the dispatcher evaluates it before a first attempt.
func (fd *Finder) StillWants(ctx context.Context, ep *surehook.Endpoint, d storage.PendingDelivery) (bool, error) {
	if !fanout.Wants(ep, d.Stored) && !fanout.WantsUnderAnySubject(ep, d.Stored) {
		return false, nil
	}
	if !d.Retry || d.Stored.Erased {
		return true, nil
	}
	return fd.FilterAccepts(ctx, ep, d.Stored)
}

// withData returns an event with its data, for which it needs only the key. It returns nil if
// retention has just removed the event.
func (fd *Finder) withData(ctx context.Context, ev *surehook.Event) (*surehook.Event, error) {
	if ev.Data != nil {
		return ev, nil
	}
	ev, err := storage.AllowDamaged(fd.Store.EventByKey(ctx, ev.Key))
	if err != nil {
		return nil, storage.IgnoreNotFound(err)
	}
	return ev, nil
}

// passesFilter needs only the key of an event without data.
func (fd *Finder) passesFilter(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error) {
	ev, err := fd.withData(ctx, ev)
	if ev == nil {
		return false, err
	}
	if ev.Damaged != "" {
		return true, nil // its delivery becomes a dead letter, which reports the damage
	}
	result, err := fd.Expressions.Evaluate(ctx, expr.Filter, ep, ev)
	return !result.Rejected(), err
}

// WantedKeys returns the keys of the events that the endpoint's filter does not reject.
func (fd *Finder) WantedKeys(ctx context.Context, ep *surehook.Endpoint, keys []int64) (wanted []int64, err error) {
	if ep.Filter == "" {
		return keys, nil
	}
	for _, key := range keys {
		if ok, err := fd.passesFilter(ctx, ep, &surehook.Event{Key: key}); err != nil {
			return nil, err
		} else if ok {
			wanted = append(wanted, key)
		}
	}
	return wanted, nil
}

// recoveryHorizon returns the start of the replay window for a job that started at a time, so
// that downtime leaves no event out. It is earlier if a wrong clock makes events appear too old.
func (fd *Finder) recoveryHorizon(ctx context.Context, started time.Time) (time.Time, error) {
	horizon := fd.horizonAt(fd.certainlyPast(started))
	if horizon.IsZero() {
		return horizon, nil
	}
	backdating, err := fd.Checkpoints.Backdating(ctx, horizon)
	return horizon.Add(-backdating), err
}

// certainlyPast limits t to a time that has passed even if the node's or the store's clock is ahead.
func (fd *Finder) certainlyPast(t time.Time) time.Time {
	t = earliest(t, fd.StoreNow())
	reading := fd.Clock.Read()
	if reading.Expected.IsZero() {
		return t
	}
	return earliest(t, reading.Earliest())
}

// horizonAt returns the start of the replay window, or zero if it has no limit.
func (fd *Finder) horizonAt(now time.Time) time.Time {
	if most := fd.Window().Most; most > 0 {
		return now.Add(-most)
	}
	return time.Time{}
}

// KeyBefore returns a key below those of all events accepted at or after t, or 0 if t is zero.
func (fd *Finder) KeyBefore(ctx context.Context, ep *surehook.Endpoint, t time.Time) (int64, error) {
	if t.IsZero() {
		return 0, nil
	}
	// After the clock is set back, an event with an early time can follow later events, so
	// only the events whose times are known to ascend are searched.
	key, err := fd.lastAcceptedBefore(ctx, t.Add(-clockSlack), fd.Checkpoints.OrderedUpTo())
	if err != nil {
		return 0, err
	}
	// For the same reason, that event can follow events that the endpoint skipped.
	periods, err := fd.Store.DisabledPeriods(ctx, ep.Key, t.Truncate(time.Millisecond))
	if err != nil {
		return 0, err
	}
	for _, p := range periods {
		if !p.Recovered {
			key = min(key, p.After)
		}
	}
	for {
		page, err := fd.Store.Replayable(ctx, ep.Key, storage.ReplayFilter{Tenant: ep.Tenant, Partner: ep.Partner}, key, scanStep)
		if err != nil {
			return 0, err
		}
		for _, ev := range page {
			if !ev.CreatedAt.Before(t.Truncate(time.Millisecond)) {
				return key, nil
			}
			key = ev.Key
		}
		if len(page) < scanStep {
			return key, nil
		}
	}
}

// lastAcceptedBefore returns the highest key, up to maxKey, of an event that was accepted before t, or 0.
func (fd *Finder) lastAcceptedBefore(ctx context.Context, t time.Time, maxKey int64) (int64, error) {
	page := surehook.Page{Limit: 1}
	if maxKey < math.MaxInt64 {
		page.Cursor = maxKey + 1
	}
	events, err := fd.Store.ListEvents(ctx, surehook.EventFilter{Until: t}, page)
	if err != nil || len(events) == 0 {
		return 0, err
	}
	return events[0].Key, nil
}

// timedOut reports whether err was caused by the end of bounded, and not of its parent.
func timedOut(parent, bounded context.Context, err error) bool {
	return err != nil && bounded.Err() != nil && parent.Err() == nil
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
