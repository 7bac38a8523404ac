package engine

import (
	"context"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
)

// replayJobs holds this node's knowledge of background replays.
type replayJobs struct {
	running sync.Map // IDs of the jobs that run here

	mu         sync.Mutex
	sightings  map[string]sighting // by job ID
	generation int64               // the store's, when they were made
}

// sighting is a job's cursor, and the monotonic time at which this node first saw it there.
type sighting struct {
	cursor int64
	since  time.Time
}

// abandoned returns the jobs that no node may be running: those whose cursor has not moved
// for the given time, and all of them after the store may have lost changes.
func (j *replayJobs) abandoned(jobs []*surehook.Replay, generation int64, now time.Time, stale time.Duration) []*surehook.Replay {
	j.mu.Lock()
	defer j.mu.Unlock()
	var found []*surehook.Replay
	sightings := make(map[string]sighting, len(jobs))
	for _, r := range jobs {
		s, seen := j.sightings[r.ID]
		if !seen || s.cursor != r.Cursor {
			s = sighting{cursor: r.Cursor, since: now}
		}
		sightings[r.ID] = s
		if generation != j.generation || now.Sub(s.since) >= stale {
			found = append(found, r)
		}
	}
	j.sightings = sightings
	j.generation = generation
	return found
}

// resumeReplays takes over the jobs that have made no progress for a while. If their
// node is still there, both work on the job, and each step counts once.
func (e *Engine) resumeReplays(ctx context.Context, stale time.Duration) error {
	generation := e.store.Lease().Generation
	jobs, err := e.store.RunningReplays(ctx)
	if err != nil {
		return err
	}
	for _, r := range e.replays.abandoned(jobs, generation, time.Now(), stale) {
		e.gate.Go(func() { e.runReplay(r) })
	}
	return nil
}

// launchReplay stores a job and runs it in the background. A zero Until ends the job at the
// last event that has been accepted. prepare, if set, runs after the job is stored and
// before its first step. The caller has entered the engine.
func (e *Engine) launchReplay(ctx context.Context, r *surehook.Replay, audit *surehook.AuditEntry, prepare func() error) error {
	if err := e.sealPeriods(ctx, r.EndpointKey); err != nil {
		return err
	}
	if err := e.store.CreateReplay(ctx, r, audit); err != nil {
		return err
	}
	job := *r
	if prepare != nil {
		if err := prepare(); err != nil {
			e.failReplay(context.WithoutCancel(ctx), &job, err)
			return err
		}
	}
	e.gate.Go(func() { e.runReplay(&job) })
	return nil
}

// runReplay runs a job's steps until the job ends or the engine stops.
func (e *Engine) runReplay(r *surehook.Replay) {
	if _, here := e.replays.running.LoadOrStore(r.ID, true); here {
		return
	}
	defer e.replays.running.Delete(r.ID)
	for wait := time.Second; e.ctx.Err() == nil; {
		more, err := e.stepReplayInTurn(r)
		switch {
		case err == nil && !more:
			return
		case err == nil:
			wait = time.Second
			continue
		case e.ctx.Err() != nil:
			return // the job continues after the next start
		case surehook.CodeOf(err) != surehook.Unavailable:
			e.failReplay(e.ctx, r, err)
			return
		}
		select {
		case <-e.ctx.Done():
		case <-time.After(wait):
			wait = min(2*wait, time.Minute)
		}
	}
}

// failReplay ends a job because of an error. If that fails too, the job is resumed later.
func (e *Engine) failReplay(ctx context.Context, r *surehook.Replay, cause error) {
	e.log.Error("a replay failed", "replay_id", r.ID, "error", cause)
	if err := e.endReplay(ctx, r, surehook.ReplayFailed, string(surehook.CodeOf(cause)), nil); err != nil {
		e.log.Error("cannot record the failure of a replay", "replay_id", r.ID, "error", err)
	}
}

// endReplay ends a job. The store ends the job's hold in the same transaction.
func (e *Engine) endReplay(ctx context.Context, r *surehook.Replay, state surehook.ReplayState, reason string, audit *surehook.AuditEntry) error {
	if err := e.store.EndReplay(ctx, r.ID, state, reason, audit); err != nil {
		return err
	}
	if r.Status == storage.ReplayUndeliveredThenResume {
		e.config.Refresh()
	}
	return nil
}

// replayStep is the next part of a job.
type replayStep struct {
	events  []int64 // to queue
	cursor  int64   // the last key that was examined
	scanned int
	final   bool
}

// stepReplay runs the step that follows a job's stored cursor. The store applies the step,
// and ends the job, only if nothing has moved that cursor or lost changes in the meantime.
func (e *Engine) stepReplay(ctx context.Context, id string) (more bool, err error) {
	from := storage.StepOrigin{Generation: e.store.Lease().Generation}
	r, err := e.store.GetReplay(ctx, id)
	if err != nil {
		return false, err
	}
	if r.State != surehook.ReplayRunning {
		return false, e.releaseEnded(ctx, r)
	}
	from.Cursor = r.Cursor
	ep, err := e.replayEndpoint(ctx, r)
	if err != nil {
		return false, err
	}
	if ep == nil && r.Status != surehook.TaskPurge {
		return true, e.endReplay(storage.WithOrigin(ctx, from), r, surehook.ReplayFailed, "the endpoint was disabled or deleted", nil)
	}
	step, err := e.nextStep(ctx, r, ep)
	if err != nil {
		return false, err
	}
	r.Cursor = step.cursor
	r.Scanned += int64(step.scanned)
	r.Queued += int64(len(step.events))
	r.UpdatedAt = e.now()
	if err := e.store.AdvanceReplay(storage.WithOrigin(ctx, from), r, step.events); err != nil {
		return false, err
	}
	if len(step.events) > 0 {
		e.wake(r.EndpointKey)
	}
	if !step.final {
		return true, nil
	}
	from.Cursor = step.cursor
	return true, e.endReplay(storage.WithOrigin(ctx, from), r, surehook.ReplayDone, "", nil)
}

// releaseEnded ends the hold of a job that a node of 1.0.0 has canceled or failed.
func (e *Engine) releaseEnded(ctx context.Context, r *surehook.Replay) error {
	if r.Status != storage.ReplayUndeliveredThenResume || r.State == surehook.ReplayDone {
		return nil
	}
	return e.endReplay(ctx, r, r.State, r.Error, nil)
}

// replayEndpoint returns a job's endpoint, or nil if it has none that queues events. It asks
// the store, because another node may just have enabled the endpoint.
func (e *Engine) replayEndpoint(ctx context.Context, r *surehook.Replay) (ep *surehook.Endpoint, err error) {
	if r.EndpointKey == 0 {
		return ep, nil
	}
	stored, err := e.store.Endpoint(ctx, r.EndpointID)
	switch {
	case surehook.CodeOf(err) == surehook.NotFound:
	case err != nil:
		return nil, err
	case endpointstate.Of(stored).Queues:
		ep = stored
	}
	return ep, nil
}

func (e *Engine) nextStep(ctx context.Context, r *surehook.Replay, ep *surehook.Endpoint) (replayStep, error) {
	end, err := e.replayEnd(ctx, r)
	if err != nil {
		return replayStep{}, err
	}
	switch {
	case r.Status == surehook.TaskPurge:
		return e.stepPurge(ctx, r, end)
	case r.Task != nil:
		return e.stepTask(ctx, r, end, ep)
	case storage.SendsUndelivered(r.Status):
		return e.stepUndelivered(ctx, r, end, ep)
	}
	return e.stepRange(ctx, r, end, ep)
}

// replayEnd returns where a job ends. A job in a custom store ends at its Until.
func (e *Engine) replayEnd(ctx context.Context, r *surehook.Replay) (storage.ReplayEnd, error) {
	if e.caps.Recovery == nil {
		return storage.ReplayEnd{}, nil
	}
	end, err := e.caps.Recovery.End(ctx, r.ID)
	if err != nil {
		return end, err
	}
	if end.Last == 0 && storage.SendsUndelivered(r.Status) {
		return e.caps.Recovery.FixEnd(ctx, r)
	}
	return end, nil
}

// stepRange is the next step of a job that replays a time range.
func (e *Engine) stepRange(ctx context.Context, r *surehook.Replay, end storage.ReplayEnd, ep *surehook.Endpoint) (replayStep, error) {
	horizon, err := e.recoveryHorizon(ctx, r.CreatedAt)
	if err != nil {
		return replayStep{}, err
	}
	req := ReplayRequest{Since: r.Since, Until: end.Until(r), Status: r.Status, Partner: r.Partner}
	filter := e.replayFilter(ep, req)
	filter.Horizon = horizon
	filter.LastKey = end.Last
	page, err := e.store.Replayable(ctx, r.EndpointKey, filter, r.Cursor, scanStep)
	if err != nil {
		return replayStep{}, err
	}
	step := replayStep{cursor: r.Cursor, scanned: len(page), final: len(page) < scanStep}
	if len(page) > 0 {
		step.cursor = page[len(page)-1].Key
	}
	step.events, err = e.replayKeys(ctx, ep, req, page)
	return step, err
}
