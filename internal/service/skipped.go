package service

import (
	"context"
	"fmt"
	"time"
)

// SkippedView reports the events that an endpoint missed while it was last disabled.
type SkippedView struct {
	Events int       `json:"events" doc:"The number of replayable events from the disabled period that are neither delivered nor pending."`
	More   bool      `json:"more" doc:"Whether counting stopped early, at 10,000 events or after 2 seconds."`
	Since  Timestamp `json:"since" doc:"To deliver the skipped events, replay from this time with status missed."`
	Replay string    `json:"replay,omitempty" doc:"The API request that replays the skipped events."`
}

// CountSkipped counts events skipped while disabled.
func (s *Service) CountSkipped(ctx context.Context, c *Principal, in ByWebhook) (*SkippedView, error) {
	if _, err := s.beginWebhook(ctx, c, "webhookSkipped", &in, in.ID); err != nil {
		return nil, err
	}
	view, err := s.skipped(ctx, in.ID)
	return &view, err
}

func (s *Service) skipped(ctx context.Context, id string) (SkippedView, error) {
	found, err := s.e.Skipped(ctx, id)
	if err != nil || found.Events == 0 && !found.More {
		return SkippedView{}, err
	}
	replay := fmt.Sprintf(`POST /v1/webhooks/%s/replay {"status":"missed","since":%q,"background":true}`, id, found.Since.UTC().Format(time.RFC3339Nano))
	return SkippedView{Events: found.Events, More: found.More, Since: Timestamp(found.Since), Replay: replay}, nil
}

// reportSkipped returns the events that a newly enabled endpoint missed, or nil.
// The endpoint is already enabled, so a failure to count does not fail the request.
func (s *Service) reportSkipped(ctx context.Context, id string) *SkippedView {
	view, err := s.skipped(ctx, id)
	if err != nil {
		s.log.Warn("cannot count the events that an endpoint skipped", "webhook_id", id, "error", err)
	}
	if view.Replay == "" {
		return nil
	}
	s.log.Warn("events were skipped while the endpoint was disabled", "webhook_id", id, "events", view.Events, "more", view.More, "replay", view.Replay)
	return &view
}
