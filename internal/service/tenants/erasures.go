package tenants

import (
	"cmp"
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// EraseInput says whose data to erase.
type EraseInput struct {
	IDs        []string `json:"ids,omitempty" maxItems:"100" doc:"The IDs of the events to erase. An ID that several tenants use needs tenant_id."`
	TenantID   string   `json:"tenant_id,omitempty" maxLength:"200" doc:"By itself, erases all events of this tenant. With ids or identity_id, names the tenant that they belong to."`
	IdentityID string   `json:"identity_id,omitempty" maxLength:"200" doc:"Erases all events of this identity. Without tenant_id, it matches only events that have no tenant, and is refused if only tenants have the identity."`
	Delete     bool     `json:"delete,omitempty" doc:"Whether to also delete the events themselves and their delivery history, to free space. Requires tenant_id by itself."`
	Next       string   `json:"next,omitempty" maxLength:"64" doc:"The value of next from the previous response, to continue an erasure."`
}

// EraseOutput tells what was erased.
type EraseOutput struct {
	Events     int    `json:"events" doc:"The number of events erased, excluding events that were already erased."`
	Deliveries int    `json:"deliveries" doc:"The number of pending deliveries that were ended."`
	Next       string `json:"next,omitempty" doc:"Present if more events remain. Repeat the request with this value."`
}

// Erase erases event data.
func (s *Service) Erase(ctx context.Context, c *access.Principal, in EraseInput) (*EraseOutput, error) {
	if err := s.gate.Begin(c, operation.Erase, &in); err != nil {
		return nil, err
	}
	p, err := paging.Listing{Cursor: in.Next}.Page("erasure")
	if err != nil {
		return nil, surehook.Invalid("next", "must be the value of next from the previous erasure response")
	}
	got, err := s.eraseNamed(ctx, c, engine.EraseRequest{IDs: in.IDs, Tenant: in.TenantID, Identity: in.IdentityID, After: p.Cursor, Delete: in.Delete})
	if err != nil {
		return nil, err
	}
	if wholeTenant := len(in.IDs) == 0 && in.IdentityID == ""; wholeTenant {
		if err := s.issuer.EndPortalAccess(ctx, c, in.TenantID); err != nil {
			return nil, err
		}
	}
	out := &EraseOutput{Events: got.Events, Deliveries: got.Deliveries}
	if got.Next != 0 {
		out.Next = paging.Cursor("erasure", got.Next)
	}
	return out, nil
}

// eraseNamed resolves the request's tenant, and erases its events.
func (s *Service) eraseNamed(ctx context.Context, c *access.Principal, req engine.EraseRequest) (engine.EraseReceipt, error) {
	id, err := c.TenantID(req.Tenant)
	if err != nil {
		return engine.EraseReceipt{}, err
	}
	if id != req.Tenant {
		return s.eraseByUID(ctx, c, req, id)
	}
	uid, err := s.ownUID(ctx, c, id)
	if err != nil {
		return engine.EraseReceipt{}, err
	}
	if uid != "" && len(req.IDs) == 0 {
		req.Tenant = uid
		return s.eraseByUID(ctx, c, req, id)
	}
	got, err := s.e.Erase(ctx, req, c.Actor())
	if err != nil {
		return got, err
	}
	if got == (engine.EraseReceipt{}) {
		return got, s.refuseDeletedUID(ctx, req.Tenant)
	}
	return got, nil
}

// ownUID returns the uid that is a tenant's second name, or "".
func (s *Service) ownUID(ctx context.Context, c *access.Principal, id string) (string, error) {
	t, err := s.store.Tenant(ctx, id)
	if err != nil || t.UID == "" || t.UID == id {
		return "", storage.IgnoreNotFound(err)
	}
	if holder, err := c.TenantID(t.UID); err != nil || holder != id {
		return "", err
	}
	return t.UID, nil
}

// eraseByUID erases an application's events. Events that were stored under its uid,
// for example through the outbox, belong to the same customer, so they are erased too.
func (s *Service) eraseByUID(ctx context.Context, c *access.Principal, underUID engine.EraseRequest, appID string) (engine.EraseReceipt, error) {
	underID := underUID
	underID.Tenant = appID
	got, err := s.e.Erase(ctx, underID, c.Actor())
	if len(underUID.IDs) > 0 {
		if surehook.CodeOf(err) == surehook.InvalidRequest { // the application does not have these IDs
			return s.e.Erase(ctx, underUID, c.Actor())
		}
		return got, err
	}
	if err != nil {
		return got, err
	}
	more, err := s.e.Erase(ctx, underUID, c.Actor())
	got.Events += more.Events
	got.Deliveries += more.Deliveries
	if more.Next != 0 {
		got.Next = min(cmp.Or(got.Next, more.Next), more.Next)
	}
	return got, err
}
