package engine_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// steppedStore asks the test for the result of each step of a job, and can refuse a launch.
type steppedStore struct {
	storage.Store
	reached chan struct{}
	result  chan error // nil lets a step through

	refuseCreate, refuseUpdate atomic.Bool
}

var errRefused = errors.New("refused by the test")

func (s *steppedStore) AdvanceReplay(ctx context.Context, step storage.ReplayStep) (*surehook.Replay, error) {
	select {
	case s.reached <- struct{}{}:
	default:
	}
	select {
	case err := <-s.result:
		if err != nil {
			return nil, err
		}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return s.Store.AdvanceReplay(ctx, step)
}

func (s *steppedStore) CreateReplay(ctx context.Context, r *surehook.Replay, a *surehook.AuditEntry) error {
	if s.refuseCreate.Load() {
		return errRefused
	}
	return s.Store.CreateReplay(ctx, r, a)
}

func (s *steppedStore) UpdateEndpoint(ctx context.Context, c storage.EndpointChange) (*surehook.Endpoint, error) {
	if s.refuseUpdate.Load() {
		return nil, errRefused
	}
	return s.Store.UpdateEndpoint(ctx, c)
}

// holdTest is a disabled, ordered endpoint that has skipped an event.
type holdTest struct {
	recovery
	steps   *steppedStore
	skipped string
}

func newHoldTest(t *testing.T, dsn string) holdTest {
	steps := &steppedStore{reached: make(chan struct{}, 1), result: make(chan error)}
	b := prepare(t)
	b.dsn = dsn
	b.wrap = func(s storage.Store) storage.Store {
		steps.Store = s
		return steps
	}
	b.open()
	h := holdTest{recovery: newRecovery(b), steps: steps}
	h.patch(engine.Patch{Enabled: new(false)})
	h.skipped = h.emitMany(1)[0]
	return h
}

func (h holdTest) start() (*surehook.Replay, error) {
	return h.SendUndelivered(h.t.Context(), h.ep.ID, engine.SendUndeliveredRequest{Enable: true}, engine.Actor{})
}

// jobEndings end a job that waits in its first step.
var jobEndings = map[string]struct {
	state surehook.ReplayState
	end   func(holdTest, *surehook.Replay)
}{
	"done":   {surehook.ReplayDone, func(h holdTest, _ *surehook.Replay) { close(h.steps.result) }},
	"failed": {surehook.ReplayFailed, func(h holdTest, _ *surehook.Replay) { h.steps.result <- errRefused }},
	"canceled": {surehook.ReplayCancelled, func(h holdTest, job *surehook.Replay) {
		h.check(h.CancelReplay(h.t.Context(), job.ID, engine.Actor{}))
	}},
	"restarted": {surehook.ReplayDone, func(h holdTest, _ *surehook.Replay) {
		h.restart()
		close(h.steps.result)
	}},
}

func TestHoldEndsWithItsJob(t *testing.T) {
	for name, ending := range jobEndings {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				h := newHoldTest(t, dsn)
				job, err := h.start()
				h.check(err)
				<-h.steps.reached
				want := h.emitMany(1)
				h.patch(engine.Patch{Description: new("an edit keeps the hold")})
				if ep := h.endpoint(h.ep.ID); ep.Limits.Paused || h.EndpointWaitingReason(ep) != "held" {
					t.Errorf("paused: %t, waiting reason: %q", ep.Limits.Paused, h.EndpointWaitingReason(ep))
				}
				ending.end(h, job)
				if job = awaitEnd(t, h.store, job.ID); job.State != ending.state {
					t.Errorf("the job is %s", job.State)
				}
				if ending.state == surehook.ReplayDone {
					want = slices.Insert(want, 0, h.skipped)
				}
				h.requireArrived(want)
				if first := h.receiver.Requests()[0].ID(); first != want[0] {
					t.Errorf("%s arrived first, want %s", first, want[0])
				}
			})
		})
	}
}

func TestEndOfAJobKeepsAPersonsPause(t *testing.T) {
	for name, ending := range jobEndings {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				h := newHoldTest(t, dsn)
				job, err := h.start()
				h.check(err)
				<-h.steps.reached
				h.patch(engine.Patch{Paused: new(true)})
				ending.end(h, job)
				awaitEnd(t, h.store, job.ID)
				if ep := h.endpoint(h.ep.ID); !ep.Limits.Paused || ep.Recovering {
					t.Errorf("paused: %t, recovering: %t", ep.Limits.Paused, ep.Recovering)
				}
			})
		})
	}
}

func TestFailedLaunchLeavesNoHold(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		h := newHoldTest(t, dsn)
		for _, refuse := range []*atomic.Bool{&h.steps.refuseCreate, &h.steps.refuseUpdate} {
			refuse.Store(true)
			if _, err := h.start(); !errors.Is(err, errRefused) {
				t.Errorf("error = %v", err)
			}
			refuse.Store(false)
			running, err := h.store.RunningReplays(t.Context())
			h.check(err)
			if ep := h.endpoint(h.ep.ID); ep.Limits.Paused || ep.Recovering || len(running) > 0 {
				t.Errorf("paused: %t, recovering: %t, running jobs: %d", ep.Limits.Paused, ep.Recovering, len(running))
			}
		}
	})
}

func TestCrashBeforeEnablingLeavesNoHold(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		h := newHoldTest(t, dsn)
		job := &surehook.Replay{ID: "rpl_1", EndpointKey: h.ep.Key, Status: storage.ReplayUndeliveredThenResume}
		h.check(h.store.CreateReplay(t.Context(), job, nil))
		h.restart()
		if job = awaitEnd(t, h.store, job.ID); job.State != surehook.ReplayFailed || h.endpoint(h.ep.ID).Recovering {
			t.Errorf("the job is %s, recovering: %t", job.State, h.endpoint(h.ep.ID).Recovering)
		}
	})
}

// Release 1.0.0 paused the endpoint, and stored the job with an Until.
func TestCancelingAnEarlierReleasesJobEndsItsPause(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		h := newHoldTest(t, dsn)
		h.patch(engine.Patch{Enabled: new(true), Paused: new(true)})
		job := &surehook.Replay{ID: "rpl_1", EndpointKey: h.ep.Key, Until: h.now(), Status: storage.ReplayUndeliveredThenResume}
		h.check(h.store.CreateReplay(t.Context(), job, nil))
		h.rewrite(`UPDATE replays SET until_implied = 0`, `UPDATE surehook.replays SET until_implied = false`)
		h.check(h.CancelReplay(t.Context(), job.ID, engine.Actor{}))
		h.requireArrived(h.emitMany(1))
	})
}
