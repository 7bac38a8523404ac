package tenants

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// PartnerInput is a partner to create or update.
type PartnerInput struct {
	Name   apitypes.Optional[string] `json:"name,omitempty" required:"false" maxLength:"200" doc:"The display name. Unchanged if omitted."`
	Status string                    `json:"status,omitempty" enum:"active,suspended" doc:"The partner's status. Unchanged if omitted. A new partner is active by default."`
}

// PartnerView is a partner.
type PartnerView struct {
	ID        string             `json:"id" doc:"The object's ID."`
	Name      string             `json:"name" doc:"The display name."`
	Status    string             `json:"status" doc:"Either active or suspended."`
	CreatedAt apitypes.Timestamp `json:"created_at" doc:"When the object was created."`
	UpdatedAt apitypes.Timestamp `json:"updated_at" doc:"When the object was last changed."`
}

func viewPartner(p *surehook.Partner) PartnerView {
	v := PartnerView{ID: p.ID, Name: p.Name, Status: "active", CreatedAt: apitypes.Timestamp(p.CreatedAt), UpdatedAt: apitypes.Timestamp(p.UpdatedAt)}
	if p.Suspended {
		v.Status = "suspended"
	}
	return v
}

// PutPartnerRequest is the input of PutPartner.
type PutPartnerRequest struct {
	apitypes.ByID
	Body   PartnerInput
	Create bool // fail if the partner exists
}

// PutPartner creates, updates or suspends a partner.
func (s *Service) PutPartner(ctx context.Context, c *access.Principal, in PutPartnerRequest) (*PartnerView, error) {
	if err := s.gate.Begin(c, operation.PutPartner, &in); err != nil {
		return nil, err
	}
	if !accept.Segment(in.ID) {
		return nil, errPathID
	}
	p := &surehook.Partner{ID: in.ID, Name: in.Body.Name.Value, Suspended: in.Body.Status == "suspended"}
	switch old, err := s.store.Partner(ctx, in.ID); {
	case surehook.CodeOf(err) == surehook.NotFound:
	case err != nil:
		return nil, err
	case in.Create:
		return nil, surehook.Invalid("id", "already exists; edit that partner to change it")
	case !in.Body.Name.Set:
		p.Name = old.Name
	}
	put := s.e.PutPartner
	if in.Body.Status == "" {
		put = s.e.NamePartner
	}
	if err := put(ctx, p, c.Actor()); err != nil {
		return nil, err
	}
	return new(viewPartner(p)), nil
}

// ListPartners lists partners.
func (s *Service) ListPartners(ctx context.Context, c *access.Principal, in paging.Listing) (*paging.List[PartnerView], error) {
	p, err := s.gate.BeginList(c, operation.ListPartners, &in, "partners")
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListPartners(ctx, p)
	if err != nil {
		return nil, err
	}
	return paging.NewList("partners", p, rows, func(p *surehook.Partner) int64 { return p.Key },
		func(p *surehook.Partner) (PartnerView, bool) { return viewPartner(p), true }), nil
}

// GetPartner returns a partner.
func (s *Service) GetPartner(ctx context.Context, c *access.Principal, in apitypes.ByID) (*PartnerView, error) {
	if err := s.gate.Begin(c, operation.GetPartner, &in); err != nil {
		return nil, err
	}
	p, err := s.store.Partner(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	return new(viewPartner(p)), nil
}

// DeletePartner deletes a partner that has no API keys, endpoints or tenants.
func (s *Service) DeletePartner(ctx context.Context, c *access.Principal, in apitypes.ByID) error {
	if err := s.gate.Begin(c, operation.DeletePartner, &in); err != nil {
		return err
	}
	if err := s.auth.RefuseRuleOfPartner(in.ID); err != nil {
		return err
	}
	return s.e.DeletePartner(ctx, in.ID, c.Actor())
}
