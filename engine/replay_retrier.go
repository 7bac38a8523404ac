package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
)

// retrier gives priority to the replay of a single delivery. It implements engineparts.Retrier.
type retrier struct {
	priority  storage.PriorityRetries
	attempts  storage.History
	cluster   storage.Cluster // nil on SQLite
	lanes     *dispatch.Dispatcher
	waitState func(key int64, ep *surehook.Endpoint) waitState
	wake      func(endpoint int64)
	pollSoon  func()
	storeNow  func() time.Time
}

func (r *retrier) Defer(ctx context.Context, ep *surehook.Endpoint, event int64, audit *surehook.AuditEntry) (*engineparts.RetryWait, error) {
	if r.waitState(ep.Key, ep).settingsReason() != "" {
		return nil, nil
	}
	until, err := r.retryAfterEnd(ctx, ep, event)
	if err != nil || !until.After(r.storeNow()) {
		return nil, err
	}
	status, err := r.request(ctx, storage.PriorityRequest{Endpoint: ep.Key, Event: event, DueBy: until, Audit: audit})
	if err != nil || status.DueAt.IsZero() { // another kind of replay may have made it due
		return nil, err
	}
	if r.cluster != nil {
		r.cluster.Announce(ep.Key)
	}
	r.wake(ep.Key)
	return &engineparts.RetryWait{Reason: string(schedule.WaitRetryAfter), Until: status.DueAt}, nil
}

// retryAfterEnd returns until when the receiver asked not to get a pending delivery again. A
// response from before the endpoint's last change may be another receiver's, and does not count.
func (r *retrier) retryAfterEnd(ctx context.Context, ep *surehook.Endpoint, event int64) (time.Time, error) {
	if !request.Profile(ep).Retry.HonourRetryAfter {
		return time.Time{}, nil
	}
	latest, _, err := r.attempts.SearchAttempts(ctx, attemptlog.Filter{Endpoint: ep.Key, Event: event}, surehook.Page{Limit: 1}, 1)
	if err != nil || len(latest) == 0 {
		return time.Time{}, err
	}
	a := &latest[0]
	if a.NextDue.IsZero() || a.CreatedAt.Before(ep.UpdatedAt) {
		return time.Time{}, nil
	}
	var values []string
	for name, value := range attemptlog.Recorded(a).Fields {
		if name == "retry-after" {
			values = append(values, value)
		}
	}
	responded := a.CreatedAt.Add(a.Duration)
	wait := retry.After(values, responded)
	if wait == 0 {
		return time.Time{}, nil
	}
	return responded.Add(wait), nil
}

func (r *retrier) Prioritize(ctx context.Context, ep *surehook.Endpoint, event int64) (engineparts.RetryWait, error) {
	state := r.waitState(ep.Key, ep)
	if stopped := state.settingsReason(); stopped != "" {
		return engineparts.RetryWait{Reason: string(stopped)}, nil
	}
	// Read first, because the delivery's own request may use up the limits.
	limit, limitEnd := r.lanes.PriorityWait(ep.Key)
	wasQueued := r.lanes.Queued(ep.Key, event)
	status, err := r.request(ctx, storage.PriorityRequest{Endpoint: ep.Key, Event: event})
	claimedHere := status.ClaimedBy != 0 && status.ClaimedBy == state.lease.Epoch
	switch {
	case err != nil, !status.Pending:
		return engineparts.RetryWait{}, err
	case claimedHere && !wasQueued:
		return engineparts.RetryWait{}, nil
	case status.Predecessor != 0:
		return engineparts.RetryWait{Reason: string(waitSequence), Until: status.PredecessorDue, Predecessor: status.Predecessor}, nil
	case !status.LimitedUntil.IsZero():
		return engineparts.RetryWait{Reason: engineparts.WaitRetryLimit, Until: status.LimitedUntil}, nil
	case status.ClaimedBy != 0 && !claimedHere:
		return engineparts.RetryWait{Reason: string(waitOtherNode)}, nil
	case !status.DueAt.IsZero():
		return engineparts.RetryWait{Reason: string(waitScheduled), Until: status.DueAt}, nil
	case state.nodeReason() == waitNoNode, state.nodeReason() == waitOtherNode: // only a sending node knows the limits
		return engineparts.RetryWait{Reason: string(state.nodeReason())}, nil
	}
	return engineparts.RetryWait{Reason: string(limit), Until: limitEnd}, nil
}

// request stores a request for priority, and tells every node about it.
func (r *retrier) request(ctx context.Context, req storage.PriorityRequest) (storage.PriorityStatus, error) {
	status, err := r.priority.RequestPriority(ctx, req)
	if err != nil || !status.Pending || !status.LimitedUntil.IsZero() {
		return status, err
	}
	r.lanes.Prioritize(storage.PriorityDelivery{Endpoint: req.Endpoint, Event: req.Event, Claimable: status.ClaimedBy == 0 && status.DueAt.IsZero()})
	r.pollSoon()
	if r.cluster == nil {
		return status, nil
	}
	return status, r.cluster.AnnouncePriority(ctx)
}

// poll passes the open requests to this node's lanes. It repeats while there are any, because
// a delivery may be held by another node, or wait for its predecessor or its time.
func (r *retrier) poll(ctx context.Context) error {
	open, err := r.priority.PriorityDeliveries(ctx)
	for _, d := range open {
		r.lanes.Prioritize(d)
	}
	if len(open) > 0 {
		r.pollSoon()
	}
	return err
}
