package background

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
)

// defaultLimit is far above the timeouts of a store's calls.
const defaultLimit = 10 * time.Minute

// Progress says how long a job has gone without success on this node.
type Progress struct {
	Job string
	// Age runs from the last success, or from when the job became this node's to run.
	Age time.Duration
}

// Progress lists the jobs that this node should run, in the order in which they were added.
func (r *Runner) Progress() []Progress {
	var all []Progress
	for _, h := range r.jobs {
		h.mu.Lock()
		if !h.succeeded.IsZero() {
			all = append(all, Progress{Job: h.job.Name, Age: time.Since(h.succeeded)})
		}
		h.mu.Unlock()
	}
	return all
}

// noteTurn records whether the job is this node's to run. A leader's job that is not ready
// still is, because no other node runs it.
func (h *Handle) noteTurn(refusal error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	waitsAsLeader := h.job.LeaderOnly && errors.Is(refusal, ErrNotReady)
	if refusal != nil && !waitsAsLeader {
		h.succeeded = time.Time{}
		return
	}
	if h.succeeded.IsZero() {
		h.succeeded = time.Now()
	}
}

// watch runs one call of the job, so that hung can see it.
func (h *Handle) watch(ctx context.Context) (more bool, err error) {
	h.mu.Lock()
	h.running = time.Now()
	h.mu.Unlock()
	more, err = h.job.Run(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = time.Time{}
	if err == nil {
		h.succeeded = time.Now()
	}
	return more, err
}

// hung returns an error if the current call has exceeded the job's Limit. The caller holds mu.
func (h *Handle) hung() error {
	if h.running.IsZero() {
		return nil
	}
	took := time.Since(h.running)
	if took < cmp.Or(h.job.Limit, defaultLimit) {
		return nil
	}
	return surehook.Errorf(surehook.Unavailable, "it has been running for %s", took.Round(time.Minute))
}
