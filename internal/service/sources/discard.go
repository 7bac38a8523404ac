package sources

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/source"
)

// DiscardRefusalsRequest is the input of DiscardRefusals.
type DiscardRefusalsRequest struct {
	Name string `path:"name" doc:"The source's name."`
	Body DiscardRefusalsInput
}

// DiscardRefusalsInput selects refused messages.
type DiscardRefusalsInput struct {
	IDs []string `json:"ids,omitempty" maxItems:"1000" doc:"The refusals to discard. Required unless all is true."`
	All bool     `json:"all,omitempty" doc:"Discard all refusals that are listed."`
}

// DiscardRefusalsResult says how many refused messages were deleted.
type DiscardRefusalsResult struct {
	Discarded int64 `json:"discarded" doc:"Messages that left the list."`
}

// DiscardRefusals deletes refused messages for good. No node has to run the source.
func (s *Service) DiscardRefusals(ctx context.Context, c *access.Principal, in DiscardRefusalsRequest) (*DiscardRefusalsResult, error) {
	if err := s.gate.Begin(c, operation.DiscardRefusals, &in); err != nil {
		return nil, err
	}
	if in.Body.All == (len(in.Body.IDs) > 0) {
		return nil, surehook.Errorf(surehook.InvalidRequest, "give either ids or all")
	}
	listed, err := s.listedSource(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	if listed.Type == source.TypeOutbox {
		return nil, surehook.Errorf(surehook.InvalidRequest, "an outbox table keeps its own refused rows; delete them there")
	}
	ids, err := s.listedRefusals(ctx, in.Name, in.Body.IDs)
	if err != nil {
		return nil, err
	}
	discarded, err := s.opt.Sources.DiscardRefusals(ctx, in.Name, ids, c.Audit(s.now(), "source.discard", in.Name, fmt.Sprintf(`{"refusals":%d}`, len(ids))))
	if err != nil {
		return nil, err
	}
	return &DiscardRefusalsResult{Discarded: discarded}, nil
}
