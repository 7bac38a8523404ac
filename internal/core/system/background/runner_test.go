package background_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook/internal/core/system/background"
	"github.com/surehook/surehook/internal/testkit"
)

// fixture runs one job in a synctest bubble.
type fixture struct {
	t      *testing.T
	runner *background.Runner
	handle *background.Handle
	log    testkit.Buffer
	follow atomic.Bool // this node is not the leader
	calls  atomic.Int32
}

func start(t *testing.T, job background.Job, run func(call int32) (bool, error)) *fixture {
	f := &fixture{t: t}
	f.runner = background.NewRunner(slog.New(slog.NewTextHandler(&f.log, nil)), func() bool { return !f.follow.Load() })
	job.Name = "sweep"
	job.Run = func(context.Context) (bool, error) { return run(f.calls.Add(1)) }
	f.handle = f.runner.Add(job)
	f.runner.Start(t.Context(), new(sync.WaitGroup))
	return f
}

func (f *fixture) expectAfter(wait time.Duration, calls int32) {
	f.t.Helper()
	<-time.After(wait)
	synctest.Wait()
	if got := f.calls.Load(); got != calls {
		f.t.Fatalf("got %d calls, want %d", got, calls)
	}
}

func TestJobRunsAtStartAndAtIntervalsAndWhenWoken(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		f := start(t, background.Job{Every: time.Hour}, func(call int32) (bool, error) { return call < 3, nil })
		f.expectAfter(0, 3)
		f.expectAfter(time.Hour, 4)
		f.handle.Wake()
		f.expectAfter(0, 5)
		for range 9 { // later wakes do not postpone the call
			f.handle.WakeIn(10 * time.Second)
			f.expectAfter(time.Second, 5)
		}
		f.expectAfter(time.Second, 6)
	})
}

func TestWakeDuringACallIsNotLost(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		f := start(t, background.Job{Every: time.Hour}, func(int32) (bool, error) {
			<-time.After(time.Second)
			return false, nil
		})
		f.expectAfter(0, 1)
		f.handle.Wake()
		f.expectAfter(time.Minute, 2)
	})
}

func TestJobWaitsForLeadershipAndReadiness(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var ready atomic.Bool
		f := start(t, background.Job{Every: time.Hour, LeaderOnly: true, Ready: ready.Load}, func(int32) (bool, error) { return false, nil })
		f.expectAfter(2*time.Hour, 0)
		f.follow.Store(true)
		ready.Store(true)
		f.expectAfter(2*time.Hour, 0)
		f.follow.Store(false)
		f.expectAfter(5*time.Second, 1)
	})
}

func TestRepeatedFailureIsReportedUntilTheJobSucceeds(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		denied := errors.New("permission denied")
		f := start(t, background.Job{Every: time.Hour}, func(call int32) (bool, error) {
			if call <= 3 {
				return true, denied
			}
			return false, nil
		})
		f.expectAfter(5*time.Second, 2)
		if failures := f.runner.Failures(); len(failures) != 0 {
			t.Errorf("two failures are reported: %v", failures)
		}
		f.expectAfter(5*time.Second, 3)
		if failures := f.runner.Failures(); len(failures) != 1 || failures[0] != (background.Failure{Job: "sweep", Err: denied}) {
			t.Errorf("got %v", failures)
		}
		f.expectAfter(5*time.Second, 4)
		log := f.log.String()
		if len(f.runner.Failures()) != 0 || strings.Count(log, "permission denied") != 1 || !strings.Contains(log, "works again") {
			t.Errorf("got %v and the log:\n%s", f.runner.Failures(), log)
		}
	})
}

func TestRunNowStartsAfterTheCurrentCallAndFinishesTheWork(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var running atomic.Bool
		f := start(t, background.Job{Every: time.Hour}, func(call int32) (bool, error) {
			if running.Swap(true) {
				t.Errorf("call %d overlaps another, want one at a time", call)
			}
			defer running.Store(false)
			<-time.After(time.Second)
			return call == 2, nil
		})
		f.expectAfter(0, 1)
		if err := f.runner.RunNow(t.Context(), "sweep"); err != nil {
			t.Fatalf("got %v, want no error", err)
		}
		if running.Load() {
			t.Error("RunNow returned during a call, want it to wait")
		}
		f.expectAfter(0, 3)
		f.expectAfter(time.Minute, 3)
		f.expectAfter(time.Hour, 4)
	})
}

func TestRunNowReachesAJobThatIsAlwaysDue(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		runner := background.NewRunner(slog.New(slog.DiscardHandler), func() bool { return true })
		var handle *background.Handle
		handle = runner.Add(background.Job{Name: "sweep", Every: time.Hour, Run: background.Once(func(ctx context.Context) error {
			handle.Wake()
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
			return nil
		})})
		runner.Start(t.Context(), new(sync.WaitGroup))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := runner.RunNow(ctx, "sweep"); err != nil {
			t.Errorf("got %v, want no error", err)
		}
	})
}

func TestRunNowReportsWhyAJobDidNotSucceed(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		denied := errors.New("permission denied")
		var ready atomic.Bool
		f := start(t, background.Job{Every: time.Hour, LeaderOnly: true, Ready: ready.Load}, func(int32) (bool, error) { return true, denied })
		f.runner.Trigger("stopped")
		expect := func(name string, want error) string {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := f.runner.RunNow(ctx, name)
			if !errors.Is(err, want) {
				t.Fatalf("%s: got %v, want %v", name, err, want)
			}
			return err.Error()
		}
		expect("sweep", background.ErrNotReady)
		ready.Store(true)
		expect("sweep", denied)
		f.follow.Store(true)
		expect("sweep", background.ErrNotLeader)
		expect("stopped", context.DeadlineExceeded)
		const names = `["stopped" "sweep"]`
		if text := expect("swept", background.ErrUnknownJob); !strings.Contains(text, names) {
			t.Errorf("got %q, want the names %s", text, names)
		}
	})
}

func TestJobThatHangsIsFailingAndItsAgeGrows(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		release := make(chan struct{})
		f := start(t, background.Job{Every: time.Minute, Limit: time.Hour}, func(call int32) (bool, error) {
			if call == 2 {
				<-release
			}
			return false, nil
		})
		f.expectAfter(time.Hour, 2)
		if got := f.runner.Failures(); len(got) != 0 {
			t.Errorf("within its limit, the job is reported as %v", got)
		}
		f.expectAfter(time.Hour, 2)
		if got := f.runner.Failures(); len(got) != 1 || !strings.Contains(got[0].Err.Error(), "running for 1h59m") {
			t.Errorf("got the failures %v, want the job's running time", got)
		}
		f.expectAge(2 * time.Hour)
		close(release)
		f.expectAfter(time.Second, 2)
		f.expectAge(time.Second)
	})
}

func TestOnlyTheLeaderReportsAJobsAgeEvenIfItNeverRuns(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		f := start(t, background.Job{Every: time.Minute, LeaderOnly: true, Ready: func() bool { return false }}, nil)
		f.expectAfter(time.Hour, 0)
		f.expectAge(time.Hour)
		f.follow.Store(true)
		f.expectAfter(time.Minute, 0)
		if got := f.runner.Progress(); len(got) != 0 {
			t.Errorf("a follower reports %v, want nothing", got)
		}
	})
}

func (f *fixture) expectAge(want time.Duration) {
	f.t.Helper()
	if got := f.runner.Progress(); len(got) != 1 || got[0].Age != want {
		f.t.Errorf("got the progress %v, want the age %s", got, want)
	}
}
