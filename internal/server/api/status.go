package api

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/status"
)

// getStatus makes the runbook's links absolute.
func (s *server) getStatus(ctx context.Context, c *access.Principal, _ apitypes.NoInput) (*status.Status, error) {
	out, err := s.svc.Status.GetStatus(ctx, c, status.GetStatusRequest{})
	if err != nil {
		return nil, err
	}
	return s.linkRunbook(ctx.Value(exchangeKey{}).(exchange).r, out), nil
}

func (s *server) linkRunbook(r *http.Request, out *status.Status) *status.Status {
	for i := range out.Problems {
		out.Problems[i].RunbookURL = s.baseURL(r) + out.Problems[i].RunbookURL
	}
	return out
}

// listProblems makes the runbook's links absolute.
func (s *server) listProblems(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[status.ServerProblem], error) {
	out, err := s.svc.Status.ListProblems(ctx, c, in)
	if err != nil {
		return nil, err
	}
	base := s.baseURL(ctx.Value(exchangeKey{}).(exchange).r)
	for i := range out.Items {
		out.Items[i].RunbookURL = base + out.Items[i].RunbookURL
	}
	return out, nil
}

// baseURL returns the server's address for a browser, without a final slash.
func (s *server) baseURL(r *http.Request) string {
	if s.opt.Public != nil {
		return strings.TrimSuffix(s.opt.Public.String(), "/")
	}
	origin := url.URL{Scheme: "http", Host: r.Host}
	if r.TLS != nil {
		origin.Scheme = "https"
	}
	return origin.String()
}
