package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/operation"
)

// CanceledEvent is the result of CancelEvent. It has none of the event's content, because
// the caller may lack the permission to read.
type CanceledEvent struct {
	ID         string     `json:"id" doc:"The event's ID."`
	TenantID   NullString `json:"tenant_id" doc:"The tenant's ID."`
	Status     string     `json:"status" enum:"canceled" doc:"Always canceled."`
	DeliverAt  Timestamp  `json:"deliver_at" doc:"When the event would have been delivered."`
	CanceledAt Timestamp  `json:"canceled_at" doc:"When the event was canceled."`
}

// CancelEvent cancels a scheduled event whose time has not come.
func (s *Service) CancelEvent(ctx context.Context, c *Principal, in ByEvent) (*CanceledEvent, error) {
	if err := s.begin(c, operation.CancelEvent, &in); err != nil {
		return nil, err
	}
	ev, err := s.findEvent(ctx, c, in)
	if err != nil {
		return nil, err
	}
	if ev.Tenant != "" && !c.Sees(ev.Tenant) {
		// A former partner still reads the events of its time, but no longer acts for the tenant.
		return nil, &PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	if err := s.refuseAmbiguous(ctx, c, in, ev); err != nil {
		return nil, err
	}
	ev, err = s.e.CancelEvent(ctx, ev.Tenant, ev.ID, c.Actor())
	if err != nil {
		return nil, err
	}
	return &CanceledEvent{ID: ev.ID, TenantID: NullString(ev.Tenant), Status: string(surehook.Canceled),
		DeliverAt: Timestamp(ev.DeliverAt), CanceledAt: Timestamp(ev.CanceledAt)}, nil
}

// refuseAmbiguous fails if the request could mean another event than ev in the caller's
// scope. An alias is unique, and an event without a tenant has no other name.
func (s *Service) refuseAmbiguous(ctx context.Context, c *Principal, in ByEvent, ev *surehook.Event) error {
	namesTenant := in.TenantID != "" || c.Tenant() != ""
	unique := ev.ID != in.ID || ev.Tenant == ""
	if namesTenant || unique || s.caps.EventTenants == nil {
		return nil
	}
	tenants, err := s.caps.EventTenants(ctx, ev.ID, maxSharingTenants)
	if err != nil {
		return fmt.Errorf("finding events with the same ID: %w", err)
	}
	others := slices.DeleteFunc(tenants, func(tenant string) bool { return tenant == ev.Tenant })
	visible, err := s.tenantsWithEvent(ctx, c, others, ev.ID, 1)
	if err != nil {
		return fmt.Errorf("finding events with the same ID: %w", err)
	}
	if len(visible) > 0 {
		return surehook.Invalid("tenant_id", "is required, because several tenants have an event with this ID")
	}
	return nil
}
