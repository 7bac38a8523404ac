package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/svixid"
	"github.com/surehook/surehook/internal/service/operation"
)

// OffboardedTenant counts what one request to offboard a tenant ended.
type OffboardedTenant struct {
	TenantID         string `json:"tenant_id" doc:"The tenant's ID."`
	KeysRevoked      int    `json:"keys_revoked" doc:"The number of API keys that were revoked."`
	SessionsEnded    int    `json:"sessions_ended" doc:"The number of portal links, portal sessions and app tokens that were removed."`
	EndpointsDeleted int    `json:"endpoints_deleted" doc:"The number of endpoints and sentinels that were deleted."`
}

// OffboardTenant suspends a tenant, and ends all of its credentials and endpoints.
func (s *Service) OffboardTenant(ctx context.Context, c *Principal, in ByID) (*OffboardedTenant, error) {
	id, err := s.beginTenant(c, operation.OffboardTenant, &in, in.ID)
	if err != nil {
		return nil, err
	}
	_, err = s.store.Tenant(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		err = s.refuseDeletedUID(ctx, id) // the application's keys remain under its ID
	}
	if err != nil {
		return nil, err
	}
	ended, err := s.e.OffboardTenant(ctx, id, c.Actor())
	s.keys.forget()
	if err != nil {
		return nil, err
	}
	if err := s.endJWTs(ctx, id); err != nil {
		return nil, err
	}
	return &OffboardedTenant{TenantID: id, KeysRevoked: ended.Keys, SessionsEnded: ended.Sessions, EndpointsDeleted: ended.Endpoints}, nil
}

// endPortalAccess ends the portal links, portal sessions, app tokens and JWTs of the tenant
// with an ID or uid. Its API keys remain valid.
func (s *Service) endPortalAccess(ctx context.Context, c *Principal, name string) error {
	if s.caps.TenantAccess == nil {
		return nil // a custom store cannot find a tenant's sessions
	}
	id, err := c.tenantID(name)
	if err != nil {
		return err
	}
	// First, or a JWT whose session was just deleted could be adopted again.
	if err := s.endJWTs(ctx, id); err != nil {
		return err
	}
	for _, tenant := range slices.Compact([]string{name, id}) {
		if err := s.caps.TenantAccess.EndSessions(ctx, tenant); err != nil {
			return fmt.Errorf("ending the tenant's portal sessions: %w", err)
		}
	}
	return nil
}

// endJWTs ends the JWTs that Svix has issued for a tenant, including those never used here.
func (s *Service) endJWTs(ctx context.Context, tenant string) error {
	if !svixid.Valid(svixid.App, tenant) {
		return nil // no JWT can name it
	}
	now := s.now()
	return s.expireJWTs(ctx, tenant, jwtCutoff{IssuedUntil: now, At: now})
}
