package engine

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/lifecycle"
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
		if err := lifecycle.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}

// StartTask starts a background replay that has a Task, and the task's kind as its Status.
// It continues after a restart.
func (e *Engine) StartTask(ctx context.Context, r surehook.Replay, by Actor) (*surehook.Replay, error) {
	if r.Task == nil || r.Task.Tenant == "" {
		return nil, surehook.Invalid("tenant_id", "is required")
	}
	r.Until = e.boundedUntil(r.Until, r.Status)
	r.ID = svixid.FromNative(svixid.Task, e.ids.newID("rpl"))
	audit := e.eraser.auditEntry(EraseRequest{Tenant: r.Task.Tenant}, by)
	if r.Status != surehook.TaskPurge {
		audit = e.replayAudit(&r, r.Task.Tenant, by)
	}
	if err := e.gate.Enter(); err != nil {
		return nil, err
	}
	defer e.gate.Leave()
	// The task selects messages by their status.
	e.disp.Flush(ctx)
	if err := e.launchReplay(ctx, &r, audit, nil); err != nil {
		return nil, err
	}
	return &r, nil
}

// stepTask is the next step of a task that resends messages.
func (e *Engine) stepTask(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	now := e.certainlyPast(r.CreatedAt)
	horizon, err := e.recoveryHorizon(ctx, r.CreatedAt)
	if err != nil {
		return replayStep{}, err
	}
	inWindow := *r
	inWindow.Since = latest(r.Since, horizon.Add(-surehook.MaxScheduleAhead)) // each message is checked below
	return e.stepMessages(ctx, &inWindow, end, func(messages []*messagelog.Message) (keys []int64, err error) {
		for _, m := range messages {
			if m.Start().Before(horizon) {
				continue
			}
			if m.Tenant == ep.Tenant && !messagelog.Expired(&m.Event, now) && resends(r, ep, m) {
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

// stepPurge is the next step of a task that erases payloads. It erases them before the step is stored.
func (e *Engine) stepPurge(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd) (replayStep, error) {
	return e.stepMessages(ctx, r, end, func(messages []*messagelog.Message) ([]int64, error) {
		var keys []int64
		for _, m := range messages {
			keys = append(keys, m.Key)
		}
		if len(keys) > 0 {
			if err := e.eraser.eraseKeys(ctx, keys); err != nil {
				return nil, err
			}
		}
		if len(keys) < taskStep {
			return nil, e.eraser.finishTenant(ctx, r.Task.Tenant)
		}
		return nil, nil
	})
}

const taskStep = 500 // messages in one transaction

// stepMessages passes a task's next messages to process, which returns the events to resend.
func (e *Engine) stepMessages(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, process func([]*messagelog.Message) ([]int64, error)) (replayStep, error) {
	log, err := e.caps.RequireMessageLog()
	if err != nil {
		return replayStep{}, err
	}
	page, err := log.Messages(ctx, messagelog.Search{MessageFilter: *r.Task, Endpoint: r.EndpointKey, Unqueued: true, OwnEvents: r.Status == surehook.TaskPurge,
		After: r.Since.Add(-time.Millisecond), Before: end.Until(r), Cursor: r.Cursor, LastKey: end.Last, Ascending: true, Limit: taskStep, ScanLimit: 10 * taskStep})
	if err != nil {
		return replayStep{}, err
	}
	step := replayStep{cursor: r.Cursor, scanned: len(page.Rows), final: page.Resume == nil && len(page.Rows) < taskStep}
	if page.Resume != nil {
		step.cursor = page.Resume.Key
	} else if len(page.Rows) > 0 {
		step.cursor = page.Rows[len(page.Rows)-1].Key
	}
	step.events, err = process(page.Rows)
	return step, err
}
