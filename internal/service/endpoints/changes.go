package endpoints

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// HistoryView is one thing that was done to an endpoint.
type HistoryView struct {
	At        apitypes.Timestamp  `json:"at" doc:"When the change was made."`
	Action    string              `json:"action" doc:"The audit log action, such as webhook.create, webhook.update, webhook.disable, webhook.enable, webhook.rotate_secret, webhook.revoke_previous_secret or webhook.replay."`
	Actor     apitypes.NullString `json:"actor" doc:"Who made the change: an API key ID, a portal session ID (ses_…) or system. Null if the actor is not visible to the caller."`
	ActorName apitypes.NullString `json:"actor_name" doc:"The API key's current name."`
	Details   json.RawMessage     `json:"details" doc:"Additional information, such as the names of the changed fields, or null."`
}

// ListWebhookHistory lists an endpoint's audit log. Only platform keys see other keys' IDs.
func (s *Service) ListWebhookHistory(ctx context.Context, c *access.Principal, in ListWebhookHistoryRequest) (*paging.List[HistoryView], error) {
	p, err := s.gate.BeginList(c, operation.WebhookHistory, &in, "history")
	if err != nil {
		return nil, err
	}
	ep, err := s.policy.Endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	rows, err := s.store.AuditOf(ctx, ep.ID, p)
	if err != nil {
		return nil, err
	}
	return paging.NewList("history", p, rows, func(a surehook.AuditEntry) int64 { return a.Key }, func(a surehook.AuditEntry) (HistoryView, bool) {
		v := HistoryView{At: apitypes.Timestamp(a.At), Action: a.Action}
		if c.IsPlatform() || a.Actor == c.Key.ID || a.Actor == "system" || strings.HasPrefix(a.Actor, "ses_") { // a portal's session is the tenant's own
			v.Actor, v.ActorName = apitypes.NullString(a.Actor), apitypes.NullString(a.ActorName)
		}
		v.Details = credential.WithoutReplaced(a.Details)
		return v, true
	}), nil
}

// ListWebhookHistoryRequest is the input of ListWebhookHistory.
type ListWebhookHistoryRequest struct {
	apitypes.ByWebhook
	paging.Listing
}
