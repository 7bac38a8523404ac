package api

import (
	"context"
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/accept"
)

func (s *server) partners() {
	admin, read := surehook.PermAdmin, surehook.PermRead
	const tag = "Partners"
	route(s, op{method: "PUT", path: "/v1/partners/{id}", id: "putPartner", tag: tag, perm: admin, platform: true, summary: "Create, update or suspend a partner",
		about: "While a partner is suspended, its endpoints and its tenants' endpoints receive only tests. Deliveries stay pending and resume within a minute of " +
			"reactivation. Deliveries that have left the replay window by then fail with `event_unavailable`. You can use a partner ID without creating it first."}, s.putPartner)
	route(s, op{method: "GET", path: "/v1/partners", id: "listPartners", tag: tag, perm: read, platform: true, summary: "List partners",
		about: "Returns the newest first."}, s.listPartners)
	route(s, op{method: "GET", path: "/v1/partners/{id}", id: "getPartner", tag: tag, perm: read, platform: true, summary: "Get a partner"}, s.getPartner)
	route(s, op{method: "DELETE", path: "/v1/partners/{id}", id: "deletePartner", tag: tag, perm: admin, platform: true, status: http.StatusNoContent,
		summary: "Delete a partner's entry", about: "Removes the partner's name and ends any suspension. Its endpoints and tenants are kept."}, s.deletePartner)
}

// PartnerInput names a partner.
type PartnerInput struct {
	Name   opt[string] `json:"name,omitempty" required:"false" maxLength:"200" doc:"The display name. Unchanged if omitted."`
	Status string      `json:"status,omitempty" enum:"active,suspended" doc:"The partner's status. Unchanged if omitted. A new partner is active by default."`
}

// PartnerView is a partner.
type PartnerView struct {
	ID        string `json:"id" doc:"The object's ID."`
	Name      string `json:"name" doc:"The display name."`
	Status    string `json:"status" doc:"Either active or suspended."`
	CreatedAt stamp  `json:"created_at" doc:"When the object was created."`
	UpdatedAt stamp  `json:"updated_at" doc:"When the object was last changed."`
}

func viewPartner(p *surehook.Partner) PartnerView {
	v := PartnerView{ID: p.ID, Name: p.Name, Status: "active", CreatedAt: stamp(p.CreatedAt), UpdatedAt: stamp(p.UpdatedAt)}
	if p.Suspended {
		v.Status = "suspended"
	}
	return v
}

type partnerIn struct {
	ByID
	Body PartnerInput
}

type partnerOut struct{ Body PartnerView }

func (s *server) putPartner(ctx context.Context, c *call, in *partnerIn) (*partnerOut, error) {
	if !accept.Segment(in.ID) {
		return nil, errPathID
	}
	p := &surehook.Partner{ID: in.ID, Name: in.Body.Name.Value, Suspended: in.Body.Status == "suspended"}
	if !in.Body.Name.Set {
		if old, err := s.store.Partner(ctx, in.ID); err == nil {
			p.Name = old.Name
		} else if surehook.CodeOf(err) != surehook.NotFound {
			return nil, err
		}
	}
	put := s.e.PutPartner
	if in.Body.Status == "" {
		put = s.e.NamePartner
	}
	if err := put(ctx, p, c.actor()); err != nil {
		return nil, err
	}
	return &partnerOut{viewPartner(p)}, nil
}

func (s *server) listPartners(ctx context.Context, _ *call, in *Listing) (*listOut[PartnerView], error) {
	p, err := in.page("partners")
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListPartners(ctx, p)
	if err != nil {
		return nil, err
	}
	return paged("partners", p, rows, func(p *surehook.Partner) int64 { return p.Key },
		func(p *surehook.Partner) (PartnerView, bool) { return viewPartner(p), true }), nil
}

func (s *server) getPartner(ctx context.Context, _ *call, in *ByID) (*partnerOut, error) {
	p, err := s.store.Partner(ctx, in.ID)
	if err != nil {
		return nil, err
	}
	return &partnerOut{viewPartner(p)}, nil
}

func (s *server) deletePartner(ctx context.Context, c *call, in *ByID) (*none, error) {
	return nil, s.e.DeletePartner(ctx, in.ID, c.actor())
}
