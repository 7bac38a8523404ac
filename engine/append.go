package engine

import (
	"context"
	"errors"
	"slices"

	"github.com/surehook/surehook"
)

const (
	appendRows = 4096 // pending rows in one transaction, about
	calmAfter  = 3    // tries that met a changed configuration, until changes must wait
	giveUp     = 10
)

// append matches, reserves, stores and hands over the first of the events: as
// many as one transaction should take. outbox has the row that each event comes
// from, or is nil. wide has, by the event's place, what follows of those that have more
// endpoints than that; mostly it is nil.
func (e *Engine) append(ctx context.Context, events []*surehook.Event, outbox *outboxRows) (out []surehook.Appended, wide map[int]*wideJob, err error) {
	if err := e.truncateTexts(ctx, events...); err != nil {
		return nil, nil, err
	}
	for try := 1; ; try++ {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		out, wide, err := e.tryAppend(ctx, events, outbox, try)
		switch {
		case !errors.Is(err, surehook.ErrConfigChanged):
			return out, wide, err
		case outbox != nil && outbox.generation != e.store.Lease().Generation:
			return nil, nil, errOutboxLost
		case try == giveUp:
			return nil, nil, surehook.Errorf(surehook.Unavailable, "the events were not stored because endpoints kept changing; try again").WithCause(err)
		}
		if err := e.config.Reload(ctx); err != nil {
			return nil, nil, err
		}
	}
}

// versionCheck returns the check for one try of an append. Every try after the first
// follows a reload, and so knows all changes that were made before the event arrived.
func versionCheck(try int) surehook.VersionCheck {
	if try == 1 {
		return surehook.CheckScopes
	}
	return surehook.CheckNone
}

// tryAppend stores the events for the configuration as it is known. Late tries keep
// this process's own changes of endpoints off meanwhile: in a store that checks every
// try, a storm of them, one in each transaction, would turn every append away.
func (e *Engine) tryAppend(ctx context.Context, events []*surehook.Event, outbox *outboxRows, try int) ([]surehook.Appended, map[int]*wideJob, error) {
	if try > calmAfter {
		defer e.config.Freeze()()
		if err := e.config.Reload(ctx); err != nil {
			return nil, nil, err
		}
	}
	generation := e.config.Generation()
	if outbox != nil {
		generation = min(generation, outbox.generation)
	}
	var single [1]routed // a single event needs no allocation
	routes, version := e.route(single[:0], events, outbox)
	quota, err := e.reserveQuota(ctx, routes, outbox != nil)
	if err != nil {
		return nil, nil, err
	}
	routes = routes[:quota.Decided]
	items := make([]surehook.Append, 0, len(routes))
	var jobs map[int]*wideJob
	for i, r := range routes {
		if quota.Refused[i] != nil {
			continue
		}
		matched := r.endpoints
		if most := e.store.MaxTargets(); len(matched) > most {
			if jobs == nil {
				jobs = make(map[int]*wideJob)
			}
			jobs[len(items)] = e.wide.job(r.event, matched[most:])
			matched = matched[:most]
		}
		item := surehook.Append{Event: r.event, Targets: e.reserve(r.event, matched), Check: versionCheck(try), Generation: generation}
		e.sight(r.event, matched, item.Targets)
		if outbox != nil {
			item.Outbox = outbox.rows[i].ID
		}
		items = append(items, item)
	}
	recalls := e.disp.Recalls()
	appended, err := e.write(ctx, version, items, jobs)
	if err != nil {
		e.meter.Settle(quota, nil)
		e.takeBack(items, err)
		return nil, nil, err
	}
	e.countAccepted(quota, items, appended, jobs)
	e.handOff(items, appended, jobs, recalls)
	appended, jobs = withRefusals(quota, appended, jobs)
	return appended, jobs, nil
}

// routed is an event with the endpoints that it matches.
type routed struct {
	event     *surehook.Event
	endpoints []*surehook.Endpoint
}

// route matches as many of the events as one transaction should take, and appends them
// to routes. It returns the oldest configuration version that it used.
func (e *Engine) route(routes []routed, events []*surehook.Event, outbox *outboxRows) (_ []routed, version int64) {
	version = e.index.Version()
	routes = slices.Grow(routes, len(events))
	rows := 0
	for i, ev := range events {
		e.settle(ev)
		matched, v := e.targets(ev)
		if outbox != nil && len(outbox.rows[i].NotFor) > 0 {
			matched = without(matched, outbox.rows[i].NotFor)
		}
		if rows > 0 && rows+len(matched) > appendRows {
			break
		}
		version = min(version, v)
		rows += min(len(matched), e.store.MaxTargets())
		routes = append(routes, routed{ev, matched})
	}
	return routes, version
}

// reserve returns an event's targets. A scheduled event takes no place in memory.
func (e *Engine) reserve(ev *surehook.Event, endpoints []*surehook.Endpoint) []surehook.Target {
	if ev.DeliverAt.IsZero() {
		return e.disp.Reserve(endpoints, ev.Size())
	}
	targets := make([]surehook.Target, len(endpoints))
	for i, ep := range endpoints {
		// Every node is told, because this one may be gone when the time comes.
		targets[i] = surehook.Target{EndpointKey: ep.Key, Inbox: ep.Inbox, Remote: true}
	}
	return targets
}

// settle gives an event what is fixed when it is accepted: who sees it, and the form of
// its bodies. A second time changes nothing.
func (e *Engine) settle(ev *surehook.Event) {
	if ev.About == "" { // else the endpoint's partner was asked
		ev.Partner = e.index.Partner(ev.Tenant)
	}
	ev.APIVersion = e.opt.APIVersion
}

// write stores the items, and before them what is to follow of the wide ones.
func (e *Engine) write(ctx context.Context, version int64, items []surehook.Append, jobs map[int]*wideJob) ([]surehook.Appended, error) {
	if len(items) == 0 {
		return nil, nil // all were over their quotas
	}
	if err := e.planWide(ctx, jobs); err != nil {
		return nil, err
	}
	appended, err := e.store.Append(ctx, version, items)
	e.writes.append.note(err, e.now)
	if err != nil {
		e.settleWide(jobs, errors.Is(err, surehook.ErrConfigChanged))
		return appended, err
	}
	e.noteBackdating(ctx, items, appended)
	return appended, nil
}

// noteBackdating records the real age of events if the store's clock was behind when it stored them.
func (e *Engine) noteBackdating(ctx context.Context, items []surehook.Append, appended []surehook.Appended) {
	if e.caps.Cluster == nil && e.caps.Timestamps == nil {
		return // a custom store
	}
	first := slices.IndexFunc(appended, func(a surehook.Appended) bool { return a.Err == nil && !a.Duplicate && !a.Queued })
	if first < 0 {
		return
	}
	stored := items[first].Event.CreatedAt // the events of one call share their time
	if err := e.jobs.checkpoints.NoteAccepted(context.WithoutCancel(ctx), stored); err != nil {
		e.log.Error("the store's clock is behind, and new events may expire early", "error", err)
	}
}

// takeBack returns the lane places of an append that failed. Where it isn't
// known whether it did, the lanes look for the rows.
func (e *Engine) takeBack(items []surehook.Append, err error) {
	for i := range items {
		e.disp.Cancel(items[i].Targets)
		if surehook.CodeOf(err) == surehook.Unavailable {
			e.disp.Doubt(items[i].Targets)
		}
	}
}

func (e *Engine) handOff(items []surehook.Append, appended []surehook.Appended, jobs map[int]*wideJob, recalls int64) {
	for i := range items {
		if appended[i].Queued {
			e.jobs.outbox.Wake()
		}
		if len(appended[i].Deliveries) == 0 {
			e.disp.Cancel(items[i].Targets) // a duplicate, queued, or refused
			continue
		}
		e.disp.HandOff(items[i].Event, items[i].Targets, appended[i].Deliveries, recalls)
		e.retire(appended[i].Ended)
	}
	e.tellReaders(items, appended)
	e.tell(items, appended, jobs)
	for i, job := range jobs {
		if len(appended[i].Deliveries) == 0 {
			e.endWide(job)
			delete(jobs, i)
			continue
		}
		e.runWide(job, items[i].Event.Key)
	}
}

// tell hands the events that were fanned out to whoever listens. One whose fan-out
// goes on in the background follows at its end.
func (e *Engine) tell(items []surehook.Append, appended []surehook.Appended, jobs map[int]*wideJob) {
	if e.handoff == nil {
		return
	}
	for i, a := range appended {
		switch job := jobs[i]; {
		case a.Err != nil || a.Duplicate || a.Queued:
		case job != nil:
			job.event = items[i].Event
		default:
			e.handoff.put(items[i].Event)
		}
	}
}

// without leaves out the endpoints with some keys.
func without(eps []*surehook.Endpoint, keys []int64) []*surehook.Endpoint {
	out := make([]*surehook.Endpoint, 0, len(eps))
	for _, ep := range eps {
		if !slices.Contains(keys, ep.Key) {
			out = append(out, ep)
		}
	}
	return out
}
