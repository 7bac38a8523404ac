package engine

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/endpointstate"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/svixid"
)

// Manual reports whether Resend or a task caused an attempt.
func Manual(a *surehook.Attempt) bool { return request.Manual(a) }

// SentURL returns the masked URL of an attempt, or "" if it was not recorded.
func SentURL(a *surehook.Attempt) string { return request.SentURL(a) }

// Subscribed reports whether an endpoint of an event's tenant subscribes to its type and subjects.
func (e *Engine) Subscribed(ev *surehook.Event) bool {
	matched, _ := e.index.Match(ev)
	return slices.ContainsFunc(matched, func(ep *surehook.Endpoint) bool { return ep.Tenant == ev.Tenant })
}

// targets is match for an event that may name its endpoints.
func (e *Engine) targets(ev *surehook.Event) (endpoints []*surehook.Endpoint, version int64) {
	if ev.Message == nil || !ev.Message.Directed {
		return e.match(ev)
	}
	version = e.index.Version()
	for _, key := range ev.Message.Endpoints {
		if ep := e.index.Endpoint(key); ep != nil && ep.Tenant == ev.Tenant && endpointstate.Of(ep).Queues {
			endpoints = append(endpoints, ep)
		}
	}
	return endpoints, version
}

// Resend makes one more attempt, whatever event types and subjects the endpoint subscribes
// to. A retry that was waiting still follows if it fails. It does nothing if the endpoint is
// disabled, or if an attempt is still in progress after about two seconds.
func (e *Engine) Resend(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, by Actor) error {
	if ep.Tenant != ev.Tenant || ep.Scope() != surehook.ScopeTenant {
		return surehook.Errorf(surehook.NotFound, "no such message")
	}
	if !ev.CanceledAt.IsZero() {
		return storage.ErrCanceled
	}
	log, err := e.caps.RequireMessageLog()
	if err != nil || !endpointstate.Of(ep).Queues {
		return err
	}
	defer e.wake(ep.Key)
	e.disp.Flush(ctx)
	for wait := 15 * time.Millisecond; ; wait *= 2 {
		queued, err := log.Resend(ctx, ep.Key, ev.Key, e.audit(by, "webhook.replay", ep.ID, ep.Tenant, `{"events":1}`))
		if err != nil || queued || wait > time.Second {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(wait):
		}
	}
}

// StartTask starts a background replay that has a Task, and the task's kind as its Status.
// It continues after a restart.
func (e *Engine) StartTask(ctx context.Context, r surehook.Replay, by Actor) (*surehook.Replay, error) {
	if r.Task == nil || r.Task.Tenant == "" {
		return nil, surehook.Invalid("tenant_id", "is required")
	}
	if now := e.now().Truncate(time.Millisecond).Add(time.Millisecond); r.Until.IsZero() || r.Until.After(now) {
		r.Until = now
	}
	r.ID = svixid.FromNative(svixid.Task, e.NewID("rpl"))
	audit := e.eraseAudit(EraseRequest{Tenant: r.Task.Tenant}, by)
	if r.Status != surehook.TaskPurge {
		audit = e.audit(by, "webhook.replay", r.EndpointID, r.Task.Tenant, `{"job":"`+r.ID+`"}`)
		r.Since = latest(r.Since, e.replayHorizon().Add(-surehook.MaxScheduleAhead)) // stepTask checks each message
	}
	leave, err := e.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	// The task selects messages by their status.
	e.disp.Flush(ctx)
	if err := e.reload(ctx); err != nil { // another node may just have enabled the endpoint
		return nil, err
	}
	if err := e.store.CreateReplay(ctx, &r, audit); err != nil {
		return nil, err
	}
	job := r
	e.bg.Go(func() { e.runReplay(&job) })
	return &r, nil
}

// stepTask is stepReplay for a task that resends messages.
func (e *Engine) stepTask(ctx context.Context, r *surehook.Replay, ep *surehook.Endpoint) (more bool, err error) {
	return e.advanceTask(ctx, r, func(messages []*messagelog.Message) (keys []int64, err error) {
		horizon := e.replayHorizon()
		for _, m := range messages {
			if m.Start().Before(horizon) {
				continue
			}
			if m.Tenant == ep.Tenant && !messagelog.Expired(&m.Event, e.now()) && resends(r, ep, m) {
				keys = append(keys, m.Key)
			}
		}
		return e.wantedKeys(ctx, ep, keys)
	})
}

// resends reports whether a task sends a message to ep.
func resends(r *surehook.Replay, ep *surehook.Endpoint, m *messagelog.Message) bool {
	switch {
	case !m.CanceledAt.IsZero():
		return false
	case r.Task.SubscribedOnly && !fanout.Wants(ep, &m.Event):
		return false
	case r.Status == surehook.TaskRecover:
		return !m.Succeeded && (m.Status == messagelog.Fail || m.Status == messagelog.Sending)
	case m.Status == messagelog.NotQueued:
		return (m.Message == nil || !m.Message.Directed) && fanout.Wants(ep, &m.Event)
	case r.Status == surehook.TaskReplayMissing:
		return !m.Succeeded && m.Status == messagelog.Fail && fanout.Wants(ep, &m.Event)
	}
	return true
}

// stepPurge is stepReplay for a task that erases payloads.
func (e *Engine) stepPurge(ctx context.Context, r *surehook.Replay) (more bool, err error) {
	return e.advanceTask(ctx, r, func(messages []*messagelog.Message) ([]int64, error) {
		var keys []int64
		for _, m := range messages {
			keys = append(keys, m.Key)
		}
		if len(keys) > 0 {
			if _, err := e.store.Erase(ctx, surehook.Erasure{Keys: keys}, len(keys), nil); err != nil {
				return nil, err
			}
			e.disp.Recall()
		}
		if len(keys) < taskStep {
			return nil, e.finishTenantErasure(ctx, r.Task.Tenant)
		}
		return nil, nil
	})
}

const taskStep = 500 // messages in one transaction

// advanceTask passes a task's next messages to process, and resends the events that it returns.
func (e *Engine) advanceTask(ctx context.Context, r *surehook.Replay, process func([]*messagelog.Message) ([]int64, error)) (more bool, err error) {
	log, err := e.caps.RequireMessageLog()
	if err != nil {
		return false, err
	}
	page, err := log.Messages(ctx, messagelog.Search{MessageFilter: *r.Task, Endpoint: r.EndpointKey, Unqueued: true, OwnEvents: r.Status == surehook.TaskPurge,
		After: r.Since.Add(-time.Millisecond), Before: r.Until, Cursor: r.Cursor, Ascending: true, Limit: taskStep, ScanLimit: 10 * taskStep})
	if err != nil {
		return false, err
	}
	keys, err := process(page.Rows)
	if err != nil {
		return false, err
	}
	next := *r
	next.Scanned += int64(len(page.Rows))
	if page.Resume != nil {
		next.Cursor = page.Resume.Key
	} else if len(page.Rows) > 0 {
		next.Cursor = page.Rows[len(page.Rows)-1].Key
	}
	if err := e.store.AdvanceReplay(ctx, &next, keys); err != nil {
		return false, err
	}
	if *r = next; len(keys) > 0 {
		e.wake(r.EndpointKey)
	}
	if page.Resume == nil && len(page.Rows) < taskStep {
		return false, e.store.EndReplay(ctx, r.ID, surehook.ReplayDone, "", nil)
	}
	return r.State == surehook.ReplayRunning, nil
}
