package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// Undelivered counts the events that an endpoint should have received by now. It leaves
// out discarded dead letters, scheduled events that are not due, and events that cannot be replayed.
type Undelivered struct {
	Pending int  // waiting for an attempt or a retry
	Failed  int  // dead letters that never succeeded
	Skipped int  // accepted while the endpoint was disabled
	More    bool // counting stopped at the limit, or after 2 s
}

// Total is the sum of the counts.
func (u Undelivered) Total() int { return u.Pending + u.Failed + u.Skipped }

// CountUndelivered counts up to limit of the events that SendUndelivered would send now.
// partner, if set, leaves out events that were not accepted under that partner.
func (e *Engine) CountUndelivered(ctx context.Context, ep *surehook.Endpoint, partner string, limit int) (Undelivered, error) {
	return e.replayer.CountUndelivered(ctx, ep, partner, limit)
}

// SendUndeliveredRequest holds the options of SendUndelivered.
type SendUndeliveredRequest struct {
	Partner string // if set, leaves out events that were not accepted under that partner
	Enable  bool   // enables a disabled endpoint, and resumes a paused one
}

// SendUndelivered starts a background replay that makes pending retries due, and queues
// dead letters and the events that were skipped while the endpoint was disabled, oldest
// first. It never queues an event that has been delivered. Scheduled events keep their time.
func (e *Engine) SendUndelivered(ctx context.Context, id string, req SendUndeliveredRequest, by Actor) (*surehook.Replay, error) {
	return e.replayer.SendUndelivered(ctx, id, req, by)
}

// UndeliveredProgress counts the deliveries of a job that SendUndelivered started.
type UndeliveredProgress struct {
	Sent      int
	Remaining int  // queued, and not yet sent or failed; it grows while the job is running
	Retrying  int  // failed again, and waiting for a retry
	Dead      int  // failed again, permanently
	More      bool // a count stopped at 250,000 rows
}

// UndeliveredProgress reports how far the deliveries of a SendUndelivered job have come.
func (e *Engine) UndeliveredProgress(ctx context.Context, r *surehook.Replay) (UndeliveredProgress, error) {
	return e.replayer.UndeliveredProgress(ctx, r)
}
