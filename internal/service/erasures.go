package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

// EraseInput says whose data to erase.
type EraseInput struct {
	IDs        []string `json:"ids,omitempty" maxItems:"100" doc:"The IDs of the events to erase."`
	TenantID   string   `json:"tenant_id,omitempty" maxLength:"200" doc:"By itself, erases all events of this tenant. With ids or identity_id, names the tenant that they belong to."`
	IdentityID string   `json:"identity_id,omitempty" maxLength:"200" doc:"Erases all events of this identity. Without tenant_id, it matches only events that have no tenant."`
	Next       string   `json:"next,omitempty" maxLength:"64" doc:"The value of next from the previous response, to continue an erasure."`
}

// EraseOutput tells what was erased.
type EraseOutput struct {
	Events     int    `json:"events" doc:"The number of events erased, excluding events that were already erased."`
	Deliveries int    `json:"deliveries" doc:"The number of pending deliveries that were ended."`
	Next       string `json:"next,omitempty" doc:"Present if more events remain. Repeat the request with this value."`
}

// Erase erases event data.
func (s *Service) Erase(ctx context.Context, c *Principal, in EraseInput) (*EraseOutput, error) {
	if err := s.begin(c, "erase", &in); err != nil {
		return nil, err
	}
	p, err := Listing{Cursor: in.Next}.page("erasure")
	if err != nil {
		return nil, surehook.Invalid("next", "must be the value of next from the previous erasure response")
	}
	got, err := s.e.Erase(ctx, engine.EraseRequest{IDs: in.IDs, Tenant: in.TenantID, Identity: in.IdentityID, After: p.Cursor}, c.actor())
	if err != nil {
		return nil, err
	}
	out := &EraseOutput{Events: got.Events, Deliveries: got.Deliveries}
	if got.Next != 0 {
		out.Next = cursor("erasure", got.Next)
	}
	return out, nil
}
