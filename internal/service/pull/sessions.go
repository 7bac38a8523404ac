package pull

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// SessionView is a session that pulls.
type SessionView struct {
	ID        string              `json:"id" doc:"The object's ID."`
	TenantID  apitypes.NullString `json:"tenant_id" doc:"The tenant's ID."`
	PartnerID apitypes.NullString `json:"partner_id" doc:"The partner's ID."`
	Alive     bool                `json:"alive" doc:"Whether the session is open."`
	CreatedAt apitypes.Timestamp  `json:"created_at" doc:"When the object was created."`
	SeenAt    apitypes.Timestamp  `json:"seen_at" doc:"When the session was last active, accurate to a few seconds."`
	EndedAt   apitypes.Timestamp  `json:"ended_at"`
	EndReason apitypes.NullString `json:"end_reason" doc:"Why the session ended: closed or idle."`

	Inbox InboxView `json:"inbox" doc:"The size of the session's inbox."`
}

func viewPullSession(p *surehook.PullSession, in InboxView) SessionView {
	return SessionView{ID: p.ID, TenantID: apitypes.NullString(p.Tenant), PartnerID: apitypes.NullString(p.Partner), Alive: p.EndedAt.IsZero(), CreatedAt: apitypes.Timestamp(p.CreatedAt),
		SeenAt: apitypes.Timestamp(p.SeenAt), EndedAt: apitypes.Timestamp(p.EndedAt), EndReason: apitypes.NullString(p.EndReason), Inbox: in}
}

// BySession names a session, in the caller's scope or that of a tenant which it sees.
type BySession struct {
	ID       string `path:"id" maxLength:"200" doc:"The session's ID, which you choose."`
	TenantID string `query:"tenant_id" doc:"The session's tenant. Defaults to the API key's scope."`

	PartnerID string `query:"partner_id" doc:"The partner that owns the session. For platform keys only."`
}

func (s *Service) pullSessionView(ctx context.Context, p *surehook.PullSession) (*SessionView, error) {
	sizes, err := Inboxes(ctx, s.store, []int64{p.Key})
	if err != nil {
		return nil, err
	}
	return new(viewPullSession(p, sizes[p.Key])), nil
}

// OpenSessionRequest is the input of OpenSession.
type OpenSessionRequest struct {
	BySession
	Body *SessionInput
}

// SessionInput opens a session.
type SessionInput struct {
	Anew bool `json:"anew,omitempty" doc:"Whether to start a new session if this one has ended."`
}

// OpenSession opens a session or keeps it alive.
func (s *Service) OpenSession(ctx context.Context, c *access.Principal, in OpenSessionRequest) (*SessionView, error) {
	of, err := s.beginSession(c, operation.OpenSession, &in, in.BySession)
	if err != nil {
		return nil, err
	}
	p, err := s.e.OpenSession(ctx, of, in.ID, in.Body != nil && in.Body.Anew, c.Actor())
	if err != nil {
		return nil, err
	}
	return s.pullSessionView(ctx, p)
}

// GetSession returns a session.
func (s *Service) GetSession(ctx context.Context, c *access.Principal, in BySession) (*SessionView, error) {
	of, err := s.beginSession(c, operation.GetSession, &in, in)
	if err != nil {
		return nil, err
	}
	p, err := s.store.PullSession(ctx, of.Tenant, of.Partner, in.ID)
	if err != nil {
		return nil, err
	}
	return s.pullSessionView(ctx, p)
}

// ListSessionsRequest is the input of ListSessions.
type ListSessionsRequest struct {
	paging.Listing
	TenantID string `query:"tenant_id" doc:"Only sessions of this tenant."`
}

// ListSessions lists sessions.
func (s *Service) ListSessions(ctx context.Context, c *access.Principal, in ListSessionsRequest) (*paging.List[SessionView], error) {
	p, err := s.gate.BeginList(c, operation.ListSessions, &in, "sessions")
	if err != nil {
		return nil, err
	}
	of := c.Viewer()
	if of.Tenant, err = c.Scope(in.TenantID); err != nil {
		return nil, err
	}
	rows, err := s.store.ListPullSessions(ctx, of, p)
	if err != nil {
		return nil, err
	}
	key := func(x *surehook.PullSession) int64 { return x.Key }
	sizes, err := Inboxes(ctx, s.store, apitypes.MapSlice(rows, key))
	if err != nil {
		return nil, err
	}
	return paging.NewList("sessions", p, rows, key,
		func(x *surehook.PullSession) (SessionView, bool) { return viewPullSession(x, sizes[x.Key]), true }), nil
}

// CloseSession closes a session.
func (s *Service) CloseSession(ctx context.Context, c *access.Principal, in BySession) error {
	of, err := s.beginSession(c, operation.CloseSession, &in, in)
	if err != nil {
		return err
	}
	return s.e.CloseSession(ctx, of, in.ID, c.Actor())
}

// SessionRequest is the input of PullSession.
type SessionRequest struct {
	BySession
	Options
}

// PullSession pulls a session's events.
func (s *Service) PullSession(ctx context.Context, c *access.Principal, in SessionRequest) (*Result, error) {
	of, err := s.beginSession(c, operation.PullSession, &in, in.BySession)
	if err != nil {
		return nil, err
	}
	session, err := s.e.OpenSession(ctx, of, in.ID, false, c.Actor())
	if err != nil {
		return nil, err // before a stream begins
	}
	return s.serveInbox(ctx, c, inboxRef{key: session.Key, tenant: of.Tenant}, &in.Options, func(ctx context.Context, req engine.PullRequest) (engine.PullPage, error) {
		return s.e.PullSession(ctx, of, in.ID, req, c.Actor())
	})
}

// AckSessionRequest is the input of AckSession.
type AckSessionRequest struct {
	BySession
	Body struct {
		Cursor string `json:"cursor" maxLength:"64" doc:"The cursor of the last event to acknowledge."`
	} `nameHint:"AckSessionInBody"`
}

// AckSession acknowledges a session's events.
func (s *Service) AckSession(ctx context.Context, c *access.Principal, in AckSessionRequest) (*AckResult, error) {
	of, err := s.beginSession(c, operation.AckSession, &in, in.BySession)
	if err != nil {
		return nil, err
	}
	return acked(s.e.AcknowledgeSession(ctx, of, in.ID, engine.AckRequest{Cursor: in.Body.Cursor, Partner: c.InboxPartner(of.Tenant)}, c.Actor()))
}

// beginSession is Gate.Begin for a use case about one pull session. It returns the session's scope.
func (s *Service) beginSession(c *access.Principal, op *operation.Spec, in any, session BySession) (engine.SessionScope, error) {
	if err := s.gate.Begin(c, op, in); err != nil {
		return engine.SessionScope{}, err
	}
	return c.SessionScope(session.TenantID, session.PartnerID)
}
