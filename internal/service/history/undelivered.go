package history

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
)

// MaxUndeliveredCount is the highest limit of CountUndelivered.
const MaxUndeliveredCount = 10_000

// Undelivered counts an endpoint's undelivered events.
type Undelivered struct {
	engine.Undelivered
	Restricted bool // the endpoint subscribes to types that the caller may not replay
}

// CountUndeliveredRequest is the input of CountUndelivered.
type CountUndeliveredRequest struct {
	apitypes.ByWebhook
	Limit int `query:"limit" minimum:"1" maximum:"10000" default:"1000"`
}

// CountUndelivered counts the events that SendUndelivered would send. The count of a pull
// endpoint is zero.
func (s *Service) CountUndelivered(ctx context.Context, c *access.Principal, in CountUndeliveredRequest) (*Undelivered, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.CountUndelivered, &in, in.ID)
	if err != nil {
		return nil, err
	}
	count, err := s.e.CountUndelivered(ctx, ep, c.Partner(), in.Limit)
	if err != nil {
		return nil, err
	}
	out := &Undelivered{Undelivered: count}
	if count == (engine.Undelivered{}) {
		return out, nil
	}
	out.Restricted, err = s.policy.TypeForbidden(ctx, c, accept.SubscribedTypes(ep)...)
	return out, err
}

// SendUndeliveredRequest is the input of SendUndelivered.
type SendUndeliveredRequest struct {
	apitypes.ByWebhook
	apitypes.Idempotency
	Enable bool // enables a disabled endpoint, and resumes a paused one
}

// SendUndelivered starts a background replay of an endpoint's pending retries, dead letters
// and skipped events.
func (s *Service) SendUndelivered(ctx context.Context, c *access.Principal, in SendUndeliveredRequest) (*Queued, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.SendUndelivered, &in, in.ID)
	if err != nil {
		return nil, err
	}
	if in.Enable {
		if err := c.Authorize(operation.UpdateWebhook.Access); err != nil {
			return nil, err
		}
	}
	return idempotency.Do(ctx, s.saved, c, "sendUndelivered:"+in.ID, in.IdempotencyKey, in.Enable, func() (*Queued, error) {
		return s.sendUndelivered(ctx, c, ep, in.Enable)
	})
}

func (s *Service) sendUndelivered(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, enable bool) (*Queued, error) {
	if err := s.policy.PermitTypes(ctx, c, accept.SubscribedTypes(ep)); err != nil {
		return nil, err
	}
	job, err := s.e.SendUndelivered(ctx, ep.ID, engine.SendUndeliveredRequest{Partner: c.Partner(), Enable: enable}, c.Actor())
	if err != nil {
		return nil, err
	}
	return &Queued{Replay: new(viewReplay(job))}, nil
}

// replayUndelivered is the replay with the status undelivered, which takes no other selection.
func (s *Service) replayUndelivered(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, in *ReplayInput) (*Queued, error) {
	if len(in.IDs) > 0 || in.Since != nil || in.Until != nil || in.AcceptedSince != nil {
		return nil, surehook.Invalid("status", "undelivered cannot be combined with ids or a time range")
	}
	return s.sendUndelivered(ctx, c, ep, false)
}

// UndeliveredProgress is a job that SendUndelivered started, with the state of its deliveries.
type UndeliveredProgress struct {
	Replay ReplayView
	engine.UndeliveredProgress
}

// GetUndeliveredProgress reports the progress of a job that SendUndelivered started.
func (s *Service) GetUndeliveredProgress(ctx context.Context, c *access.Principal, in apitypes.ByID) (*UndeliveredProgress, error) {
	if err := s.gate.Begin(c, operation.UndeliveredProgress, &in); err != nil {
		return nil, err
	}
	job, err := s.policy.Replay(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	progress, err := s.e.UndeliveredProgress(ctx, job)
	return &UndeliveredProgress{Replay: viewReplay(job), UndeliveredProgress: progress}, err
}
