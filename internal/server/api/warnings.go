package api

import (
	"context"

	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service"
)

// warned is a response without a body.
type warned struct {
	Warnings []string `header:"Surehook-Warning" doc:"Present if the change can break receivers."`
}

func deleteEventType(svc *service.Service) handler[service.ByName, warned] {
	return func(ctx context.Context, c *service.Principal, in service.ByName) (*warned, error) {
		deleted, err := svc.DeleteEventType(ctx, c, in)
		if err != nil {
			return nil, err
		}
		return &warned{httperror.WarningValues(deleted.Warnings)}, nil
	}
}
