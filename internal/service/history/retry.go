package history

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// RetryWait says why the replay of a single delivery is not sent at once.
type RetryWait struct {
	Reason       string             `json:"reason" doc:"One of sequence, paused, held, disabled, pull, scheduled, retry_after, rate_limit, concurrency, store, other_node, no_node or retry_limit. More values may be added."`
	Until        apitypes.Timestamp `json:"until" doc:"When the wait ends, or null if no time ends it. For sequence, it is the earlier event's next attempt. For retry_limit, it is when a retry can have priority again."`
	AfterEventID string             `json:"after_event_id,omitempty" doc:"For sequence, the earlier event that must be delivered first."`
	Message      string             `json:"message" doc:"The reason as a sentence for people."`
}

// Explain returns the wait as a sentence.
func (w RetryWait) Explain() string {
	until := ""
	if t := w.Until.Time(); !t.IsZero() {
		until = readableTime(t.Add(time.Second - 1)) // rounded up
	}
	switch w.Reason {
	case "sequence":
		text := "The endpoint receives events in order, so an earlier event must be delivered first"
		if w.AfterEventID != "" {
			text += ": " + w.AfterEventID
		}
		if until != "" {
			return text + ". That event's next attempt is at " + until + "."
		}
		return text + "."
	case "paused":
		return "The endpoint is paused, so the event is sent in its turn after the endpoint is resumed. Retry it then to send it first."
	case "held":
		return "The endpoint's deliveries are on hold, so the event is sent in its turn after the hold ends. The endpoint's page gives the cause."
	case "disabled":
		return "The endpoint is disabled, so the event is not sent."
	case "pull":
		return "The event waits in the endpoint's inbox until it is pulled."
	case "scheduled":
		return "The next attempt is scheduled for " + until + "."
	case "retry_after":
		return "The receiver asked for a delay with Retry-After or an overload status, so the event is sent at " + until + "."
	case "rate_limit":
		return "The endpoint has reached its rate limit, so the event takes the next request, at " + until + "."
	case "concurrency":
		return "The endpoint has reached its concurrency limit, so the event is sent when a running request ends."
	case "store":
		return "The database is slow or unavailable, so the event is sent when it recovers."
	case "other_node":
		return "Another node is sending the event, or sends it with its next request. " +
			"The endpoint's rate or concurrency limit can delay that request, and so can Retry-After, by up to 10 seconds."
	case "no_node":
		return "No node that sends deliveries is running, so the event is sent when one starts."
	case engineparts.WaitRetryLimit:
		return fmt.Sprintf("The endpoint has had %d priority retries in the last minute, so the event waits for its turn. Retry it after %s to send it first.",
			storage.MaxPriorityRetries, until)
	}
	return ""
}

// singleRetry is a request that names one delivery, which then takes the endpoint's next request.
type singleRetry struct {
	s        *Service
	caller   *access.Principal
	endpoint *surehook.Endpoint
	event    int64
}

// run calls replay, which queues the delivery, unless the receiver has asked for a delay.
func (r singleRetry) run(ctx context.Context, replay func() (*Queued, error)) (*Queued, error) {
	audit := r.caller.Audit(r.s.now(), "webhook.replay", r.endpoint.ID, `{"events":1}`)
	audit.Tenant = r.endpoint.Tenant
	deferred, err := r.s.parts.Retrier.Defer(ctx, r.endpoint, r.event, audit)
	if err != nil {
		return nil, err
	}
	if deferred != nil {
		return &Queued{Queued: 1, Waiting: r.view(ctx, *deferred)}, nil
	}
	q, err := replay()
	if err != nil {
		return nil, err
	}
	r.prioritize(ctx, q)
	return q, nil
}

// prioritize follows a replay, and adds the delivery's wait to its result. The delivery is
// queued by then, so a failure here must not fail the request.
func (r singleRetry) prioritize(ctx context.Context, q *Queued) {
	if q.Queued+q.InProgress == 0 {
		return
	}
	wait, err := r.s.parts.Retrier.Prioritize(ctx, r.endpoint, r.event)
	if err != nil {
		r.s.log.Warn("cannot give a retry priority; it is sent in its turn", "webhook_id", r.endpoint.ID, "error", err)
		wait = engineparts.RetryWait{Reason: "store"}
	}
	q.Waiting = r.view(ctx, wait)
}

// prioritizeLetter is singleRetry.prioritize for the replay of one dead letter.
func (s *Service) prioritizeLetter(ctx context.Context, c *access.Principal, letter *surehook.DeadLetter, q *Queued) {
	if ep := s.e.Endpoint(letter.EndpointKey); ep != nil {
		singleRetry{s, c, ep, letter.EventKey}.prioritize(ctx, q)
	}
}

func (r singleRetry) view(ctx context.Context, wait engineparts.RetryWait) *RetryWait {
	if wait.Reason == "" {
		return nil
	}
	v := &RetryWait{Reason: wait.Reason, Until: apitypes.Timestamp(wait.Until)}
	if wait.Predecessor != 0 {
		ev, err := storage.AllowDamaged(r.s.store.EventByKey(ctx, wait.Predecessor))
		if err == nil && r.caller.SeesEvent(ev, r.s.policy.StoreNow()) { // the message is still true without the ID
			v.AfterEventID = ev.ID
		}
	}
	v.Message = v.Explain()
	return v
}
