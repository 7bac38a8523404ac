package endpoints

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/pull"
)

// ListWebhooksRequest is the input of ListWebhooks.
type ListWebhooksRequest struct {
	paging.Listing
	TenantID  string `query:"tenant_id" doc:"Only results for this tenant."`
	PartnerID string `query:"partner_id" doc:"Only results for this partner."`
	Scope     string `query:"scope" enum:"platform" doc:"Set to platform to list only endpoints without a tenant or partner."`
	Enabled   string `query:"enabled" enum:"true,false" doc:"Only enabled or only disabled endpoints."`
	State     string `query:"state" enum:"healthy,degraded,failing,paused,held,disabled" doc:"Only endpoints in this state. An enabled endpoint is degraded if its latest attempt failed, and failing after four failures in a row. It is held while its tenant or partner is suspended."`
	Search    string `query:"search" maxLength:"200" doc:"Text to find in the ID, uid, description or URL, excluding the query string. Ignores ASCII case."`
	EventType string `query:"event_type" maxLength:"200" doc:"Only endpoints whose event_types match this type, by its name or by a wildcard."`
	SessionID string `query:"session_id" maxLength:"200" doc:"Only endpoints that deliver to this session. The session is looked up in tenant_id, partner_id or the API key's scope."`

	Proven bool `json:"-"` // the state healthy leaves out endpoints that have had no delivery yet, as the console does
}

// ListWebhooks lists endpoints.
func (s *Service) ListWebhooks(ctx context.Context, c *access.Principal, in ListWebhooksRequest) (*paging.List[WebhookView], error) {
	p, err := s.gate.BeginList(c, operation.ListWebhooks, &in, "webhooks")
	if err != nil {
		return nil, err
	}
	f := surehook.EndpointFilter{Partner: in.PartnerID, Of: c.Partner(), Kind: surehook.Webhooks, Platform: in.Scope == "platform",
		State: surehook.EndpointState(in.State), Search: in.Search}
	if in.Proven && f.State == surehook.Healthy {
		f.State = endpointstate.Proven
	}
	if f.Tenant, err = c.Scope(in.TenantID); err != nil {
		return nil, err
	}
	if in.Enabled != "" {
		f.Enabled = new(in.Enabled == "true")
	}
	if in.SessionID != "" {
		if f.Inbox, err = s.inboxOf(ctx, c, pull.BySession{ID: in.SessionID, TenantID: in.TenantID, PartnerID: in.PartnerID}); err != nil {
			return nil, err
		}
	}
	rows, err := s.listSubscribers(ctx, f, in.EventType, p)
	if err != nil {
		return nil, err
	}
	views, err := s.fullViews(ctx, c, rows)
	if err != nil {
		return nil, err
	}
	return paging.NewList("webhooks", p, rows, func(e *surehook.Endpoint) int64 { return e.Key },
		func(e *surehook.Endpoint) (WebhookView, bool) { return views[e.Key], c.SeesEndpoint(e) }), nil
}

// listSubscribers returns a page of the endpoints that match f and subscribe to a type, unless that is "".
func (s *Service) listSubscribers(ctx context.Context, f surehook.EndpointFilter, eventType string, p surehook.Page) ([]*surehook.Endpoint, error) {
	if eventType == "" {
		return s.store.ListEndpoints(ctx, f, p)
	}
	const step = 500
	var found []*surehook.Endpoint
	for scan := (surehook.Page{Cursor: p.Cursor, Limit: step}); ; {
		rows, err := s.store.ListEndpoints(ctx, f, scan)
		if err != nil {
			return nil, err
		}
		for _, e := range rows {
			scan.Cursor = e.Key
			if accept.MatchesType(e.EventTypes, eventType) {
				found = append(found, e)
			}
		}
		if len(rows) < step || len(found) >= p.Limit {
			return found[:min(len(found), p.Limit)], nil
		}
	}
}

// fullViews shows the endpoints of a list, by key, with how full their inboxes are
// and why they fail.
func (s *Service) fullViews(ctx context.Context, c *access.Principal, rows []*surehook.Endpoint) (map[int64]WebhookView, error) {
	shown, err := s.views(ctx, c, rows...)
	if err != nil {
		return nil, err
	}
	var keys, failing []int64
	for _, e := range rows {
		if e.Pulled() && e.Inbox == e.Key {
			keys = append(keys, e.Key)
		}
		if e.Health.Failures() > 0 {
			failing = append(failing, e.Key)
		}
	}
	latest := map[int64]surehook.Attempt{}
	if len(failing) > 0 {
		if latest, err = s.store.LatestAttempts(ctx, failing); err != nil {
			return nil, err
		}
	}
	sizes, err := pull.Inboxes(ctx, s.store, keys)
	out := make(map[int64]WebhookView, len(rows))
	for i, e := range rows {
		if in, ok := sizes[e.Key]; ok {
			shown[i].Inbox = &in
		}
		if a, ok := latest[e.Key]; ok && a.Status != surehook.AttemptSucceeded {
			shown[i].LastError, shown[i].LastStatus = apitypes.NullString(a.Code), a.HTTPStatus
		}
		shown[i].ProfileDefinition = nil
		out[e.Key] = shown[i]
	}
	return out, err
}

// views shows endpoints, and whose session's inbox they feed.
func (s *Service) views(ctx context.Context, c *access.Principal, eps ...*surehook.Endpoint) ([]WebhookView, error) {
	out, sessions := make([]WebhookView, len(eps)), map[int64]apitypes.NullString{}
	for i, e := range eps {
		out[i] = s.viewWebhook(c, e)
		if !e.Pulled() || e.Inbox == e.Key {
			continue
		}
		if _, known := sessions[e.Inbox]; !known {
			p, err := s.store.PullSessionOf(ctx, e.Inbox)
			if err != nil {
				return nil, err
			}
			sessions[e.Inbox] = apitypes.NullString(p.ID)
		}
		out[i].SessionID = sessions[e.Inbox]
	}
	return out, nil
}

func (s *Service) oneWebhook(ctx context.Context, c *access.Principal, e *surehook.Endpoint) (*WebhookView, error) {
	v, err := s.views(ctx, c, e)
	if err != nil {
		return nil, err
	}
	return &v[0], nil
}

// inboxOf finds a session's inbox.
func (s *Service) inboxOf(ctx context.Context, c *access.Principal, in pull.BySession) (int64, error) {
	of, err := c.SessionScope(in.TenantID, in.PartnerID)
	if err != nil {
		return 0, err
	}
	p, err := s.store.PullSession(ctx, of.Tenant, of.Partner, in.ID)
	if err != nil {
		return 0, err
	}
	return p.Key, nil
}
