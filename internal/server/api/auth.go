package api

import (
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/status"
)

// EnsureAdminKey creates the first admin key if the store has no keys.
var EnsureAdminKey = access.EnsureAdminKey

// bearer reads the token of a request.
func bearer(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

func (s *server) authenticate(r *http.Request, requestID string) (*access.Principal, error) {
	return s.svc.Auth.Authenticate(r.Context(), bearer(r), requestID)
}

// authenticateUrgently also succeeds while a lock blocks the store's connections.
func (s *server) authenticateUrgently(r *http.Request, requestID string) (*access.Principal, error) {
	return s.svc.Auth.Authenticate(budget.Urgent(r.Context()), bearer(r), requestID)
}

// exchange is an authenticated request, in the context under exchangeKey.
type exchange struct {
	caller *access.Principal
	w      http.ResponseWriter
	r      *http.Request
}

type exchangeKey struct{}

// authenticated identifies the caller and prepares the request for huma. It asks the
// service early, so that 403 and 429 take precedence over errors in the body.
func (s *server) authenticated(ctx huma.Context, next func(huma.Context)) {
	r, w := humago.Unwrap(ctx)
	id := requestID(r.Context())
	if ctx.Operation().OperationID == operation.ListProblems.ID {
		r = r.WithContext(budget.Urgent(r.Context()))
	}
	authenticate := s.authenticate
	forStatus := ctx.Operation().OperationID == operation.GetStatus.ID
	if forStatus {
		authenticate = s.authenticateUrgently
	}
	c, err := authenticate(r, id)
	if forStatus && surehook.CodeOf(err) == surehook.Unavailable {
		s.json(w, s.linkRunbook(r, status.Outage(err)))
		return
	}
	if err == nil {
		err = s.admit(w, r, c, ctx.Operation())
	}
	if err != nil {
		s.fail(w, id, err)
		return
	}
	w, r, request := budget.Serve(w, r)
	defer request.Release()
	c.Attach(r.Context())
	next(huma.WithValue(humago.NewContext(ctx.Operation(), r, w), exchangeKey{}, exchange{c, w, r}))
}
