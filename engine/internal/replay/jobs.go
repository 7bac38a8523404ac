package replay

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
)

// NewQueue returns the queue of the jobs' steps. Two run at once. An account can start any
// number of jobs, but runs one step at a time.
func NewQueue() *budget.Queue {
	return budget.NewQueue(budget.Limits{Turns: 2, AccountTurns: 1})
}

// Jobs runs background replays. A job's progress is in the store, so any node can continue it.
type Jobs struct {
	Store       jobsStore
	Index       *fanout.Index
	Finder      *Finder
	Gate        *lifecycle.Gate
	Queue       *budget.Queue // from NewQueue
	Log         *slog.Logger
	Now         func() time.Time
	Wake        func(endpoint int64) // called after deliveries were queued
	HoldChanged func()               // called after a job's hold on its endpoint has begun or ended
	// Erase and FinishErasure do the work of a purge task.
	Erase         func(ctx context.Context, events []int64) error
	FinishErasure func(ctx context.Context, tenant string) error

	running sync.Map // IDs of the jobs that run here

	mu         sync.Mutex
	sightings  map[string]sighting // by job ID
	generation int64               // the store's, when the sightings were made
}

type jobsStore interface {
	storage.Endpoints
	storage.MessageLog
	storage.Queue
	storage.Recovery
	storage.Replays
}

// sighting is a job's cursor, and the monotonic time at which this node first saw it there.
type sighting struct {
	cursor int64
	since  time.Time
}

// abandoned returns the jobs that no node may be running: those whose cursor has not moved
// for the given time, and all of them after the store may have lost changes.
func (j *Jobs) abandoned(jobs []*surehook.Replay, generation int64, now time.Time, stale time.Duration) []*surehook.Replay {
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

// Resume takes over the jobs that have made no progress for a while. If their
// node is still there, both work on the job, and each step counts once.
func (j *Jobs) Resume(ctx context.Context, stale time.Duration) error {
	generation := j.Store.Lease().Generation
	jobs, err := j.Store.RunningReplays(ctx)
	if err != nil {
		return err
	}
	for _, r := range j.abandoned(jobs, generation, time.Now(), stale) {
		j.Gate.Go(func() { j.run(r) })
	}
	return nil
}

// Launch stores a job and runs it in the background. A zero Until ends the job at the last
// event that has been accepted. prepare, if set, runs after the job is stored and before its
// first step. The caller must have entered Gate.
func (j *Jobs) Launch(ctx context.Context, r *surehook.Replay, audit *surehook.AuditEntry, prepare func() error) error {
	// waits until the events of past disabled periods are committed
	if err := j.Store.SealPeriods(ctx, r.EndpointKey); err != nil {
		return err
	}
	if err := j.Store.CreateReplay(ctx, r, audit); err != nil {
		return err
	}
	job := *r
	j.reportHold(&job)
	if prepare != nil {
		if err := prepare(); err != nil {
			j.fail(context.WithoutCancel(ctx), &job, err)
			return err
		}
	}
	j.Gate.Go(func() { j.run(&job) })
	return nil
}

// run runs a job's steps until the job ends or the engine stops.
func (j *Jobs) run(r *surehook.Replay) {
	if _, here := j.running.LoadOrStore(r.ID, true); here {
		return
	}
	defer j.running.Delete(r.ID)
	for wait := time.Second; j.Gate.Context().Err() == nil; {
		more, err := j.stepInTurn(r)
		switch {
		case err == nil && !more:
			return
		case err == nil:
			wait = time.Second
			continue
		case j.Gate.Context().Err() != nil:
			return // the job continues after the next start
		case surehook.CodeOf(err) != surehook.Unavailable:
			j.fail(j.Gate.Context(), r, err)
			return
		}
		_ = lifecycle.Sleep(j.Gate.Context(), wait) // the loop's condition checks the context
		wait = min(2*wait, time.Minute)
	}
}

// stepInTurn runs one step of a background replay, on the connections for expensive queries.
func (j *Jobs) stepInTurn(r *surehook.Replay) (more bool, err error) {
	ctx, step := budget.NewRequest(j.Gate.Context())
	defer step.Release()
	if err := step.Enter(j.account(r), budget.Need{Class: budget.Expensive, Queue: j.Queue}); err != nil {
		return false, err
	}
	return j.step(ctx, r.ID)
}

// account returns the owner of a replay's endpoint, or the tenant of a task without one.
func (j *Jobs) account(r *surehook.Replay) budget.Account {
	if ep := j.Index.Endpoint(r.EndpointKey); ep != nil {
		return budget.Account{Tenant: ep.Tenant, Partner: ep.Partner}
	}
	if r.Task != nil {
		return budget.Account{Tenant: r.Task.Tenant}
	}
	return budget.Account{}
}

// fail ends a job because of an error. If that fails too, the job is resumed later.
func (j *Jobs) fail(ctx context.Context, r *surehook.Replay, cause error) {
	j.Log.Error("a replay failed", "replay_id", r.ID, "error", cause)
	if err := j.Abort(ctx, r, surehook.ReplayFailed, string(surehook.CodeOf(cause)), nil); err != nil {
		j.Log.Error("cannot record the failure of a replay", "replay_id", r.ID, "error", err)
	}
}

// Abort ends a job wherever its cursor is.
func (j *Jobs) Abort(ctx context.Context, r *surehook.Replay, state surehook.ReplayState, reason string, audit *surehook.AuditEntry) error {
	if err := j.Store.EndReplay(ctx, storage.EndReplayRequest{ID: r.ID, State: state, Reason: reason, Audit: audit}); err != nil {
		return err
	}
	j.reportHold(r)
	return nil
}

// end ends a job as the result of a step, if the job is still at that step's origin.
func (j *Jobs) end(ctx context.Context, r *surehook.Replay, how storage.EndReplayRequest, from storage.StepOrigin) error {
	how.ID = r.ID
	how.From = &from
	if err := j.Store.EndReplay(ctx, how); err != nil {
		return err
	}
	j.reportHold(r)
	return nil
}

// reportHold follows the start or the end of a job. The store changes the hold in the same transaction.
func (j *Jobs) reportHold(r *surehook.Replay) {
	if r.Status == storage.ReplayUndeliveredThenResume {
		j.HoldChanged()
	}
}
