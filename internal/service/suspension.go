package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// The statuses of a tenant.
const (
	statusActive    = "active"
	statusSuspended = "suspended"
)

var errTenantSuspended = surehook.Errorf(surehook.Forbidden, "this tenant is suspended")

// patchSuspended returns the value to save for a status, or nil if none is given.
func patchSuspended(status string) *bool {
	if status == "" {
		return nil
	}
	return new(status == statusSuspended)
}

// unlessSuspended is the last step in authenticating any credential that can be a tenant's.
func (s *Service) unlessSuspended(ctx context.Context, c *Principal) (*Principal, error) {
	if c.Tenant() == "" {
		return c, nil
	}
	suspended, err := s.e.TenantSuspended(ctx, c.Tenant())
	if err != nil {
		return nil, err
	}
	if suspended {
		return nil, errTenantSuspended
	}
	return c, nil
}

// whileActive ends a long poll or a stream as soon as the caller's tenant is suspended.
func (s *Service) whileActive(c *Principal, pull pullFunc) pullFunc {
	if c.Tenant() == "" {
		return pull
	}
	return func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		active, cancel := s.e.UntilSuspended(ctx, c.Tenant())
		defer cancel()
		page, err := pull(active, req)
		if active.Err() != nil && ctx.Err() == nil {
			return engine.PullPage{}, errTenantSuspended
		}
		return page, err
	}
}
