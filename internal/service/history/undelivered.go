package history

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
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

// CountUndelivered counts the events that an endpoint has not received. The count of a pull
// endpoint is zero.
func (s *Service) CountUndelivered(ctx context.Context, c *access.Principal, in CountUndeliveredRequest) (*Undelivered, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.CountUndelivered, &in, in.ID)
	if err != nil {
		return nil, err
	}
	found, err := s.e.CountUndelivered(ctx, ep, c.Partner(), in.Limit)
	if err != nil {
		return nil, err
	}
	out := &Undelivered{Undelivered: found}
	if found == (engine.Undelivered{}) {
		return out, nil
	}
	out.Restricted, err = s.policy.TypeForbidden(ctx, c, accept.SubscribedTypes(ep)...)
	return out, err
}

// sendUndelivered is the replay with the status undelivered.
func (s *Service) sendUndelivered(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, in *ReplayInput) (*Queued, error) {
	if len(in.IDs) > 0 {
		return nil, surehook.Invalid("status", "undelivered cannot be combined with ids")
	}
	if in.Enable {
		if err := c.Authorize(operation.UpdateWebhook.Access); err != nil {
			return nil, err
		}
	}
	if err := s.policy.PermitTypes(ctx, c, accept.SubscribedTypes(ep)); err != nil {
		return nil, err
	}
	req := engine.SendUndeliveredRequest{Partner: c.Partner(), Enable: in.Enable}
	apitypes.Assign(&req.Since, in.Since)
	apitypes.Assign(&req.Until, in.Until)
	apitypes.Assign(&req.AcceptedSince, in.AcceptedSince)
	job, err := s.e.SendUndelivered(ctx, ep.ID, req, c.Actor())
	if err != nil {
		return nil, err
	}
	return &Queued{Replay: new(viewReplay(job))}, nil
}

// UndeliveredProgress is a replay of undelivered events, with the counts of engine.UndeliveredProgress.
type UndeliveredProgress struct {
	Replay                          ReplayView
	Sent, Remaining, Retrying, Dead count.Count
}

// GetUndeliveredProgress reports the progress of a replay of undelivered events.
func (s *Service) GetUndeliveredProgress(ctx context.Context, c *access.Principal, in apitypes.ByID) (*UndeliveredProgress, error) {
	if err := s.gate.Begin(c, operation.UndeliveredProgress, &in); err != nil {
		return nil, err
	}
	job, err := s.policy.Replay(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	p, err := s.e.UndeliveredProgress(ctx, job)
	return &UndeliveredProgress{Replay: viewReplay(job), Sent: count.Of(p.Sent, p.More), Retrying: count.Of(p.Retrying, p.More), Dead: count.Of(p.Dead, p.More),
		Remaining: count.Of(p.Remaining, p.More || job.State == surehook.ReplayRunning)}, err
}
