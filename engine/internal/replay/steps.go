package replay

import (
	"context"
	"math"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/messagelog"
	"github.com/surehook/surehook/internal/core/storage"
)

// replayStep is the next part of a job.
type replayStep struct {
	Selection
	cursor  int64 // the last key that was examined
	scanned int
	final   bool
	partial bool // the job has a time range, so it may pass over skipped events
}

// step runs the step that follows a job's stored cursor. The store applies the step,
// and ends the job, only if nothing has moved that cursor or lost changes in the meantime.
func (j *Jobs) step(ctx context.Context, id string) (more bool, err error) {
	from := storage.StepOrigin{Generation: j.Store.Lease().Generation}
	r, err := j.Store.GetReplay(ctx, id)
	if err != nil {
		return false, err
	}
	if r.State != surehook.ReplayRunning {
		return false, nil
	}
	from.Cursor = r.Cursor
	if r.Error == storage.DamagedTask {
		return true, j.end(ctx, r, storage.EndReplayRequest{State: surehook.ReplayFailed, Reason: r.Error}, from)
	}
	ep, err := j.replayEndpoint(ctx, r)
	if err != nil {
		return false, err
	}
	if ep == nil && r.Status != surehook.TaskPurge {
		return true, j.end(ctx, r, storage.EndReplayRequest{State: surehook.ReplayFailed, Reason: "the endpoint was disabled or deleted"}, from)
	}
	end, err := j.replayEnd(ctx, r)
	if err != nil {
		return false, err
	}
	step, err := j.nextStep(ctx, r, end, ep)
	if err != nil {
		return false, err
	}
	stored, err := j.Store.AdvanceReplay(ctx, storage.ReplayStep{ID: r.ID, From: from, Events: step.Keys, Cursor: step.cursor,
		Scanned: r.Scanned + int64(step.scanned), LeftOut: step.LeftOut})
	if err != nil {
		return false, err
	}
	*r = *stored
	if len(step.Keys) > 0 {
		j.Wake(r.EndpointKey)
	}
	if !step.final {
		return true, nil
	}
	from.Cursor = step.cursor
	// Skipped events that were left out stay undelivered, for a replay with other settings.
	partial := step.partial || r.LeftOut.Unsubscribed+r.LeftOut.Filtered > 0
	return true, j.end(ctx, r, storage.EndReplayRequest{State: surehook.ReplayDone, Partial: partial}, from)
}

// replayEndpoint returns a job's endpoint, or nil if it has none that queues events. It asks
// the store, because another node may just have enabled the endpoint.
func (j *Jobs) replayEndpoint(ctx context.Context, r *surehook.Replay) (ep *surehook.Endpoint, err error) {
	if r.EndpointKey == 0 {
		return ep, nil
	}
	stored, err := j.Store.Endpoint(ctx, r.EndpointID)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
	case err != nil:
		return nil, err
	case endpointstate.Of(stored).Queues:
		ep = stored
	}
	return ep, nil
}

func (j *Jobs) nextStep(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	switch {
	case r.Status == surehook.TaskPurge:
		return j.stepPurge(ctx, r, end)
	case r.Task != nil:
		return j.stepTask(ctx, r, end, ep)
	case storage.SendsUndelivered(r.Status):
		return j.stepUndelivered(ctx, r, end, ep)
	}
	return j.stepRange(ctx, r, end, ep)
}

// replayEnd returns where a job ends.
func (j *Jobs) replayEnd(ctx context.Context, r *surehook.Replay) (storage.ReplayEnd, error) {
	end, err := j.Store.ReplayEnd(ctx, r.ID)
	if err != nil {
		return end, err
	}
	if end.Last == 0 && storage.SendsUndelivered(r.Status) {
		return j.Store.FixReplayEnd(ctx, r)
	}
	return end, nil
}

// stepRange is the next step of a job that replays a time range.
func (j *Jobs) stepRange(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	horizon, err := j.Finder.recoveryHorizon(ctx, r.CreatedAt)
	if err != nil {
		return replayStep{}, err
	}
	req := Range{Since: r.Since, Until: end.Until(r), Status: r.Status, Partner: r.Partner}
	filter := j.Finder.filter(ep, req)
	filter.Horizon = horizon
	filter.LastKey = end.Last
	return j.Finder.nextInRange(ctx, ep, req, filter, r.Cursor)
}

// undeliveredRange returns the range of a job that SendUndelivered started. Without a start of its
// own, the job reports the endpoint's creation, before which an event may still have occurred.
func undeliveredRange(r *surehook.Replay, ep *surehook.Endpoint, end storage.ReplayEnd) Range {
	req := Range{Until: end.Until(r), Partner: r.Partner}
	if !r.Since.Equal(ep.CreatedAt) {
		req.Since = r.Since
	}
	return req
}

// stepUndelivered is the next step of a job that SendUndelivered started.
func (j *Jobs) stepUndelivered(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	req := undeliveredRange(r, ep, end)
	search, err := j.Finder.newUndeliveredSearch(ctx, ep, req, r.CreatedAt)
	if err != nil {
		return replayStep{}, err
	}
	page, cursor, err := search.next(ctx, r.Cursor, end.Last)
	if err != nil {
		return replayStep{}, err
	}
	step := replayStep{cursor: max(cursor, r.Cursor), scanned: len(page), final: cursor == end.Last}
	step.partial = !req.Since.IsZero() || !req.Until.IsZero()
	for _, ev := range page {
		switch scheduled := ev.ScheduleStatus(j.Finder.StoreNow()) != ""; {
		case scheduled && ev.status == storage.StatusPending: // it is not late
		case ev.sendable():
			step.Keys = append(step.Keys, ev.Key)
		case !scheduled:
			step.LeftOut = step.LeftOut.Plus(ev.leftOut)
		}
	}
	step.LeftOut.Unavailable, err = search.countUnavailable(ctx, search.filter(cursor), r.Cursor, math.MaxInt)
	return step, err
}

const taskStep = 500 // messages in one transaction

// stepTask is the next step of a task that resends messages.
func (j *Jobs) stepTask(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	now := j.Finder.certainlyPast(r.CreatedAt)
	horizon, err := j.Finder.recoveryHorizon(ctx, r.CreatedAt)
	if err != nil {
		return replayStep{}, err
	}
	inWindow := *r
	inWindow.Since = latest(r.Since, horizon.Add(-surehook.MaxScheduleAhead)) // each message is checked below
	return j.stepMessages(ctx, &inWindow, end, func(messages []*messagelog.Message) (keys []int64, err error) {
		for _, m := range messages {
			if m.Start().Before(horizon) {
				continue
			}
			if m.Tenant == ep.Tenant && !messagelog.Expired(&m.Event, now) && resends(r, ep, m) {
				keys = append(keys, m.Key)
			}
		}
		return j.Finder.WantedKeys(ctx, ep, keys)
	})
}

// resends reports whether a task sends a message to ep.
func resends(r *surehook.Replay, ep *surehook.Endpoint, m *messagelog.Message) bool {
	switch {
	case !m.CanceledAt.IsZero(), m.Status == messagelog.Canceled:
		return false
	case r.Task.SubscribedOnly && !fanout.Wants(ep, &m.Event):
		return false
	case r.Status == surehook.TaskRecover:
		return m.Status == messagelog.Fail || m.Status == messagelog.Sending
	case m.Status == messagelog.NotQueued:
		return (m.Message == nil || !m.Message.Directed) && fanout.Wants(ep, &m.Event)
	case r.Status == surehook.TaskReplayMissing:
		return m.Status == messagelog.Fail && fanout.Wants(ep, &m.Event)
	}
	return true
}

// stepPurge is the next step of a task that erases payloads. It erases them before the step is stored.
func (j *Jobs) stepPurge(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd) (replayStep, error) {
	return j.stepMessages(ctx, r, end, func(messages []*messagelog.Message) ([]int64, error) {
		var keys []int64
		for _, m := range messages {
			keys = append(keys, m.Key)
		}
		if len(keys) > 0 {
			if err := j.Erase(ctx, keys); err != nil {
				return nil, err
			}
		}
		if len(keys) < taskStep {
			return nil, j.FinishErasure(ctx, r.Task.Tenant)
		}
		return nil, nil
	})
}

// stepMessages passes a task's next messages to process, which returns the events to resend.
func (j *Jobs) stepMessages(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, process func([]*messagelog.Message) ([]int64, error)) (replayStep, error) {
	page, err := j.Store.Messages(ctx, messagelog.Search{MessageFilter: *r.Task, Endpoint: r.EndpointKey, Unqueued: true, OwnEvents: r.Status == surehook.TaskPurge,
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
	step.Keys, err = process(page.Rows)
	return step, err
}
