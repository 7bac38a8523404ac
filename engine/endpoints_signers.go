package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/endpoint"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/wire"
)

// draftProfile names a profile that is not stored. No stored profile can have this name.
const draftProfile = "(draft)"

// signers implements engineparts.Signers.
type signers struct {
	reload        func(context.Context) error
	index         *fanout.Index
	secrets       *endpoint.Secrets
	sender        *request.Sender
	maxEventBytes int
}

func (s *signers) Endpoints(ctx context.Context) (map[int64]*surehook.Endpoint, error) {
	if err := s.reload(ctx); err != nil {
		return nil, err
	}
	return s.index.Endpoints(), nil
}

func (s *signers) Signer(ep *surehook.Endpoint, draft *surehook.ProfileDefinition) (*wire.Signer, error) {
	if draft == nil {
		return s.sender.Signer(ep)
	}
	moved := *ep
	moved.Profile = draftProfile
	moved.ProfileDefinition = draft
	if err := endpoint.Check(&moved, ep); err != nil {
		return nil, err
	}
	if err := s.secrets.ChangeProfile(&moved, ep); err != nil {
		return nil, err
	}
	return s.sender.Signer(&moved)
}

func (s *signers) MaxEventBytes() int { return s.maxEventBytes }
