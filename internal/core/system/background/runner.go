// Package background runs an engine's periodic jobs, and reports their state to the server.
package background

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// recheckEvery is the longest wait of a job that failed, or that may not run on this node now.
	recheckEvery = 5 * time.Second

	// A job is failing after this many consecutive failures over at least this long.
	failingAfter = 3
	failingFor   = 10 * time.Second

	logEvery = time.Minute // between log lines about one failing job
)

// Job is a function that runs at startup and then periodically, one call at a time.
type Job struct {
	Name       string
	Every      time.Duration // from the end of one call to the start of the next
	Retry      time.Duration // the same after a failure; zero means Every, and at most 5 s
	Limit      time.Duration // a call that takes longer counts as failing; zero means 10 minutes
	LeaderOnly bool          // only one node of a cluster runs it
	Ready      func() bool   // if set, the job waits while it returns false
	// Run does a bounded amount of work. With more, it is called again at once.
	Run func(ctx context.Context) (more bool, err error)
}

// Once adapts a function that leaves no work for an immediate second call.
func Once(f func(context.Context) error) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) { return false, f(ctx) }
}

// Failure describes a job that keeps failing, or that does not finish.
type Failure struct {
	Job string
	Err error // of the latest call
}

// Runner runs each of its jobs in its own goroutine.
type Runner struct {
	log   *slog.Logger
	leads func() bool
	jobs  []*Handle

	mu       sync.Mutex
	triggers map[string]chan<- Request // by the name of the job
}

// NewRunner returns a runner without jobs. leads reports whether this node is the leader.
func NewRunner(log *slog.Logger, leads func() bool) *Runner {
	return &Runner{log: log, leads: leads, triggers: map[string]chan<- Request{}}
}

// Add registers a job. It must not be called after Start.
func (r *Runner) Add(job Job) *Handle {
	h := &Handle{job: job, woken: make(chan struct{}, 1), trigger: r.Trigger(job.Name)}
	r.jobs = append(r.jobs, h)
	return h
}

// Start runs the jobs in a group until ctx ends.
func (r *Runner) Start(ctx context.Context, group interface{ Go(func()) }) {
	for _, h := range r.jobs {
		group.Go(func() { r.loop(ctx, h) })
	}
}

// Failures lists the jobs that keep failing, in the order in which they were added.
func (r *Runner) Failures() []Failure {
	var failures []Failure
	for _, h := range r.jobs {
		if err := h.failure(); err != nil {
			failures = append(failures, Failure{Job: h.job.Name, Err: err})
		}
	}
	return failures
}

func (r *Runner) loop(ctx context.Context, h *Handle) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for ctx.Err() == nil {
		wait := time.Until(h.nextRun())
		if wait <= 0 {
			r.run(ctx, h, h.pendingRequest())
			continue
		}
		timer.Reset(wait)
		select {
		case <-ctx.Done():
		case <-h.woken:
		case <-timer.C:
		case request := <-h.trigger:
			r.run(ctx, h, request)
		}
	}
}

// run calls a job until it has no more work or fails, and schedules the next call.
func (r *Runner) run(ctx context.Context, h *Handle, request Request) {
	for ctx.Err() == nil {
		h.begin()
		wait, err := r.call(ctx, h)
		h.schedule(wait)
		if err != nil || wait > 0 {
			request.Finish(err)
			return
		}
	}
	request.Finish(ctx.Err())
}

// call runs a job if it may run, and returns the wait until the next call. An error
// of the job is already counted and logged.
func (r *Runner) call(ctx context.Context, h *Handle) (time.Duration, error) {
	job := &h.job
	recheck := min(job.Every, recheckEvery)
	refusal := r.checkMayRun(job)
	h.noteTurn(refusal)
	if refusal != nil {
		h.reset()
		return recheck, refusal
	}
	more, err := h.watch(ctx)
	if ctx.Err() != nil {
		return job.Every, ctx.Err()
	}
	if err != nil {
		if count, report := h.failed(err); report {
			r.log.Warn("a background job failed; retrying", "job", job.Name, "failures", count, "error", err)
		}
		if job.Retry > 0 {
			return job.Retry, err
		}
		return recheck, err
	}
	if count := h.reset(); count >= failingAfter {
		r.log.Info("a background job works again", "job", job.Name, "failures", count)
	}
	if more {
		return 0, nil
	}
	return job.Every, nil
}

func (r *Runner) checkMayRun(job *Job) error {
	if job.LeaderOnly && !r.leads() {
		return ErrNotLeader
	}
	if job.Ready != nil && !job.Ready() {
		return ErrNotReady
	}
	return nil
}

// Handle wakes a job. Its methods never block, and may be called before Runner.Start.
type Handle struct {
	job     Job
	woken   chan struct{}
	trigger Trigger

	mu        sync.Mutex
	next      time.Time // zero before the first call
	scheduled bool      // false from the start of a call until next is set again
	failures  failures
	running   time.Time // the start of the current call; zero between calls
	succeeded time.Time // see Progress.Age; zero while the job is not this node's to run
}

// failures is a job's current run of consecutive failures.
type failures struct {
	count         int
	first, latest time.Time
	logged        time.Time
	err           error
}

// Wake runs the job as soon as its current call, if any, has returned.
func (h *Handle) Wake() { h.WakeIn(0) }

// WakeIn runs the job after at most d. A delay lets one call serve many wakes.
func (h *Handle) WakeIn(d time.Duration) {
	if !h.schedule(d) {
		return
	}
	select {
	case h.woken <- struct{}{}:
	default:
	}
}

// schedule reports whether it moved the next call to an earlier time.
func (h *Handle) schedule(d time.Duration) bool {
	at := time.Now().Add(d)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.scheduled && !at.Before(h.next) {
		return false
	}
	h.next = at
	h.scheduled = true
	return true
}

// pendingRequest lets RunNow reach a job that is woken so often that its loop never waits.
func (h *Handle) pendingRequest() Request {
	select {
	case request := <-h.trigger:
		return request
	default:
		return nil
	}
}

func (h *Handle) nextRun() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.next
}

func (h *Handle) begin() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.scheduled = false
}

// failed counts a failure, and reports whether to log it.
func (h *Handle) failed(err error) (count int, report bool) {
	now := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	f := &h.failures
	if f.count == 0 {
		f.first = now
	}
	f.count++
	f.latest = now
	f.err = err
	if now.Sub(f.logged) < logEvery {
		return f.count, false
	}
	f.logged = now
	return f.count, true
}

// reset ends the run of failures, and returns its length.
func (h *Handle) reset() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	count := h.failures.count
	h.failures = failures{}
	return count
}

func (h *Handle) failure() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.hung(); err != nil {
		return err
	}
	f := &h.failures
	if f.count < failingAfter || f.latest.Sub(f.first) < failingFor {
		return nil
	}
	return f.err
}
