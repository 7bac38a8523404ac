package api

import (
	"bytes"
	"net/http"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/api/reference"
)

// page registers and documents a route outside the API proper.
func (s *server) page(path, summary, media string, h http.HandlerFunc) {
	s.routes.HandleFunc("GET "+path, h)
	body := &huma.Schema{Type: huma.TypeString}
	if media == "application/json" {
		body = &huma.Schema{Type: huma.TypeObject, AdditionalProperties: true}
	}
	s.api.OpenAPI().AddOperation(&huma.Operation{Method: http.MethodGet, Path: path, OperationID: "page" + strings.ReplaceAll(path, "/", "-"), Tags: []string{"Pages"},
		Summary: summary, Security: []map[string][]string{}, Responses: map[string]*huma.Response{"200": {Description: "OK",
			Content: map[string]*huma.MediaType{media: {Schema: body}}}, "default": s.problemResponse()}})
}

// pages are the routes outside the API proper. Nobody needs a key for them, so
// they say little.
func (s *server) pages() {
	const js = "application/json"
	s.page("/healthz", "Check liveness", js, func(w http.ResponseWriter, _ *http.Request) {
		s.json(w, map[string]string{"status": "ok"})
	})
	s.page("/readyz", "Check readiness (503 if not ready)", js, func(w http.ResponseWriter, r *http.Request) {
		if err := s.svc.Status.Ready(r.Context()); err != nil {
			s.fail(w, requestID(r.Context()), err)
			return
		}
		s.json(w, map[string]string{"status": "ready"})
	})
	s.page("/version", "Get the server version", js, func(w http.ResponseWriter, _ *http.Request) {
		s.json(w, map[string]string{"version": s.opt.Version})
	})
	if s.opt.Metrics != nil {
		s.page("/metrics", "Get Prometheus metrics (requires a platform key with read by default)", "text/plain", s.metrics)
	}
	s.page("/docs", "View the API reference", "text/html", reference.Page{Spec: s.api.OpenAPI(), Version: s.opt.Version, RequestCodes: requestCodes, DeliveryCodes: deliveryCodes}.Handler())
	for name, asset := range reference.Assets() {
		s.routes.ServeMux.Handle("GET /docs/"+name, asset)
	}
	s.page("/openapi.json", "Get the OpenAPI document", js, s.openAPI())
	s.routes.ServeMux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, s.opt.Prefix+"/docs", http.StatusFound)
	})
	s.routes.ServeMux.HandleFunc("GET /docs/{$}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, s.opt.Prefix+"/docs", http.StatusMovedPermanently)
	})
}

// PagesAlone serves the routes of h that tell how the process is, and no others:
// for a node that delivers without taking events in.
func PagesAlone(h *Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/healthz", "/readyz", "/version", "/metrics":
			h.ServeHTTP(w, r)
		default:
			h.fail(w, h.begin(w, r), surehook.Errorf(surehook.NotFound, "this node does not serve the API; send the request to an API node"))
		}
	})
}

// openAPI encodes the document only once, because that is slow and anyone may request it.
func (s *server) openAPI() http.HandlerFunc {
	document := sync.OnceValues(func() ([]byte, error) {
		var encoded bytes.Buffer
		err := format.Marshal(&encoded, s.api.OpenAPI())
		return encoded.Bytes(), err
	})
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := document()
		if err != nil {
			s.fail(w, requestID(r.Context()), err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(body) // the caller may have gone
	}
}

func (s *server) metrics(w http.ResponseWriter, r *http.Request) {
	if !s.opt.OpenMetrics {
		id := requestID(r.Context())
		if err := s.svc.Auth.AuthorizeScrape(r.Context(), bearer(r), id); err != nil {
			s.fail(w, id, err)
			return
		}
	}
	s.opt.Metrics.ServeHTTP(w, r)
}

func (s *server) json(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = format.Marshal(w, v) // the caller may have gone
}
