package history

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// ReplayInput says which events to deliver again.
type ReplayInput struct {
	IDs        []string   `json:"ids,omitempty" maxItems:"100" doc:"The IDs of the events to replay. Cannot be combined with a time range."`
	Since      *time.Time `json:"since,omitempty" doc:"Replay events that occurred at or after this time. Events older than the replay window (30 days, or the retention period if shorter) are skipped."`
	Until      *time.Time `json:"until,omitempty" doc:"Replay events that occurred before this time. Defaults to now."`
	Status     string     `json:"status,omitempty" enum:"missed,dead,failed,succeeded,undelivered" doc:"Only events with this result at the endpoint: missed (neither succeeded nor pending, including events never sent), dead (failed permanently and never succeeded), failed (the latest attempt failed) or succeeded. With undelivered, a background job sends all pending retries, dead letters and events skipped while disabled; the time range is then optional."`
	Background bool       `json:"background,omitempty" doc:"Whether to run as a background job that survives restarts. Otherwise one request replays at most 1,000 events and searches at most 20,000."`

	AcceptedSince *time.Time `json:"accepted_since,omitempty" doc:"Leave out events that were accepted before this time, whenever they occurred. With the status missed, a scheduled event whose delivery failed counts as accepted at its deliver_at. It makes since optional."`

	Enable bool `json:"enable,omitempty" doc:"With the status undelivered, enable the endpoint and resume it. An ordered endpoint then gets the missed events before any new one."`
}

// Queued tells what a replay did.
type Queued struct {
	Queued     int         `json:"queued" doc:"The number of deliveries queued."`
	InProgress int         `json:"in_progress,omitempty" doc:"The number of deliveries skipped because an attempt is in progress."`
	Replay     *ReplayView `json:"replay,omitempty" doc:"The background job."`
	Filtered   int         `json:"filtered,omitempty" doc:"The number of deliveries left out because the endpoint's filter rejects their events."`

	LeftOut surehook.LeftOut `json:"left_out,omitzero" doc:"The events with the status missed, dead or failed that the endpoint should have received, and that cannot be sent now."`

	Skipped []SkippedEvent `json:"skipped,omitempty" doc:"The IDs that were not replayed. Only the pylota profile skips IDs; the others refuse the request."`
	Warning string         `json:"warning,omitempty" doc:"Present if the deliveries were queued for a disabled endpoint, which only the pylota profile allows."`
	Waiting *RetryWait     `json:"waiting,omitempty" doc:"Present if the request names one delivery, and something keeps it from being sent at once."`
}

// SkippedEvent is an ID that a replay left out.
type SkippedEvent struct {
	ID     string `json:"id" doc:"The ID in the request."`
	Reason string `json:"reason" doc:"One of event_unavailable (unknown, erased or past the replay window), event_canceled, test_event, not_subscribed or filtered. More values may be added."`
}

func queued(r engine.ReplayReceipt) *Queued {
	q := &Queued{Queued: r.Queued, InProgress: r.InProgress, Filtered: r.Filtered, LeftOut: r.LeftOut}
	if r.Skipped == nil {
		return q
	}
	for _, event := range *r.Skipped {
		q.Skipped = append(q.Skipped, SkippedEvent{ID: event.ID, Reason: string(event.Reason)})
	}
	return q
}

// replayWarning says what becomes of deliveries that were queued for a disabled endpoint.
func replayWarning(ep *surehook.Endpoint) string {
	switch state := endpointstate.Of(ep); {
	case state.Replays:
		return ""
	case state.Keeps:
		return "the endpoint's URL has changed, so the deliveries are held until a test passes"
	}
	return "the endpoint is disabled, so the deliveries become dead letters with endpoint_disabled; enable it and replay them again"
}

// ReplayView is a background replay.
type ReplayView struct {
	ID        string              `json:"id" doc:"The object's ID."`
	WebhookID string              `json:"webhook_id" doc:"The endpoint's ID."`
	Since     apitypes.Timestamp  `json:"since"`
	Until     apitypes.Timestamp  `json:"until"`
	Status    apitypes.NullString `json:"status" doc:"The status filter of the replay."`
	State     string              `json:"state" doc:"One of running, done, cancelled or failed."`
	Scanned   int64               `json:"scanned" doc:"The number of events searched."`
	Queued    int64               `json:"queued" doc:"The number of deliveries queued."`
	LeftOut   surehook.LeftOut    `json:"left_out,omitzero" doc:"The undelivered events that cannot be sent now."`
	Total     int64               `json:"total" doc:"The estimated number of events in the time range."`
	Error     apitypes.NullString `json:"error" doc:"Why the replay failed."`
	CreatedAt apitypes.Timestamp  `json:"created_at" doc:"When the object was created."`
	UpdatedAt apitypes.Timestamp  `json:"updated_at" doc:"When the object was last changed."`
}

func viewReplay(r *surehook.Replay) ReplayView {
	status, since := r.Status, r.Since
	if storage.SendsUndelivered(status) {
		status = storage.ReplayUndelivered
		if since.After(r.Until) { // the job has no start of its own, and the endpoint is newer than its end
			since = r.Until
		}
	}
	return ReplayView{ID: r.ID, WebhookID: r.EndpointID, Since: apitypes.Timestamp(since), Until: apitypes.Timestamp(r.Until), Status: apitypes.NullString(status), State: string(r.State),
		Scanned: r.Scanned, Queued: r.Queued, LeftOut: r.LeftOut, Total: r.Total, Error: apitypes.NullString(r.Error), CreatedAt: apitypes.Timestamp(r.CreatedAt), UpdatedAt: apitypes.Timestamp(r.UpdatedAt)}
}

// ReplayRequest is the input of Replay.
type ReplayRequest struct {
	apitypes.ByWebhook
	apitypes.Idempotency
	Body ReplayInput
}

// Replay replays events.
func (s *Service) Replay(ctx context.Context, c *access.Principal, in ReplayRequest) (*Queued, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.Replay, &in, in.ID)
	if err != nil {
		return nil, err
	}
	return idempotency.Do(ctx, s.saved, c, "replay:"+in.ID, in.IdempotencyKey, in.Body, func() (*Queued, error) {
		return s.startReplay(ctx, c, ep, &in.Body)
	})
}

func (s *Service) startReplay(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, in *ReplayInput) (*Queued, error) {
	if in.Status == storage.ReplayUndelivered {
		return s.sendUndelivered(ctx, c, ep, in)
	}
	if in.Enable {
		return nil, surehook.Invalid("enable", "needs the status undelivered")
	}
	req := engine.ReplayRequest{IDs: in.IDs, Status: in.Status, Partner: c.Partner(), HideScheduled: !c.SeesScheduled(),
		Permit: func(typ string) error { return s.policy.PermitTypes(ctx, c, []string{typ}) }}
	apitypes.Assign(&req.Since, in.Since)
	apitypes.Assign(&req.Until, in.Until)
	apitypes.Assign(&req.AcceptedSince, in.AcceptedSince)
	if len(req.IDs) > 0 && (in.Since != nil || in.Until != nil || in.AcceptedSince != nil || req.Status != "") {
		return nil, surehook.Invalid("ids", "cannot be combined with a time range")
	}
	if in.Background {
		// Whoever asked is gone when the job meets the events.
		if err := s.policy.PermitTypes(ctx, c, accept.SubscribedTypes(ep)); err != nil {
			return nil, err
		}
		job, err := s.e.StartReplay(ctx, ep.ID, req, c.Actor())
		if err != nil {
			return nil, err
		}
		return &Queued{Replay: new(viewReplay(job))}, nil
	}
	r, err := s.e.Replay(ctx, ep.ID, req, c.Actor())
	if err != nil {
		return nil, err
	}
	q := queued(r)
	if q.Queued > 0 {
		q.Warning = replayWarning(ep)
	}
	if len(req.IDs) == 1 {
		if ev, err := s.policy.Event(ctx, c, apitypes.ByEvent{ID: req.IDs[0], TenantID: ep.Tenant}); err == nil { // the pylota profile skips unknown IDs
			singleRetry{s, c, ep, ev.Key}.prioritize(ctx, q)
		}
	}
	return q, nil
}

// ListReplaysRequest is the input of ListReplays.
type ListReplaysRequest struct {
	paging.Listing
	WebhookID string `query:"webhook_id" doc:"Only results for this endpoint."`
}

// ListReplays lists background replays.
func (s *Service) ListReplays(ctx context.Context, c *access.Principal, in ListReplaysRequest) (*paging.List[ReplayView], error) {
	p, err := s.gate.BeginList(c, operation.ListReplays, &in, "replays")
	if err != nil {
		return nil, err
	}
	ep, err := s.policy.EndpointFilter(ctx, c, in.WebhookID)
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListReplays(ctx, ep.Key, c.Viewer(), p)
	if err != nil {
		return nil, err
	}
	return paging.NewList("replays", p, rows, func(r *surehook.Replay) int64 { return r.Key },
		func(r *surehook.Replay) (ReplayView, bool) { return viewReplay(r), true }), nil
}

func (s *Service) findReplay(ctx context.Context, c *access.Principal, id string) (*ReplayView, error) {
	r, err := s.policy.Replay(ctx, c, id)
	if err != nil {
		return nil, err
	}
	return new(viewReplay(r)), nil
}

// GetReplay returns a background replay.
func (s *Service) GetReplay(ctx context.Context, c *access.Principal, in apitypes.ByID) (*ReplayView, error) {
	if err := s.gate.Begin(c, operation.GetReplay, &in); err != nil {
		return nil, err
	}
	return s.findReplay(ctx, c, in.ID)
}

// CancelReplay cancels a background replay.
func (s *Service) CancelReplay(ctx context.Context, c *access.Principal, in apitypes.ByID) (*ReplayView, error) {
	if err := s.gate.Begin(c, operation.CancelReplay, &in); err != nil {
		return nil, err
	}
	if _, err := s.findReplay(ctx, c, in.ID); err != nil {
		return nil, err
	}
	if err := s.e.CancelReplay(ctx, in.ID, c.Actor()); err != nil {
		return nil, err
	}
	return s.findReplay(ctx, c, in.ID)
}
