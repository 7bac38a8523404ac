package api

import (
	"context"
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// ReplayInput says which events to deliver again.
type ReplayInput struct {
	IDs        []string   `json:"ids,omitempty" maxItems:"100" doc:"The IDs of the events to replay. Cannot be combined with a time range."`
	Since      *time.Time `json:"since,omitempty" doc:"Replay events that occurred at or after this time. Events older than the replay window (30 days, or the retention period if shorter) are skipped."`
	Until      *time.Time `json:"until,omitempty" doc:"Replay events that occurred before this time. Defaults to now."`
	Status     string     `json:"status,omitempty" enum:"missed,dead,failed,succeeded" doc:"Only events with this result at the endpoint: missed (neither succeeded nor pending, including events never sent), dead (failed permanently and never succeeded), failed (the latest attempt failed) or succeeded."`
	Background bool       `json:"background,omitempty" doc:"Whether to run as a background job that survives restarts. Otherwise one request replays at most 1,000 events and searches at most 20,000."`
}

// Queued tells what a replay did.
type Queued struct {
	Queued     int         `json:"queued" doc:"The number of deliveries queued."`
	InProgress int         `json:"in_progress,omitempty" doc:"The number of deliveries skipped because an attempt is in progress."`
	Replay     *ReplayView `json:"replay,omitempty" doc:"The background job."`
}

type queuedOut struct{ Body Queued }

func queued(r engine.ReplayReceipt) *queuedOut {
	return &queuedOut{Queued{Queued: r.Queued, InProgress: r.InProgress}}
}

// ReplayView is a background replay.
type ReplayView struct {
	ID        string `json:"id" doc:"The object's ID."`
	WebhookID string `json:"webhook_id" doc:"The endpoint's ID."`
	Since     stamp  `json:"since"`
	Until     stamp  `json:"until"`
	Status    text   `json:"status" doc:"The status filter of the replay."`
	State     string `json:"state" doc:"One of running, done, cancelled or failed."`
	Scanned   int64  `json:"scanned" doc:"The number of events searched."`
	Queued    int64  `json:"queued" doc:"The number of deliveries queued."`
	Total     int64  `json:"total" doc:"The estimated number of events in the time range."`
	Error     text   `json:"error" doc:"Why the replay failed."`
	CreatedAt stamp  `json:"created_at" doc:"When the object was created."`
	UpdatedAt stamp  `json:"updated_at" doc:"When the object was last changed."`
}

func viewReplay(r *surehook.Replay) ReplayView {
	return ReplayView{ID: r.ID, WebhookID: r.EndpointID, Since: stamp(r.Since), Until: stamp(r.Until), Status: text(r.Status), State: string(r.State),
		Scanned: r.Scanned, Queued: r.Queued, Total: r.Total, Error: text(r.Error), CreatedAt: stamp(r.CreatedAt), UpdatedAt: stamp(r.UpdatedAt)}
}

func (s *server) replays() {
	const tag = "Replays"
	manage, read := surehook.PermWebhooksManage, surehook.PermRead
	route(s, op{method: "POST", path: "/v1/webhooks/{id}/replay", id: "replay", tag: tag, perm: manage, status: http.StatusAccepted, summary: "Replay events",
		about: "Sends past events to the endpoint again, selected by ID or time range. Each keeps its `webhook-id` and starts a new retry schedule."}, s.replay)
	route(s, op{method: "GET", path: "/v1/replays", id: "listReplays", tag: tag, perm: read, summary: "List background replays",
		about: "Returns the newest first."}, s.listReplays)
	route(s, op{method: "GET", path: "/v1/replays/{id}", id: "getReplay", tag: tag, perm: read, summary: "Get a background replay"}, s.getReplay)
	route(s, op{method: "POST", path: "/v1/replays/{id}/cancel", id: "cancelReplay", tag: tag, perm: manage, summary: "Cancel a background replay",
		about: "Deliveries that are already queued are still sent."}, s.cancelReplay)
}

type replayIn struct {
	ByWebhook
	Once
	Body ReplayInput
}

func (s *server) replay(ctx context.Context, c *call, in *replayIn) (*queuedOut, error) {
	ep, err := s.endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	return once(ctx, s, c, "replay:"+in.ID, in.IdempotencyKey, in.Body, func() (*queuedOut, error) {
		return s.startReplay(ctx, c, ep, &in.Body)
	})
}

func (s *server) startReplay(ctx context.Context, c *call, ep *surehook.Endpoint, in *ReplayInput) (*queuedOut, error) {
	req := engine.ReplayRequest{IDs: in.IDs, Status: in.Status, Permit: func(typ string) error { return s.types.permit(ctx, c, []string{typ}) }}
	if in.Since != nil {
		req.Since = *in.Since
	}
	if in.Until != nil {
		req.Until = *in.Until
	}
	if len(req.IDs) > 0 && (in.Since != nil || in.Until != nil || req.Status != "") {
		return nil, surehook.Invalid("ids", "cannot be combined with a time range")
	}
	if in.Background {
		// Whoever asked is gone when the job meets the events.
		if err := s.types.permit(ctx, c, ep.EventTypes); err != nil {
			return nil, err
		}
		job, err := s.e.StartReplay(ctx, ep.ID, req, c.actor())
		if err != nil {
			return nil, err
		}
		v := viewReplay(job)
		return &queuedOut{Queued{Replay: &v}}, nil
	}
	r, err := s.e.Replay(ctx, ep.ID, req, c.actor())
	if err != nil {
		return nil, err
	}
	return queued(r), nil
}

type replaysIn struct {
	Listing
	WebhookID string `query:"webhook_id" doc:"Only results for this endpoint."`
}

func (s *server) listReplays(ctx context.Context, c *call, in *replaysIn) (*listOut[ReplayView], error) {
	p, err := in.page("replays")
	if err != nil {
		return nil, err
	}
	endpoint := int64(0)
	if in.WebhookID != "" {
		ep, err := s.endpoint(ctx, c, in.WebhookID)
		if err != nil {
			return nil, err
		}
		endpoint = ep.Key
	}
	rows, err := s.store.ListReplays(ctx, endpoint, c.viewer(), p)
	if err != nil {
		return nil, err
	}
	return paged("replays", p, rows, func(r *surehook.Replay) int64 { return r.Key },
		func(r *surehook.Replay) (ReplayView, bool) { return viewReplay(r), true }), nil
}

type replayOut struct{ Body ReplayView }

func (s *server) findReplay(ctx context.Context, c *call, id string) (*surehook.Replay, error) {
	r, err := s.store.GetReplay(ctx, id)
	if err == nil && !s.visibleEndpoints(ctx, c)(r.EndpointKey, r.EndpointID) {
		err = surehook.Errorf(surehook.NotFound, "no such replay")
	}
	return r, err
}

func (s *server) getReplay(ctx context.Context, c *call, in *ByID) (*replayOut, error) {
	r, err := s.findReplay(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	return &replayOut{viewReplay(r)}, nil
}

func (s *server) cancelReplay(ctx context.Context, c *call, in *ByID) (*replayOut, error) {
	if _, err := s.findReplay(ctx, c, in.ID); err != nil {
		return nil, err
	}
	if err := s.e.CancelReplay(ctx, in.ID, c.actor()); err != nil {
		return nil, err
	}
	return s.getReplay(ctx, c, in)
}
