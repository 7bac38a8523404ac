package background

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// The reasons for which RunNow does not run a job.
var (
	ErrUnknownJob = errors.New("unknown job")
	ErrNotLeader  = errors.New("only the leader runs the job")
	ErrNotReady   = errors.New("the job is not ready")
)

// Trigger passes the requests of RunNow to a job's loop. The loop receives from it between
// two runs, so a requested run never overlaps another. A nil Trigger passes no requests.
type Trigger <-chan Request

// Request asks a loop for a run. It is nil for a run that nobody has asked for.
type Request chan<- error

// Finish reports the result of a run, if it was requested. Call it once; it never blocks.
func (r Request) Finish(err error) {
	if r != nil {
		r <- err
	}
}

// Trigger makes a job that has its own loop available to RunNow. It may be called after Start.
func (r *Runner) Trigger(name string) Trigger {
	requests := make(chan Request)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.triggers[name] = requests
	return requests
}

// RunNow runs a job until it has no more work, and returns its error. The run starts after
// the call, and after the end of any run in progress. It is for tests. If the job's loop is
// not running, RunNow waits until ctx ends.
func (r *Runner) RunNow(ctx context.Context, name string) error {
	requests, err := r.requests(name)
	if err != nil {
		return err
	}
	result := make(chan error, 1)
	select {
	case requests <- result:
	case <-ctx.Done():
		return fmt.Errorf("the job did not start: %w", ctx.Err())
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("the job did not finish: %w", ctx.Err())
	}
}

func (r *Runner) requests(name string) (chan<- Request, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	requests, ok := r.triggers[name]
	if !ok {
		return nil, fmt.Errorf("%w %q; the jobs are %q", ErrUnknownJob, name, slices.Sorted(maps.Keys(r.triggers)))
	}
	return requests, nil
}
