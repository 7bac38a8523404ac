package service

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/validation"
)

// Admit applies an operation's access rule and the request rate limits. Every use case
// calls it. A transport may call it first, to refuse a request without reading its body.
func (s *Service) Admit(c *Principal, op *operation.Spec) error {
	if c.admitted == op {
		return nil
	}
	if err := c.authorize(op.Access); err != nil {
		return err
	}
	if c.admitted == nil {
		if err := s.limitRate(c); err != nil {
			return err
		}
	}
	c.admitted = op
	return nil
}

func (c *Principal) authorize(access operation.Access) error {
	if !c.permitted(access) {
		return c.missingPermission(access)
	}
	if c.narrowestScope() < access.Scope {
		return &PermissionError{Scope: "platform"}
	}
	return nil
}

// permitted is the part of authorize that does not depend on the caller's scope.
func (c *Principal) permitted(access operation.Access) bool {
	return slices.ContainsFunc(access.AnyOf, c.granted) || c.hasCapability(access.Capability)
}

// narrowestScope returns the most restrictive scope that admits the caller.
func (c *Principal) narrowestScope() operation.Scope {
	switch {
	case c.Tenant() != "":
		return operation.AnyScope
	case c.Partner() != "":
		return operation.PartnerScope
	}
	return operation.PlatformScope
}

// authorizeMetrics refuses callers who may not read the node's metrics.
func (s *Service) authorizeMetrics(c *Principal) error {
	switch {
	case !c.IsPlatform():
		return &PermissionError{Scope: "platform"}
	case !c.May(surehook.PermRead):
		return &PermissionError{Required: surehook.PermRead}
	}
	return nil
}

// begin starts a use case: it admits the caller, validates the input that in points
// to, fills in its defaults, applies the outbound limits and waits for its turn.
func (s *Service) begin(c *Principal, op *operation.Spec, in any) error {
	prepaid := c.prepaid == op
	c.prepaid = nil
	c.Replayed = false
	if err := s.Admit(c, op); err != nil {
		return err
	}
	given, err := validation.CheckInput(op, in, c.AllFieldErrors)
	if err != nil {
		return err
	}
	if !prepaid {
		if err := s.limitOutbound(c, op, func(path string) bool { return slices.Contains(given, path) }); err != nil {
			return err
		}
	}
	return s.takeTurn(c, op.CostOf(given))
}

// pager is an input that embeds Listing.
type pager interface {
	Page(kind string) (surehook.Page, error)
}

// beginList is begin for a list. It returns the rows to read.
func (s *Service) beginList(c *Principal, op *operation.Spec, in pager, kind string) (surehook.Page, error) {
	if err := s.begin(c, op, in); err != nil {
		return surehook.Page{}, err
	}
	return in.Page(kind)
}

// beginWebhook is begin for a use case about one endpoint, which the caller must see.
func (s *Service) beginWebhook(ctx context.Context, c *Principal, op *operation.Spec, in any, id string) (*surehook.Endpoint, error) {
	if err := s.begin(c, op, in); err != nil {
		return nil, err
	}
	return s.endpoint(ctx, c, id)
}

// beginTenant is begin for a use case that changes the tenant in its path. It returns the tenant's ID.
func (s *Service) beginTenant(c *Principal, op *operation.Spec, in any, idOrUID string) (string, error) {
	if err := s.begin(c, op, in); err != nil {
		return "", err
	}
	idOrUID = parse.TenantSegment(idOrUID)
	if idOrUID == "" || !accept.Printable(idOrUID) {
		return "", surehook.Invalid("id", "must be at most 200 printable ASCII characters without spaces")
	}
	return c.tenantID(idOrUID)
}

// beginSession is begin for a use case about one pull session. It returns the session's scope.
func (s *Service) beginSession(c *Principal, op *operation.Spec, in any, session BySession) (engine.SessionScope, error) {
	if err := s.begin(c, op, in); err != nil {
		return engine.SessionScope{}, err
	}
	return sessionScope(c, session)
}
