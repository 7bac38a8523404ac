package svix

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

func (s *server) authRoutes() {
	s.route("POST", "/auth/app-portal-access/{app}", operation.CreateAppToken, http.StatusOK, s.createAppToken)
	s.route("POST", "/auth/dashboard-access/{app}", operation.CreateAppToken, http.StatusOK, s.createAppToken)
	s.route("POST", "/auth/app/{app}/expire-all", operation.ExpireAppTokens, http.StatusNoContent, func(r *request) (any, error) {
		in := usecase.ExpireAppTokensInput{App: r.PathValue("app")}
		if err := r.decode(&in); err != nil {
			return nil, err
		}
		return nil, s.uses.ExpireAppTokens(r.Context(), r.caller, in)
	})
	s.routeDirect("POST", "/auth/logout", operation.Logout, http.StatusNoContent, func(r *request) (any, error) {
		return nil, s.uses.Logout(r.Context(), r.caller, apitypes.NoInput{})
	})
}

func (s *server) createAppToken(r *request) (any, error) {
	var in usecase.AppTokenInput
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	in.App = r.PathValue("app")
	token, err := s.uses.CreateAppToken(r.Context(), r.caller, in)
	if err == nil && strings.HasPrefix(token.URL, "/") {
		origin := url.URL{Scheme: "http", Host: r.Host}
		if r.TLS != nil {
			origin.Scheme = "https"
		}
		token.URL = origin.String() + token.URL
	}
	return token, err
}
