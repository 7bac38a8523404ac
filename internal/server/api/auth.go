package api

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/operation"
)

// EnsureAdminKey creates the first admin key if the store has no keys.
var EnsureAdminKey = service.EnsureAdminKey

// bearer reads the token of a request.
func bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// sessionKey marks requests that a session makes, within this process alone: its
// value can't come from outside.
type sessionKey struct{}

// As returns the API as a session sees it, and the key that stands for the session.
func (h *Handler) As(ctx context.Context, s *surehook.Session) (http.Handler, *surehook.APIKey, error) {
	c, err := h.svc.AuthenticateSession(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	return sessionAPI{h.server, c}, c.Key, nil
}

// sessionAPI serves the calls behind one page of the console or the portal.
type sessionAPI struct {
	server *server
	caller *service.Principal
}

func (a sessionAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.server.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), sessionKey{}, a.caller)))
}

// Admit writes a problem to w unless the session may call operation now. The page's
// later calls are not counted against the rate limits again.
func (a sessionAPI) Admit(w http.ResponseWriter, op *operation.Spec) {
	c := *a.caller
	if err := a.server.svc.Admit(&c, op); err != nil {
		a.server.fail(w, a.server.svc.NewRequestID(), err)
	}
}

func (s *server) authenticate(r *http.Request, requestID string) (*service.Principal, error) {
	if session, ok := r.Context().Value(sessionKey{}).(*service.Principal); ok {
		c := *session
		c.RequestID = requestID
		return &c, nil
	}
	return s.svc.Authenticate(r.Context(), bearer(r), requestID)
}

// exchange is an authenticated request, in the context under exchangeKey.
type exchange struct {
	caller *service.Principal
	w      http.ResponseWriter
	r      *http.Request
}

type exchangeKey struct{}

// authenticated identifies the caller and prepares the request for huma. It asks the
// service early, so that 403 and 429 take precedence over errors in the body.
func (s *server) authenticated(ctx huma.Context, next func(huma.Context)) {
	r, w := humago.Unwrap(ctx)
	id := requestID(r.Context())
	c, err := s.authenticate(r, id)
	if err == nil {
		err = s.admit(w, r, c, ctx.Operation())
	}
	if err != nil {
		s.fail(w, id, err)
		return
	}
	next(huma.WithValue(ctx, exchangeKey{}, exchange{c, w, r}))
}
