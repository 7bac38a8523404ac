package svix

import (
	"net/http"
	"regexp"

	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

// endpointRoutes serves a collection of endpoints. Without {app} in base, they are
// the operational webhook endpoints.
func (s *server) endpointRoutes(base string) {
	item := base + "/{ep}"
	s.route("GET", base, operation.ListAppEndpoints, http.StatusOK, s.listEndpoints)
	s.route("POST", base, operation.CreateAppEndpoint, http.StatusCreated, s.saveEndpoint)
	s.route("POST", item+"/secret/rotate", operation.RotateAppSecret, http.StatusOK, s.rotateSecret)
	for _, method := range []string{"PUT", "PATCH"} {
		s.route(method, item, operation.UpdateAppEndpoint, http.StatusOK, s.saveEndpoint)
		s.route(method, item+"/headers", operation.SetAppHeaders, http.StatusNoContent, s.setHeaders)
	}
	s.route("GET", item, operation.GetAppEndpoint, http.StatusOK, func(r *request) (any, error) {
		return s.uses.GetAppEndpoint(r.Context(), r.caller, r.endpointRef())
	})
	s.route("GET", item+"/secret", operation.GetAppSecret, http.StatusOK, func(r *request) (any, error) {
		return s.uses.GetAppSecret(r.Context(), r.caller, r.endpointRef())
	})
	s.route("GET", item+"/headers", operation.GetAppHeaders, http.StatusOK, func(r *request) (any, error) {
		return s.uses.GetAppHeaders(r.Context(), r.caller, r.endpointRef())
	})
	s.route("DELETE", item, operation.DeleteAppEndpoint, http.StatusNoContent, func(r *request) (any, error) {
		return nil, s.uses.DeleteAppEndpoint(r.Context(), r.caller, r.endpointRef())
	})
}

func (r *request) endpointRef() usecase.EndpointRef {
	return usecase.EndpointRef{App: r.PathValue("app"), Endpoint: r.PathValue("ep")}
}

// endpointIterator matches the IDs of endpoints from both APIs.
var endpointIterator = regexp.MustCompile(`^(-?(ep|whk)_\w+)?$`)

func (s *server) listEndpoints(r *request) (any, error) {
	if !endpointIterator.MatchString(r.query.Get("iterator")) {
		return nil, errIterator
	}
	return listByID(r, "descending", func(e *usecase.AppEndpointView) string { return e.ID }, func(ids usecase.IDRange) ([]*usecase.AppEndpointView, error) {
		return s.uses.ListAppEndpoints(r.Context(), r.caller, usecase.ListAppEndpointsRequest{App: r.PathValue("app"), Range: ids})
	})
}

func (s *server) saveEndpoint(r *request) (any, error) {
	in := usecase.SaveAppEndpointRequest{EndpointRef: r.endpointRef(), Replace: r.Method == http.MethodPut}
	if err := r.decode(&in.Body); err != nil {
		return nil, err
	}
	if r.Method == http.MethodPost {
		return s.uses.CreateAppEndpoint(r.Context(), r.caller, in)
	}
	view, created, err := s.uses.UpdateAppEndpoint(r.Context(), r.caller, in)
	if created {
		r.status = http.StatusCreated
	}
	return view, err
}

// expectsRotatedKey matches clients from version 2 on. All others get 204, as from a Svix server.
var expectsRotatedKey = regexp.MustCompile(`^svix-libs/([2-9]|[1-9]\d+)\.`)

func (s *server) rotateSecret(r *request) (any, error) {
	in := usecase.RotateAppSecretRequest{EndpointRef: r.endpointRef(), DiscardsResult: !expectsRotatedKey.MatchString(r.UserAgent())}
	if err := r.decode(&in.Body); err != nil {
		return nil, err
	}
	secret, err := s.uses.RotateAppSecret(r.Context(), r.caller, in)
	if in.DiscardsResult {
		r.status = http.StatusNoContent
		return nil, err
	}
	return secret, err
}

func (s *server) setHeaders(r *request) (any, error) {
	in := usecase.SetAppHeadersRequest{EndpointRef: r.endpointRef(), Replace: r.Method == http.MethodPut}
	if err := r.decode(&in.Body); err != nil {
		return nil, err
	}
	return nil, s.uses.SetAppHeaders(r.Context(), r.caller, in)
}
