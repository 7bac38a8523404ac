package svix

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// AppTokenInput is the input of CreateAppToken.
type AppTokenInput struct {
	App          string            `json:"-"`
	Application  *ApplicationInput `json:"application"` // creates App if it is missing
	ReadOnly     bool              `json:"readOnly"`
	FeatureFlags []string          `json:"featureFlags" maxItems:"100" maxLength:"256"`
	Expiry       *int              `json:"expiry" minimum:"1" maximum:"2419200"` // seconds
	SessionID    string            `json:"sessionId" maxLength:"256"`

	Capabilities access.Capabilities `json:"capabilities" maxItems:"100"` // ReadOnly overrides them
}

// CreateAppToken creates a token for one application.
func (s *Service) CreateAppToken(ctx context.Context, c *access.Principal, in AppTokenInput) (*access.AppToken, error) {
	if err := s.gate.Begin(c, operation.CreateAppToken, &in); err != nil {
		return nil, err
	}
	if err := in.Capabilities.Check(); err != nil {
		return nil, err
	}
	if in.ReadOnly {
		in.Capabilities = access.Capabilities{operation.ViewBase}
	}
	tenant, err := s.ensureApplication(ctx, c, in.App, in.Application)
	if err != nil {
		return nil, err
	}
	grant := access.AppTokenGrant{Tenant: tenant.ID, SessionID: in.SessionID, Capabilities: in.Capabilities, FeatureFlags: in.FeatureFlags}
	if in.Expiry != nil {
		grant.Lifetime = time.Duration(*in.Expiry) * time.Second
	}
	return s.issuer.IssueAppToken(ctx, c, grant)
}

// ExpireAppTokensInput is the input of ExpireAppTokens.
type ExpireAppTokensInput struct {
	App        string   `json:"-"`
	Expiry     int      `json:"expiry" minimum:"0" maximum:"2419200"`      // seconds from now
	SessionIDs []string `json:"sessionIds" maxItems:"100" maxLength:"256"` // none: all tokens
}

// ExpireAppTokens ends an application's current tokens and their portal sessions.
func (s *Service) ExpireAppTokens(ctx context.Context, c *access.Principal, in ExpireAppTokensInput) error {
	if err := s.gate.Begin(c, operation.ExpireAppTokens, &in); err != nil {
		return err
	}
	tenant, err := s.application(ctx, c, in.App)
	if err != nil {
		return err
	}
	at := s.now().Add(time.Duration(in.Expiry) * time.Second)
	return s.issuer.ExpireAppTokens(ctx, c, tenant.ID, in.SessionIDs, at)
}

// Logout revokes the caller's app token.
func (s *Service) Logout(ctx context.Context, c *access.Principal, in apitypes.NoInput) error {
	if err := s.gate.Begin(c, operation.Logout, &in); err != nil {
		return err
	}
	return s.issuer.RevokeAppToken(ctx, c)
}
