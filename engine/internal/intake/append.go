// Package intake turns published events into stored deliveries. Rules validates an event,
// Appender routes and stores it, and Wide completes very large fan-outs.
package intake

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/meter"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	appendRows = 4096 // the approximate limit of pending rows in one transaction
	calmAfter  = 3    // tries that met a changed configuration, after which changes must wait
	giveUp     = 10
)

// Lanes is the part of the dispatcher that receives new deliveries.
type Lanes interface {
	Reserve(endpoints []*surehook.Endpoint, size int) []storage.Target
	Cancel([]storage.Target)
	Doubt([]storage.Target)
	Recalls() int64
	HandOff(ev *surehook.Event, targets []storage.Target, rows []storage.Delivery, recalls int64)
}

// Config is the part of the configuration cache that keeps Appender's index current.
type Config interface {
	Reload(context.Context) error
	Generation() int64
	Freeze() (thaw func())
}

// Appender routes events, charges their quotas, stores them, and passes their deliveries to the lanes.
type Appender struct {
	Store       appenderStore
	Index       *fanout.Index
	Config      Config
	Lanes       Lanes
	Rules       *Rules
	Refused     *Refused
	Wide        *Wide
	Handoff     *Handoff
	Meter       *meter.Meter
	Expressions *expr.Evaluator
	Log         *slog.Logger
	NotifyInbox func(inbox int64)
	WakeOutbox  func()
	Retire      func(endpoints []int64)  // called with the sentinels that an event has ended
	Ended       func(surehook.Code, int) // if set, counts deliveries that became dead letters without an attempt
	// NoteAccepted receives the time that the store gave to new events.
	NoteAccepted func(context.Context, time.Time) error
}

type appenderStore interface {
	storage.Appender
	storage.Outbox
	storage.Queue
}

// Result describes the events that one call of Append has processed.
type Result struct {
	Appended []storage.Appended // in the order of the events
	wide     map[int]*wideJob   // the unfinished fan-outs, by the events' indexes
}

// Deliveries returns the number of endpoints that will receive the event at index i.
func (r Result) Deliveries(i int) int {
	n := countRows(r.Appended[i].Deliveries)
	if job := r.wide[i]; job != nil {
		n += job.all
	}
	return n
}

// countRows leaves out the targets for which the store created no delivery.
func countRows(rows []storage.Delivery) int {
	n := 0
	for _, d := range rows {
		if d.ID != 0 {
			n++
		}
	}
	return n
}

// Mode has the exceptions that a caller of Append can ask for.
type Mode struct {
	NoQuota bool // count the events, but enforce no quota
	NoWait  bool // see storage.Locked
}

// Append stores as many of the first events as fit in one transaction, and at least one.
// They must have passed Rules.Accept and Rules.Address. After an error with the code Unavailable, it is
// unknown whether they were stored.
func (ap *Appender) Append(ctx context.Context, events []*surehook.Event, mode Mode) (Result, error) {
	return ap.append(ctx, events, mode, nil)
}

// append implements Append. outbox has each event's row if the events come from there.
func (ap *Appender) append(ctx context.Context, events []*surehook.Event, mode Mode, outbox *outboxRows) (Result, error) {
	if err := ap.Rules.truncateTexts(ctx, events...); err != nil {
		return Result{}, err
	}
	for try := 1; ; try++ {
		if err := ctx.Err(); err != nil {
			return Result{}, err
		}
		result, err := ap.tryAppend(ctx, events, mode, outbox, try)
		switch {
		case !errors.Is(err, storage.ErrConfigChanged):
			return result, err
		case outbox != nil && outbox.generation != ap.Store.Lease().Generation:
			return Result{}, errOutboxLost
		case try == giveUp:
			return Result{}, surehook.Errorf(surehook.Unavailable, "the events were not stored because endpoints kept changing; try again").WithCause(err)
		}
		if err := ap.Config.Reload(ctx); err != nil {
			return Result{}, err
		}
	}
}

// versionCheck returns the check for one try of an append. Every try after the first
// follows a reload, and so knows all changes that were made before the event arrived.
func versionCheck(try int) storage.VersionCheck {
	if try == 1 {
		return storage.CheckScopes
	}
	return storage.CheckNone
}

// tryAppend stores the events for the cached configuration. Late tries block this process's
// changes of endpoints, because a stream of changes could otherwise refuse every try.
func (ap *Appender) tryAppend(ctx context.Context, events []*surehook.Event, mode Mode, outbox *outboxRows, try int) (Result, error) {
	if try > calmAfter {
		defer ap.Config.Freeze()()
		if err := ap.Config.Reload(ctx); err != nil {
			return Result{}, err
		}
	}
	generation := ap.Config.Generation()
	if outbox != nil {
		generation = min(generation, outbox.generation)
	}
	var single [1]routed // a single event needs no allocation
	routes, version := ap.route(single[:0], events, outbox)
	quota, err := ap.reserveQuota(ctx, routes, mode.NoQuota)
	if err != nil {
		return Result{}, err
	}
	routes = routes[:quota.Decided]
	items := make([]storage.Append, 0, len(routes))
	var jobs map[int]*wideJob
	for i, r := range routes {
		if quota.Refused[i] != nil {
			continue
		}
		matched := r.endpoints
		if most := ap.Store.MaxTargets(); len(matched) > most {
			if jobs == nil {
				jobs = make(map[int]*wideJob)
			}
			jobs[len(items)] = newWideJob(r.event, matched[most:])
			matched = matched[:most]
		}
		item := storage.Append{Event: r.event, Targets: ap.reserve(r.event, matched), Failed: r.failed, Check: versionCheck(try), Generation: generation}
		ap.sight(r.event, matched, item.Targets)
		if outbox != nil {
			item.Outbox = outbox.rows[i].ID
		}
		routes[len(items)] = r // so that routes and items have the same indexes
		items = append(items, item)
	}
	recalls := ap.Lanes.Recalls()
	appended, err := ap.write(ctx, storage.AppendRequest{Version: version, Items: items, NoWait: mode.NoWait}, jobs)
	if err != nil {
		ap.Meter.Settle(quota, nil)
		ap.takeBack(items, err)
		return Result{}, err
	}
	ap.countAccepted(quota, routes, items, appended, jobs)
	ap.announce(items, appended, jobs, recalls)
	return Result{Appended: appended, wide: jobs}.withRefusals(quota), nil
}

// write stores the items, after the plans of their wide fan-outs.
func (ap *Appender) write(ctx context.Context, r storage.AppendRequest, jobs map[int]*wideJob) ([]storage.Appended, error) {
	if len(r.Items) == 0 {
		return nil, nil // all were over their quotas
	}
	if err := ap.Wide.plan(ctx, jobs); err != nil {
		return nil, err
	}
	appended, err := ap.Store.Append(ctx, r)
	if err != nil {
		ap.Wide.appendFailed(jobs, errors.Is(err, storage.ErrConfigChanged))
		return appended, err
	}
	ap.noteBackdating(ctx, r.Items, appended)
	return appended, nil
}

// noteBackdating records the real age of events if the store's clock was behind when it stored them.
func (ap *Appender) noteBackdating(ctx context.Context, items []storage.Append, appended []storage.Appended) {
	first := slices.IndexFunc(appended, func(a storage.Appended) bool { return a.Err == nil && !a.Duplicate && !a.Queued })
	if first < 0 {
		return
	}
	stored := items[first].Event.CreatedAt // the events of one call share their time
	if err := ap.NoteAccepted(context.WithoutCancel(ctx), stored); err != nil {
		ap.Log.Error("the store's clock is behind, and new events may expire early", "error", err)
	}
}

// takeBack releases the lane reservations of a failed append. If its result is unknown, the
// lanes also look for the rows.
func (ap *Appender) takeBack(items []storage.Append, err error) {
	for i := range items {
		ap.Lanes.Cancel(items[i].Targets)
		if surehook.CodeOf(err) == surehook.Unavailable {
			ap.Lanes.Doubt(items[i].Targets)
		}
	}
}

// announce passes stored events to the lanes, the inboxes' readers and Handoff, and starts their wide fan-outs.
func (ap *Appender) announce(items []storage.Append, appended []storage.Appended, jobs map[int]*wideJob, recalls int64) {
	for i := range items {
		if appended[i].Queued {
			ap.WakeOutbox()
		}
		ap.countFailed(&items[i], &appended[i])
		if len(appended[i].Deliveries) == 0 {
			ap.Lanes.Cancel(items[i].Targets) // a duplicate, queued, or refused
			continue
		}
		ap.Lanes.HandOff(items[i].Event, items[i].Targets, appended[i].Deliveries, recalls)
		ap.Retire(appended[i].Ended)
		for _, t := range items[i].Targets {
			if t.Inbox != 0 {
				ap.NotifyInbox(t.Inbox)
			}
		}
	}
	ap.queueHandoffs(items, appended, jobs)
	for i, job := range jobs {
		if len(appended[i].Deliveries) == 0 {
			ap.Wide.end(job)
			delete(jobs, i)
			continue
		}
		ap.Wide.run(job, items[i].Event.Key)
	}
}

// countFailed counts the dead letters with which an event was stored.
func (ap *Appender) countFailed(item *storage.Append, result *storage.Appended) {
	if len(item.Failed) == 0 || ap.Ended == nil {
		return
	}
	if result.Err == nil && !result.Duplicate {
		ap.Ended(item.Event.Failure, len(item.Failed))
	}
}

// queueHandoffs passes the events to Handoff. An event with a wide fan-out follows when that ends.
func (ap *Appender) queueHandoffs(items []storage.Append, appended []storage.Appended, jobs map[int]*wideJob) {
	if ap.Handoff == nil {
		return
	}
	for i, result := range appended {
		switch job := jobs[i]; {
		case result.Err != nil || result.Duplicate || result.Queued, items[i].Event.Failure != "":
		case job != nil:
			job.event = items[i].Event
		default:
			ap.Handoff.put(items[i].Event)
		}
	}
}

// AppendToInbox stores an event for one pull endpoint, regardless of its subscriptions and quota.
func (ap *Appender) AppendToInbox(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) error {
	ap.Rules.settle(ev)
	if err := ap.Rules.truncateTexts(ctx, ev); err != nil {
		return err
	}
	item := []storage.Append{{Event: ev, Targets: []storage.Target{{EndpointKey: ep.Key, Inbox: ep.Inbox, Remote: true}}}}
	for try := 1; ; try++ {
		item[0].Check = versionCheck(try)
		out, err := ap.Store.Append(ctx, storage.AppendRequest{Version: ap.Index.Version(), Items: item})
		if err == nil {
			ap.NotifyInbox(ep.Inbox)
			return out[0].Err
		}
		if !errors.Is(err, storage.ErrConfigChanged) || try == giveUp {
			return err
		}
		if err := ap.Config.Reload(ctx); err != nil {
			return err
		}
	}
}
