package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/endpointstate"
)

// Bounds of one replay request; a background job has none.
const (
	MaxReplayIDs    = 100
	MaxReplayEvents = 1000
	// A window with few events that match may be wide.
	maxReplayScan = 20_000 // events looked at
	maxReplayTime = 3 * time.Second

	// maxClockLead is how far in the future a missed event may occur and still be replayed in the
	// background from a custom store.
	maxClockLead = 24 * time.Hour
)

// ReplayRequest says which events to deliver again: by their ids, or by when they
// occurred and, optionally, what became of them at the endpoint. None is older than
// the replay window, and none is erased.
type ReplayRequest struct {
	IDs          []string
	Since, Until time.Time
	Status       string // "", missed, dead, failed, succeeded
	// AcceptedSince leaves events that were accepted earlier out of a time range. With the status
	// "missed", a scheduled event whose delivery failed counts as accepted at its DeliverAt.
	AcceptedSince time.Time
	// Permit is asked about the type of each event that would be queued; its error
	// ends the request, and nothing is queued. nil: all are permitted.
	Permit func(eventType string) error
	// Partner, if set, leaves out events that were not accepted under that partner.
	Partner string
	// HideScheduled makes the IDs of scheduled and canceled events unknown. A time range
	// still queues scheduled events for their time, because the endpoint would miss them otherwise.
	HideScheduled bool
}

// ofPartner reports whether a replay that is restricted to a partner, or to none, includes an event.
func ofPartner(partner string, ev *surehook.Event) bool {
	return partner == "" || ev.Partner == partner
}

func (r *ReplayRequest) permit(eventType string) error {
	if r.Permit == nil {
		return nil
	}
	return r.Permit(eventType)
}

// ReplayReceipt tells what a replay did.
type ReplayReceipt struct {
	Queued     int
	InProgress int // an attempt is being made right now: left alone
	Filtered   int // left out by ReplayEvents because the endpoint's filter rejects them

	// Skipped lists the IDs that Replay left out under the pylota profile, or is nil.
	// It is a pointer so that receipts stay comparable.
	Skipped *[]SkippedEvent
}

// Replay queues past events for an endpoint again, each with a new run of
// attempts and the same webhook-id. All are queued, or none.
//
// With the pylota profile, IDs that cannot be replayed are skipped instead, and the endpoint
// may be disabled. The deliveries are then treated like its other pending ones.
func (e *Engine) Replay(ctx context.Context, id string, req ReplayRequest, by Actor) (ReplayReceipt, error) {
	ep, err := e.flushedEndpoint(ctx, id)
	if err != nil {
		return ReplayReceipt{}, err
	}
	lenient := request.Profile(ep).LenientReplay
	if !lenient || ep.Pulled() { // a disabled endpoint's inbox would keep the events
		if err := checkReplays(ep); err != nil {
			return ReplayReceipt{}, err
		}
	}
	selected, err := e.selectEvents(ctx, ep, req)
	if err != nil {
		return ReplayReceipt{}, err
	}
	if len(selected.keys) == 0 && !lenient {
		return ReplayReceipt{}, nil
	}
	receipt, err := e.replay(ctx, ep, selected.keys, e.audit(by, "webhook.replay", id, ep.Tenant, fmt.Sprintf(`{"events":%d}`, len(selected.keys))))
	if err == nil && len(selected.skipped) > 0 {
		receipt.Skipped = &selected.skipped
	}
	return receipt, err
}

func (e *Engine) replay(ctx context.Context, ep *surehook.Endpoint, events []int64, a *surehook.AuditEntry) (ReplayReceipt, error) {
	results, err := e.store.Replay(ctx, ep.Key, events, a)
	if err != nil {
		return ReplayReceipt{}, err
	}
	var r ReplayReceipt
	for _, res := range results {
		if res.InProgress {
			r.InProgress++
		} else {
			r.Queued++
		}
	}
	e.wake(ep.Key)
	return r, nil
}

// replayTarget returns the endpoint of a replay, which must be enabled.
func (e *Engine) replayTarget(ctx context.Context, id string) (*surehook.Endpoint, error) {
	ep, err := e.flushedEndpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	return ep, checkReplays(ep)
}

// flushedEndpoint returns an endpoint. It records delayed successes first, so that
// a replay neither misses them nor leaves them alone as in progress.
func (e *Engine) flushedEndpoint(ctx context.Context, id string) (*surehook.Endpoint, error) {
	e.disp.Flush(ctx)
	return e.store.Endpoint(ctx, id)
}

func checkReplays(ep *surehook.Endpoint) error {
	if !endpointstate.Of(ep).Replays {
		return surehook.Errorf(surehook.Conflict, "the endpoint is disabled (%s); enable it first", ep.DisabledReason)
	}
	return nil
}

func (e *Engine) selectEvents(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest) (selection, error) {
	if len(req.IDs) > 0 {
		return e.selectIDs(ctx, ep, req)
	}
	if err := checkWindow(req); err != nil {
		return selection{}, err
	}
	keys, err := e.selectWindow(ctx, ep, req)
	return selection{keys: keys}, err
}

func (e *Engine) selectWindow(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest) ([]int64, error) {
	const step = 500
	bound, cancel := context.WithTimeout(ctx, maxReplayTime)
	defer cancel()
	f := e.replayFilter(ep, req)
	first, err := e.keyBefore(ctx, ep, req.AcceptedSince)
	if err != nil {
		return nil, err
	}
	var keys []int64
	err = e.scheduledLetters(ctx, ep, req, first, func(found []int64) error {
		keys = append(keys, found...)
		if bound.Err() != nil {
			return errReplayWide
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for after, seen := first, 0; ; {
		page, err := e.store.Replayable(bound, ep.Key, f, after, step)
		var found []int64
		if err == nil {
			found, err = e.replayKeys(bound, ep, req, page)
		}
		if timedOut(ctx, bound, err) {
			return nil, errReplayWide
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, found...)
		if len(keys) > MaxReplayEvents {
			return nil, surehook.Invalid("since", fmt.Sprintf("more than %d events match; narrow the time range, or start a background replay", MaxReplayEvents))
		}
		if len(page) < step {
			return keys, nil
		}
		after = page[step-1].Key
		if seen += len(page); seen >= maxReplayScan {
			return nil, errReplayWide
		}
	}
}

// replayFilter selects only events that are in the endpoint's scope and replay window, so
// that other tenants' events count toward none of a replay's limits and totals.
func (e *Engine) replayFilter(ep *surehook.Endpoint, req ReplayRequest) surehook.ReplayFilter {
	return surehook.ReplayFilter{Since: req.Since, Until: req.Until, Status: req.Status, Tenant: ep.Tenant, Partner: cmp.Or(ep.Partner, req.Partner),
		Window: dispatch.Window(e.opt.window(), ep), Horizon: e.horizonAt(e.storeNow())}
}

// recoveryHorizon returns the start of the replay window for a job that started at a time, so
// that downtime leaves no event out. It is earlier if a wrong clock makes events appear too old.
func (e *Engine) recoveryHorizon(ctx context.Context, started time.Time) (time.Time, error) {
	horizon := e.horizonAt(e.certainlyPast(started))
	if horizon.IsZero() {
		return horizon, nil
	}
	backdating, err := e.jobs.checkpoints.Backdating(ctx, horizon)
	return horizon.Add(-backdating), err
}

// certainlyPast limits t to a time that has passed even if the node's or the store's clock is ahead.
func (e *Engine) certainlyPast(t time.Time) time.Time {
	t = earliest(t, e.storeNow())
	reading := e.clock.Read()
	if reading.Expected.IsZero() {
		return t
	}
	return earliest(t, reading.Earliest())
}

// horizonAt returns the start of the replay window, or zero if it has no limit.
func (e *Engine) horizonAt(now time.Time) time.Time {
	if most := e.opt.window().Most; most > 0 {
		return now.Add(-most)
	}
	return time.Time{}
}

var errReplayWide = surehook.Invalid("since", "the time range has too many events for one request; narrow it, or start a background replay")

func checkWindow(req ReplayRequest) error {
	switch {
	case req.IDs != nil && len(req.IDs) == 0:
		return surehook.Invalid("ids", "must not be empty")
	case req.Since.IsZero() && req.AcceptedSince.IsZero():
		return surehook.Invalid("since", "is required unless ids is set")
	case !req.Until.IsZero() && !req.Since.Before(req.Until):
		return surehook.Invalid("until", "must be after since")
	case !slices.Contains([]string{"", "missed", "dead", "failed", "succeeded"}, req.Status):
		return surehook.Invalid("status", "must be missed, dead, failed or succeeded")
	}
	return nil
}

// StartReplay begins a background replay of a window, without a bound on the
// number of events. It includes no event that is accepted later, and goes on after a restart.
func (e *Engine) StartReplay(ctx context.Context, id string, req ReplayRequest, by Actor) (*surehook.Replay, error) {
	if len(req.IDs) > 0 {
		return nil, surehook.Invalid("ids", "a background replay needs a time range instead of ids")
	}
	if err := checkWindow(req); err != nil {
		return nil, err
	}
	ep, err := e.replayTarget(ctx, id)
	if err != nil {
		return nil, err
	}
	now := e.now()
	req.Until = e.boundedUntil(req.Until, req.Status)
	r := &surehook.Replay{ID: e.ids.newID("rpl"), EndpointKey: ep.Key, EndpointID: ep.ID, Since: req.Since, Until: req.Until, Status: req.Status,
		Partner: req.Partner, State: surehook.ReplayRunning, CreatedAt: now, UpdatedAt: now}
	if r.Cursor, err = e.keyBefore(ctx, ep, req.AcceptedSince); err != nil {
		return nil, err
	}
	if err := e.gate.Enter(); err != nil {
		return nil, err
	}
	defer e.gate.Leave()
	if err := e.queueScheduledLetters(ctx, ep, req, r); err != nil {
		return nil, err
	}
	if err := e.launchReplay(ctx, r, e.replayAudit(r, ep.Tenant, by), nil); err != nil {
		return nil, err
	}
	return r, nil
}

// replayAudit returns the audit entry for the start of a job.
func (e *Engine) replayAudit(r *surehook.Replay, tenant string, by Actor) *surehook.AuditEntry {
	return e.audit(by, "webhook.replay", r.EndpointID, tenant, `{"job":"`+r.ID+`"}`)
}

// boundedUntil returns the Until of a new job. A built-in store ends every job at the last
// event that has been accepted. In a custom store only a time can keep later events out.
func (e *Engine) boundedUntil(until time.Time, status string) time.Time {
	if e.caps.Recovery != nil {
		return until
	}
	latest := e.now()
	if status == "missed" {
		latest = latest.Add(maxClockLead) // later events are not missed, so they do no harm
	}
	if until.IsZero() {
		return latest
	}
	return earliest(until, latest)
}

// CancelReplay ends a background replay; what it queued stays queued.
func (e *Engine) CancelReplay(ctx context.Context, id string, by Actor) error {
	r, err := e.store.GetReplay(ctx, id)
	if err != nil {
		return err
	}
	tenant := ""
	if ep := e.index.Endpoint(r.EndpointKey); ep != nil {
		tenant = ep.Tenant
	}
	return e.endReplay(ctx, r, surehook.ReplayCancelled, "", e.audit(by, "replay.cancel", id, tenant, `{"webhook":"`+r.EndpointID+`"}`))
}
