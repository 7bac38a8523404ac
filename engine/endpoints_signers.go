package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/core/wire/profiles"
)

// signers implements engineparts.Signers.
type signers struct {
	reload        func(context.Context) error
	index         *fanout.Index
	secrets       *endpoint.Secrets
	sender        *request.Sender
	suspended     func(*surehook.Endpoint) bool
	maxEventBytes int
}

func (s *signers) Endpoints(ctx context.Context) (map[int64]*surehook.Endpoint, error) {
	if err := s.reload(ctx); err != nil {
		return nil, err
	}
	return s.index.Endpoints(), nil
}

func (s *signers) Signer(ep *surehook.Endpoint, draft *profiles.Profile) (*wire.Signer, error) {
	if draft == nil {
		return s.sender.Signer(ep)
	}
	moved := *ep
	moved.Profile = draft.Name
	moved.ProfileDefinition = draft.Definition
	if err := endpoint.Check(&moved, ep); err != nil {
		return nil, err
	}
	if err := s.secrets.ChangeProfile(&moved, ep); err != nil {
		return nil, err
	}
	return s.sender.Signer(&moved)
}

func (s *signers) MaxEventBytes() int { return s.maxEventBytes }

func (s *signers) Suspended(ep *surehook.Endpoint) bool { return s.suspended(ep) }
