package service

import (
	"context"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
)

// The statuses of a tenant.
const (
	statusActive    = "active"
	statusSuspended = "suspended"
)

// patchSuspended returns the value to save for a status, or nil if none is given.
func patchSuspended(status string) *bool {
	if status == "" {
		return nil
	}
	return new(status == statusSuspended)
}

// whileActive ends a long poll or a stream as soon as the caller's tenant is suspended.
func (s *Service) whileActive(c *access.Principal, pull pullFunc) pullFunc {
	if c.Tenant() == "" {
		return pull
	}
	return func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		active, cancel := s.e.UntilSuspended(ctx, c.Tenant())
		defer cancel()
		page, err := pull(active, req)
		if active.Err() != nil && ctx.Err() == nil {
			return engine.PullPage{}, access.ErrTenantSuspended
		}
		return page, err
	}
}
