package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/engine/internal/replay"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
)

// webhookUpdater enables the endpoint of SendUndelivered.
type webhookUpdater interface {
	CheckUpdate(ctx context.Context, id string, p Patch) (*surehook.Endpoint, error)
	UpdateWebhook(ctx context.Context, id string, p Patch, by Actor) (*surehook.Endpoint, error)
}

// replayer queues stored events again, and starts background replays. Its exported methods
// are documented on Engine.
type replayer struct {
	store      replayerStore
	index      *fanout.Index
	finder     *replay.Finder
	replays    *replay.Jobs
	editor     webhookUpdater
	retrier    *retrier
	gate       *lifecycle.Gate
	audit      auditFunc
	eraseAudit func(EraseRequest, Actor) *surehook.AuditEntry
	newID      func(prefix string) string
	// Both record delayed successes, so that a replay neither misses them nor leaves them alone as in progress.
	flush, flushOwn func(context.Context)
	wake            func(endpoint int64)
	queued          func(endpoint, event int64) bool // in this node's lane
	storeNow, now   func() time.Time
}

type replayerStore interface {
	storage.Endpoints
	storage.History
	storage.MessageLog
	storage.Recovery
	storage.Replays
	storage.Tenants
}

func (rp *replayer) Replay(ctx context.Context, id string, req ReplayRequest, by Actor) (ReplayReceipt, error) {
	rp.flush(ctx)
	ep, err := rp.store.Endpoint(ctx, id)
	if err != nil {
		return ReplayReceipt{}, err
	}
	lenient := request.Profile(ep).LenientReplay
	if !lenient || ep.Pulled() { // a disabled endpoint's inbox would keep the events
		if err := checkReplays(ep); err != nil {
			return ReplayReceipt{}, err
		}
	}
	selected, err := rp.selectEvents(ctx, ep, req)
	if err != nil {
		return ReplayReceipt{}, err
	}
	if len(selected.keys) == 0 && !lenient {
		return ReplayReceipt{LeftOut: selected.leftOut}, nil
	}
	receipt, err := rp.queueFor(ctx, by, ep, selected.keys, len(req.IDs) > 0)
	receipt.LeftOut = selected.leftOut
	if err == nil && len(selected.skipped) > 0 {
		receipt.Skipped = &selected.skipped
	}
	return receipt, err
}

func (rp *replayer) ReplayEvents(ctx context.Context, r EventReplay, by Actor) (ReplayReceipt, error) {
	ep, err := rp.CheckReplay(ctx, r)
	if err != nil || len(r.Keys) == 0 {
		return ReplayReceipt{}, err
	}
	var receipt ReplayReceipt
	wanted, err := rp.finder.WantedKeys(ctx, ep, r.Keys)
	if len(wanted) > 0 {
		receipt, err = rp.queueFor(ctx, by, ep, wanted, true)
	}
	if err == nil {
		receipt.Filtered = len(r.Keys) - len(wanted)
	}
	return receipt, err
}

func (rp *replayer) CheckReplay(ctx context.Context, r EventReplay) (*surehook.Endpoint, error) {
	flush := rp.flush
	if r.Failed {
		flush = rp.flushOwn
	}
	flush(ctx)
	ep, err := rp.replayTarget(ctx, r.Endpoint)
	if err != nil {
		return nil, err
	}
	if len(r.Keys) > MaxReplayEvents {
		return nil, surehook.Invalid(r.Path(MaxReplayEvents), fmt.Sprintf("a request can have at most %d events", MaxReplayEvents))
	}
	for i, key := range r.Keys {
		ev, err := storage.AllowDamaged(rp.store.EventByKey(ctx, key))
		switch {
		case surehook.CodeOf(err) == surehook.NotFound:
			return nil, surehook.Invalid(r.Path(i), "is event_unavailable: the event is past its retention period")
		case err != nil:
			return nil, err
		}
		if err := rp.replayable(ctx, ep, ev, r.Path(i)); err != nil {
			return nil, err
		}
	}
	return ep, nil
}

func (rp *replayer) ReplayDeadLetters(ctx context.Context, letters []surehook.DeadLetter, permitted TypeCheck, by Actor) (DeadLetterReceipt, error) {
	if len(letters) > MaxReplayEvents {
		return DeadLetterReceipt{}, surehook.Invalid("ids", fmt.Sprintf("must have at most %d entries", MaxReplayEvents))
	}
	events := map[string][]int64{}
	for _, d := range letters {
		events[d.EndpointID] = append(events[d.EndpointID], d.EventKey)
	}
	var receipt DeadLetterReceipt
	for _, id := range slices.Sorted(maps.Keys(events)) {
		keys := slices.Compact(slices.Sorted(slices.Values(events[id])))
		queued, skipped, err := rp.replayPossible(ctx, id, keys, permitted, by)
		if err != nil {
			return receipt, err
		}
		receipt.Queued += queued.Queued
		receipt.InProgress += queued.InProgress
		for _, reason := range slices.Sorted(maps.Keys(skipped)) {
			receipt.Skipped = append(receipt.Skipped, SkippedLetters{WebhookID: id, Reason: reason, Count: skipped[reason]})
		}
	}
	return receipt, nil
}

// replayPossible queues those events that can be sent to an endpoint. It selects them
// again if an erasure or a deletion makes the store refuse the selection.
func (rp *replayer) replayPossible(ctx context.Context, id string, keys []int64, permitted TypeCheck, by Actor) (ReplayReceipt, map[SkipReason]int, error) {
	const tries = 3
	for try := 1; ; try++ {
		ep, err := rp.store.Endpoint(ctx, id)
		switch {
		case surehook.CodeOf(err) == surehook.NotFound:
			return ReplayReceipt{}, map[SkipReason]int{SkipEndpointDeleted: len(keys)}, nil
		case err != nil:
			return ReplayReceipt{}, nil, err
		case !endpointstate.Of(ep).Replays:
			return ReplayReceipt{}, map[SkipReason]int{SkipEndpointDisabled: len(keys)}, nil
		}
		var possible []int64
		skipped := map[SkipReason]int{}
		for _, key := range keys {
			switch reason, err := rp.skipReason(ctx, ep, key, permitted); {
			case err != nil:
				return ReplayReceipt{}, nil, err
			case reason != "":
				skipped[reason]++
			default:
				possible = append(possible, key)
			}
		}
		if len(possible) == 0 {
			return ReplayReceipt{}, skipped, nil
		}
		receipt, err := rp.queueFor(ctx, by, ep, possible, false)
		changed := surehook.CodeOf(err) == surehook.NotFound || surehook.CodeOf(err) == surehook.Conflict
		if !changed || try == tries {
			return receipt, skipped, err
		}
	}
}

func (rp *replayer) Resend(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, by Actor) error {
	if ep.Tenant != ev.Tenant || ep.Scope() != surehook.ScopeTenant {
		return surehook.Errorf(surehook.NotFound, "no such message")
	}
	if !ev.CanceledAt.IsZero() {
		return storage.ErrCanceled
	}
	if fanout.ForOthers(ep, ev) {
		return surehook.Errorf(surehook.Conflict, "the event's webhook_ids do not name this endpoint")
	}
	if !endpointstate.Of(ep).Queues {
		return nil
	}
	defer rp.wake(ep.Key)
	rp.flush(ctx)
	for wait := 15 * time.Millisecond; ; wait *= 2 {
		queued, err := rp.store.Resend(ctx, ep.Key, ev.Key, rp.audit(by, "webhook.replay", ep.ID, ep.Tenant, `{"events":1}`))
		if err != nil {
			return err
		}
		if queued || wait > time.Second {
			_, _ = rp.retrier.Prioritize(ctx, ep, ev.Key) // without priority, it is sent in its turn
			return nil
		}
		if err := lifecycle.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}

// queueFor is queue with an audit entry.
func (rp *replayer) queueFor(ctx context.Context, by Actor, ep *surehook.Endpoint, events []int64, named bool) (ReplayReceipt, error) {
	return rp.queue(ctx, ep, events, named, rp.audit(by, "webhook.replay", ep.ID, ep.Tenant, fmt.Sprintf(`{"events":%d}`, len(events))))
}

// queue stores new deliveries of events in one transaction, and wakes the endpoint. Unless the user
// has named the events, it leaves out deliveries that were canceled since they were selected.
func (rp *replayer) queue(ctx context.Context, ep *surehook.Endpoint, events []int64, named bool, a *surehook.AuditEntry) (ReplayReceipt, error) {
	replay := rp.store.ReplayInBulk
	if named {
		replay = rp.store.Replay
	}
	results, err := replay(ctx, ep.Key, events, a)
	if err != nil {
		return ReplayReceipt{}, err
	}
	var r ReplayReceipt
	for _, res := range results {
		if res.InProgress && !rp.queued(ep.Key, res.EventKey) { // the store also says so of a delivery that waits in a lane
			r.InProgress++
		} else {
			r.Queued++
		}
	}
	rp.wake(ep.Key)
	return r, nil
}

// replayTarget returns the endpoint of a replay, which must be enabled.
func (rp *replayer) replayTarget(ctx context.Context, id string) (*surehook.Endpoint, error) {
	ep, err := rp.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	return ep, checkReplays(ep)
}

func checkReplays(ep *surehook.Endpoint) error {
	switch state := endpointstate.Of(ep); {
	case state.Replays:
		return nil
	case state.Ended:
		return surehook.Errorf(surehook.Conflict, "the endpoint is disabled (%s), and cannot be enabled again; replay the events to a new endpoint", ep.DisabledReason)
	case state.Has(endpointstate.Damaged):
		return surehook.Errorf(surehook.Conflict, "the endpoint's stored settings are damaged; repair them first")
	}
	return surehook.Errorf(surehook.Conflict, "the endpoint is disabled (%s); enable it first", ep.DisabledReason)
}

func (rp *replayer) StartReplay(ctx context.Context, id string, req ReplayRequest, by Actor) (*surehook.Replay, error) {
	if len(req.IDs) > 0 {
		return nil, surehook.Invalid("ids", "a background replay needs a time range instead of ids")
	}
	if err := checkWindow(req); err != nil {
		return nil, err
	}
	rp.flush(ctx)
	ep, err := rp.replayTarget(ctx, id)
	if err != nil {
		return nil, err
	}
	now := rp.now()
	r := &surehook.Replay{ID: rp.newID("rpl"), EndpointKey: ep.Key, EndpointID: ep.ID, Since: req.Since, Until: req.Until, Status: req.Status,
		Partner: req.Partner, State: surehook.ReplayRunning, CreatedAt: now, UpdatedAt: now}
	if r.Cursor, err = rp.finder.KeyBefore(ctx, ep, req.AcceptedSince); err != nil {
		return nil, err
	}
	if err := rp.gate.Enter(); err != nil {
		return nil, err
	}
	defer rp.gate.Leave()
	if err := rp.queueScheduledLetters(ctx, ep, req.timeRange(), r); err != nil {
		return nil, err
	}
	if err := rp.replays.Launch(ctx, r, rp.replayAudit(r, ep.Tenant, by), nil); err != nil {
		return nil, err
	}
	return r, nil
}

// queueScheduledLetters starts a background replay with the events before its cursor.
func (rp *replayer) queueScheduledLetters(ctx context.Context, ep *surehook.Endpoint, req replay.Range, r *surehook.Replay) error {
	req.Permit = nil // as in the rest of the job
	return rp.finder.ScheduledLetters(ctx, ep, req, r.Cursor, func(found replay.Selection) error {
		r.LeftOut = r.LeftOut.Plus(found.LeftOut)
		if len(found.Keys) == 0 {
			return nil
		}
		receipt, err := rp.queue(ctx, ep, found.Keys, false, nil)
		r.Scanned += int64(len(found.Keys))
		r.Queued += int64(receipt.Queued)
		return err
	})
}

// replayAudit returns the audit entry for the start of a job.
func (rp *replayer) replayAudit(r *surehook.Replay, tenant string, by Actor) *surehook.AuditEntry {
	return rp.audit(by, "webhook.replay", r.EndpointID, tenant, `{"job":"`+r.ID+`"}`)
}

func (rp *replayer) CancelReplay(ctx context.Context, id string, by Actor) error {
	r, err := rp.store.GetReplay(ctx, id)
	if err != nil {
		return err
	}
	tenant := ""
	if ep := rp.index.Endpoint(r.EndpointKey); ep != nil {
		tenant = ep.Tenant
	}
	return rp.replays.Abort(ctx, r, surehook.ReplayCancelled, "", rp.audit(by, "replay.cancel", id, tenant, `{"webhook":"`+r.EndpointID+`"}`))
}

func (rp *replayer) StartTask(ctx context.Context, r surehook.Replay, by Actor) (*surehook.Replay, error) {
	if r.Task == nil || r.Task.Tenant == "" {
		return nil, surehook.Invalid("tenant_id", "is required")
	}
	r.ID = svixid.FromNative(svixid.Task, rp.newID("rpl"))
	audit := rp.eraseAudit(EraseRequest{Tenant: r.Task.Tenant}, by)
	if r.Status != surehook.TaskPurge {
		audit = rp.replayAudit(&r, r.Task.Tenant, by)
	}
	if err := rp.gate.Enter(); err != nil {
		return nil, err
	}
	defer rp.gate.Leave()
	// The task selects messages by their status.
	rp.flush(ctx)
	if err := rp.replays.Launch(ctx, &r, audit, nil); err != nil {
		return nil, err
	}
	return &r, nil
}

func (rp *replayer) SendUndelivered(ctx context.Context, id string, req SendUndeliveredRequest, by Actor) (*surehook.Replay, error) {
	ep, err := rp.store.Endpoint(ctx, id)
	switch {
	case err != nil:
		return nil, err
	case ep.Pulled():
		return nil, surehook.Invalid("status", "undelivered does not apply to a pull endpoint; use missed")
	case !req.Until.IsZero() && !req.Since.Before(req.Until):
		return nil, errEmptyRange
	}
	r := &surehook.Replay{ID: rp.newID("rpl"), EndpointKey: ep.Key, EndpointID: ep.ID, Since: cmp.Or(req.Since, ep.CreatedAt), Until: req.Until,
		Status: storage.ReplayUndelivered, Partner: req.Partner, State: surehook.ReplayRunning}
	if r.Cursor, err = rp.finder.KeyBefore(ctx, ep, req.AcceptedSince); err != nil {
		return nil, err
	}
	enable, err := rp.enabling(ctx, ep, req, by)
	if err != nil {
		return nil, err
	}
	// The hold gives older events their places in an ordered queue. It also keeps a backlog
	// that is being resumed from leaving before the job has counted it.
	if ep.Ordered || enable != nil {
		r.Status = storage.ReplayUndeliveredThenResume
	}
	if err := rp.gate.Enter(); err != nil {
		return nil, err
	}
	defer rp.gate.Leave()
	rp.flush(ctx) // so that earlier successes are neither queued nor counted
	// The job is stored first, so its hold is in place when the endpoint is enabled, and its
	// progress includes the deliveries that this releases.
	if err := rp.replays.Launch(ctx, r, rp.replayAudit(r, ep.Tenant, by), enable); err != nil {
		return nil, err
	}
	return r, nil
}

// enabling returns a function that enables and resumes the endpoint of SendUndelivered, or
// nil if the request does not need that. It fails if the endpoint would stay disabled.
func (rp *replayer) enabling(ctx context.Context, ep *surehook.Endpoint, req SendUndeliveredRequest, by Actor) (enable func() error, err error) {
	state := endpointstate.Of(ep)
	stopped := !state.Replays || state.Has(endpointstate.Paused)
	if !req.Enable || !stopped {
		return nil, checkReplays(ep)
	}
	patch := Patch{Enabled: new(true), Paused: new(false)}
	if _, err := rp.editor.CheckUpdate(ctx, ep.ID, patch); err != nil {
		return nil, err
	}
	return func() error {
		_, err := rp.editor.UpdateWebhook(ctx, ep.ID, patch, by)
		return err
	}, nil
}

func (rp *replayer) UndeliveredProgress(ctx context.Context, r *surehook.Replay) (UndeliveredProgress, error) {
	if !storage.SendsUndelivered(r.Status) {
		return UndeliveredProgress{}, surehook.Errorf(surehook.NotFound, "no such replay of undelivered events")
	}
	end, err := rp.store.ReplayEnd(ctx, r.ID)
	if err != nil {
		return UndeliveredProgress{}, err
	}
	scope := storage.RecoveryScope{Endpoint: r.EndpointKey, Job: r.Key, Last: cmp.Or(end.Last, max(r.Key, r.Cursor)), Cursor: r.Cursor}
	p, err := rp.store.RecoveryProgress(ctx, scope)
	return UndeliveredProgress(p), err
}

func (rp *replayer) Skipped(ctx context.Context, id string) (Skipped, error) {
	ep, err := rp.store.Endpoint(ctx, id)
	if err != nil {
		return Skipped{}, err
	}
	skipped, err := rp.finder.CountSkipped(ctx, ep)
	return Skipped(skipped), err
}

func (rp *replayer) CountUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int) (Undelivered, error) {
	count, err := rp.finder.CountUndelivered(ctx, ep, partner, limit)
	return Undelivered(count), err
}
