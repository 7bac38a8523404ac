package history

import (
	"context"
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// AuditView is an entry of the audit log.
type AuditView struct {
	At        apitypes.Timestamp  `json:"at" doc:"When the change was made."`
	Actor     string              `json:"actor" doc:"The ID of the API key that made the change, or system."`
	ActorName apitypes.NullString `json:"actor_name" doc:"The API key's current name."`
	Action    string              `json:"action" doc:"The kind of change, such as webhook.create."`
	Target    string              `json:"target" doc:"The ID of the changed object."`
	TenantID  apitypes.NullString `json:"tenant_id" doc:"The tenant's ID."`
	RequestID apitypes.NullString `json:"request_id" doc:"The ID of the request that made the change."`
	Details   json.RawMessage     `json:"details,omitempty" doc:"Additional information."`
}

// ListAuditRequest is the input of ListAudit.
type ListAuditRequest struct {
	paging.Listing
	TenantID string `query:"tenant_id" doc:"Only results for this tenant."`
}

// ListAudit lists audit log entries.
func (s *Service) ListAudit(ctx context.Context, c *access.Principal, in ListAuditRequest) (*paging.List[AuditView], error) {
	p, err := s.gate.BeginList(c, operation.ListAudit, &in, "audit")
	if err != nil {
		return nil, err
	}
	tenant, err := c.TenantID(in.TenantID)
	if err != nil {
		return nil, err
	}
	rows, err := s.store.ListAudit(ctx, tenant, p)
	if err != nil {
		return nil, err
	}
	return paging.NewList("audit", p, rows, func(a surehook.AuditEntry) int64 { return a.Key }, func(a surehook.AuditEntry) (AuditView, bool) {
		v := AuditView{At: apitypes.Timestamp(a.At), Actor: a.Actor, ActorName: apitypes.NullString(a.ActorName), Action: a.Action, Target: a.Target, TenantID: apitypes.NullString(a.Tenant), RequestID: apitypes.NullString(a.RequestID)}
		v.Details = credential.WithoutReplaced(a.Details)
		return v, true
	}), nil
}
