package service

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/service/operation"
)

// ListWebhookAttemptsRequest is the input of ListWebhookAttempts.
type ListWebhookAttemptsRequest struct {
	ByWebhook
	Listing
	Outcome    string    `query:"outcome" enum:"succeeded,failed" doc:"Only successful or only unsuccessful attempts. failed includes the status dead."`
	Status     string    `query:"status" enum:"succeeded,failed,dead" doc:"Only attempts with this status."`
	Error      string    `query:"error" maxLength:"64" doc:"Only attempts with this delivery error code, such as timeout."`
	HTTPStatus int       `query:"http_status" minimum:"100" maximum:"999" doc:"Only attempts with this response status."`
	EventType  string    `query:"event_type" maxLength:"130" doc:"Only attempts for this event type. To match a prefix, put * after a dot, slash or colon."`
	EventID    string    `query:"event_id" maxLength:"256" doc:"Only attempts for this event."`
	TenantID   string    `query:"tenant_id" doc:"The tenant of event_id. Needed only if several tenants use the same event ID."`
	Since      time.Time `query:"since" doc:"Only attempts that started at or after this time."`
	Until      time.Time `query:"until" doc:"Only attempts that started before this time."`
}

// ListWebhookAttempts lists an endpoint's attempts.
func (s *Service) ListWebhookAttempts(ctx context.Context, c *Principal, in ListWebhookAttemptsRequest) (*List[AttemptView], error) {
	p, err := s.beginList(c, operation.ListAttempts, &in, "attempts")
	if err != nil {
		return nil, err
	}
	ep, err := s.endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	rows, resume, err := s.searchAttempts(ctx, c, ep, &in, p)
	if err != nil {
		return nil, err
	}
	out := paged("attempts", p, rows, func(a surehook.Attempt) int64 { return a.Key },
		func(a surehook.Attempt) (AttemptView, bool) {
			return s.viewAttempt(ctx, c, &a), c.SeesStatus(a.EventSchedule)
		})
	return out.resumeAt("attempts", resume), nil
}

func (s *Service) searchAttempts(ctx context.Context, c *Principal, ep *surehook.Endpoint, in *ListWebhookAttemptsRequest, p surehook.Page) (rows []surehook.Attempt, resume int64, err error) {
	f := attemptlog.Filter{Endpoint: ep.Key, EventType: in.EventType, Status: surehook.AttemptStatus(in.Status),
		Outcome: surehook.AttemptStatus(in.Outcome), Code: surehook.Code(in.Error), HTTPStatus: in.HTTPStatus, Since: in.Since, Until: in.Until}
	if in.EventType != "" && in.EventType != "*" && !accept.ValidTypePattern(in.EventType) {
		return nil, 0, surehook.Invalid("event_type", "must be an event type, or a prefix such as order.*")
	}
	if !in.Until.IsZero() && in.Until.Before(in.Since) {
		return nil, 0, surehook.Invalid("until", "must be after since")
	}
	if in.EventID != "" {
		ev, err := s.findEvent(ctx, c, ByEvent{ID: in.EventID, TenantID: cmp.Or(ep.Tenant, in.TenantID)})
		if err != nil {
			return nil, 0, ignoreNotFound(err)
		}
		f.Event = ev.Key
	}
	if s.caps.Attempts != nil {
		return searchInSteps(p, s.opt.LookThrough, func(p surehook.Page, n int) ([]surehook.Attempt, int64, error) {
			return s.caps.Attempts.SearchAttempts(ctx, f, p, n)
		})
	}
	if f != (attemptlog.Filter{Endpoint: ep.Key}) {
		return nil, 0, surehook.Errorf(surehook.InvalidRequest, "this store does not support attempt filters")
	}
	rows, err = s.store.EndpointAttempts(ctx, ep.Key, p)
	return rows, 0, err
}
