package endpoints

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// SkippedView reports the events that an endpoint's last outage left undelivered.
type SkippedView struct {
	Events        count.Count        `json:"events" doc:"The number of stored events that the endpoint subscribed to while it was disabled, and are neither delivered nor pending."`
	Failed        count.Count        `json:"failed" doc:"The number of other stored events that were accepted before the outage ended, and whose deliveries have failed since it began."`
	More          bool               `json:"more" doc:"Whether counting stopped early, at 10,000 events or after 2 seconds. The counts are then lower bounds."`
	LeftOut       surehook.LeftOut   `json:"left_out,omitzero" doc:"Those among the counted events that the endpoint's current subscription or filter does not select. A replay leaves them out."`
	Since         apitypes.Timestamp `json:"since" doc:"To deliver the skipped events and failed deliveries, replay from this time with status missed."`
	AcceptedSince *time.Time         `json:"accepted_since,omitempty" doc:"If present, add it to the replay to leave out events from before the outage. If more is true, use it instead of since."`
	Replay        string             `json:"replay,omitempty" doc:"The API request that replays the skipped events and failed deliveries."`
}

// CountSkipped counts events skipped while disabled.
func (s *Service) CountSkipped(ctx context.Context, c *access.Principal, in apitypes.ByWebhook) (*SkippedView, error) {
	if _, err := s.gate.BeginWebhook(ctx, c, operation.WebhookSkipped, &in, in.ID); err != nil {
		return nil, err
	}
	view, err := s.skipped(ctx, in.ID)
	return &view, err
}

func (s *Service) skipped(ctx context.Context, id string) (SkippedView, error) {
	found, err := s.e.Skipped(ctx, id)
	if err != nil {
		return SkippedView{}, err
	}
	if found.Events+found.Failed == 0 && !found.More {
		return SkippedView{}, nil
	}
	view := SkippedView{Events: count.Of(found.Events, found.More), Failed: count.Of(found.Failed, found.More), LeftOut: found.LeftOut, More: found.More, Since: apitypes.Timestamp(found.Since)}
	var bounds string
	if !found.More {
		bounds = fmt.Sprintf(`"since":%q,`, found.Since.UTC().Format(time.RFC3339Nano))
	}
	if !found.AcceptedSince.IsZero() {
		view.AcceptedSince = new(found.AcceptedSince.UTC())
		bounds += fmt.Sprintf(`"accepted_since":%q,`, view.AcceptedSince.Format(time.RFC3339Nano))
	}
	view.Replay = fmt.Sprintf(`POST /v1/webhooks/%s/replay {"status":%q,%s"background":true}`, id, found.Status, bounds)
	return view, nil
}

// reportSkipped returns the events that a newly enabled endpoint missed, or nil.
// The endpoint is already enabled, so a failure to count does not fail the request.
func (s *Service) reportSkipped(ctx context.Context, c *access.Principal, id string) *SkippedView {
	if s.gate.TakeTurn(c, operation.WebhookSkipped.Cost) != nil {
		return nil // the caller has gone
	}
	view, err := s.skipped(ctx, id)
	if err != nil {
		s.log.Warn("cannot count the events that an endpoint skipped", "webhook_id", id, "error", err)
	}
	if view.Replay == "" {
		return nil
	}
	s.log.Warn("events were skipped while the endpoint was disabled", "webhook_id", id, "events", view.Events.Min(), "failed", view.Failed.Min(), "more", view.More, "replay", view.Replay)
	return &view
}
