package api

import (
	"context"

	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// warned is a response without a body.
type warned struct {
	Warnings []string `header:"Surehook-Warning" doc:"Present if the change can break receivers."`
}

func deleteEventType(svc *service.Parts) handler[apitypes.ByName, warned] {
	return func(ctx context.Context, c *access.Principal, in apitypes.ByName) (*warned, error) {
		deleted, err := svc.EventTypes.DeleteEventType(ctx, c, in)
		if err != nil {
			return nil, err
		}
		return &warned{httperror.WarningValues(deleted.Warnings)}, nil
	}
}
