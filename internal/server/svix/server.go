// Package svix serves Svix's REST API under /api/v1, so that Svix's clients work
// unmodified. It only translates: all rules and data are those of the use cases.
package svix

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"path"
	"runtime/debug"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/server/routetable"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	usecase "github.com/surehook/surehook/internal/service/svix"
)

const (
	basePath        = "/api/v1"
	operationalPath = "/operational-webhook/endpoint"

	maxBody        = 2 << 20
	maxOpenAPIBody = 16 << 20
)

// Options configures the API. All fields are required.
type Options struct {
	UseCases   *usecase.Service
	Auth       *access.Authenticator
	Admission  access.Admission
	Saved      *idempotency.Results
	EventTypes *eventtypes.Service
	Ready      func(context.Context) error

	Logger *slog.Logger
	// ReadBody reads up to limit bytes within the server's memory budget, and done releases them.
	ReadBody func(w http.ResponseWriter, r *http.Request, c *access.Principal, limit int) (body []byte, done func(), err error)
	Refused  func(limit string) // counts a 429
	Next     http.Handler       // serves all other paths
}

type server struct {
	uses *usecase.Service
	opt  Options
	mux  routetable.Mux
}

// New returns the API's handler.
func New(opt Options) http.Handler {
	s := &server{uses: opt.UseCases, opt: opt}
	s.routes()
	return s
}

// Routes lists the API's methods and paths, as patterns of an http.ServeMux.
func Routes() []string {
	s := new(server)
	s.routes()
	return s.mux.Patterns()
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(strings.TrimLeft(r.URL.Path, "/"), basePath[1:]+"/") {
		s.opt.Next.ServeHTTP(w, r)
		return
	}
	r = withoutOuterSlashes(r)
	// Any origin may call: this API ignores cookies, so a page needs a token.
	h, values := w.Header(), []string{s.opt.Auth.NewRequestID(), "no-store", "nosniff", "*"}
	for i, name := range []string{"X-Request-Id", "Cache-Control", "X-Content-Type-Options", "Access-Control-Allow-Origin"} {
		h[name] = values[i : i+1 : i+1]
	}
	defer func() {
		if v := recover(); v != nil {
			s.fail(w, fmt.Errorf("panic: %v\n%s", v, debug.Stack()))
		}
	}()
	switch {
	case r.Method == http.MethodOptions:
		h.Set("Access-Control-Allow-Methods", "GET, HEAD, POST, PUT, PATCH, DELETE")
		h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
		h.Set("Access-Control-Max-Age", "600")
	case path.Clean(r.URL.Path) != r.URL.Path || !storable(r.URL.Path): // a redirect could lead to another resource
		s.fail(w, surehook.Errorf(surehook.NotFound, "the path has an empty or invalid segment"))
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// withoutOuterSlashes removes a trailing slash, and the extra leading ones that come from
// a base URL that ends in a slash.
func withoutOuterSlashes(r *http.Request) *http.Request {
	if !strings.HasPrefix(r.URL.Path, "//") && !strings.HasSuffix(r.URL.Path, "/") {
		return r
	}
	trim := func(p string) string {
		p = "/" + strings.TrimLeft(p, "/")
		if p == basePath+"/" {
			return p
		}
		return strings.TrimSuffix(p, "/")
	}
	r = r.Clone(r.Context())
	r.URL.Path = trim(r.URL.Path)
	r.URL.RawPath = trim(r.URL.RawPath)
	return r
}

// handler serves one route. It returns nil, a json.RawMessage or a value to encode.
type handler func(r *request) (any, error)

// response is an encoded result, as it is saved for an idempotency key.
type response struct {
	Status int
	Body   []byte
}

// route registers a handler for a method and a path below basePath. The caller must be
// admitted to operation before the body is read. A POST that repeats an idempotency key
// gets the first response.
func (s *server) route(method, pattern string, op *operation.Spec, status int, h handler) {
	s.routeDirect(method, pattern, op, status, func(r *request) (any, error) {
		if method != http.MethodPost {
			return h(r)
		}
		saved, err := idempotency.DoByURL(r.Context(), s.opt.Saved, r.caller, r.URL.RequestURI(), r.idempotencyKey(), func() (*response, error) { return h.run(r) })
		if err != nil {
			return nil, err
		}
		r.status = saved.Status
		return json.RawMessage(saved.Body), nil
	})
}

// routeDirect is route for a handler that deals with idempotency keys itself.
func (s *server) routeDirect(method, pattern string, op *operation.Spec, status int, h handler) {
	s.mux.HandleFunc(method+" "+basePath+pattern, func(w http.ResponseWriter, r *http.Request) {
		if op.Cost != operation.Publishing {
			var spent *budget.Request
			w, r, spent = budget.Serve(w, r)
			defer spent.Release()
		}
		out, err := s.serve(w, &request{Request: r, status: status}, op, h)
		if err != nil {
			s.fail(w, err)
			return
		}
		out.write(w)
	})
}

func (s *server) serve(w http.ResponseWriter, r *request, op *operation.Spec, h handler) (_ *response, err error) {
	if r.caller, err = s.opt.Auth.AuthenticateSvix(r.Context(), bearer(r.Request), requestID(w)); err != nil {
		return nil, err
	}
	r.caller.Attach(r.Context())
	if err := s.admit(r, op); err != nil {
		return nil, err
	}
	if err := r.parseQuery(); err != nil {
		return nil, err
	}
	limit := maxBody
	if op == operation.ImportOpenAPI {
		limit = maxOpenAPIBody
	}
	body, done, err := s.opt.ReadBody(w, r.Request, r.caller, limit)
	if err != nil {
		return nil, err
	}
	defer done()
	r.body = body
	defer s.warn(w, r)
	return h.run(r)
}

// warn reports a request's warnings. Svix's responses have no field for them, and its SDKs
// do not show headers, so they are logged too.
func (s *server) warn(w http.ResponseWriter, r *request) {
	for _, value := range httperror.WarningValues(r.warnings) {
		w.Header().Add(httperror.WarningHeader, value)
	}
	for _, warning := range r.warnings {
		s.opt.Logger.Warn("request accepted with a warning", "request_id", requestID(w), "warning", warning)
	}
}

// admit applies the permission, scope and rate limits, none of which depend on the body.
func (s *server) admit(r *request, op *operation.Spec) error {
	if err := s.opt.Admission.Admit(r.caller, op); err != nil {
		return err
	}
	if strings.HasPrefix(r.URL.Path, basePath+operationalPath) && !r.caller.IsPlatform() {
		return &access.PermissionError{Scope: "platform"}
	}
	return nil
}

func (h handler) run(r *request) (*response, error) {
	result, err := h(r)
	if err != nil {
		return nil, err
	}
	body, encoded := result.(json.RawMessage)
	if !encoded && result != nil {
		body, err = json.Marshal(result)
	}
	return &response{r.status, body}, err
}

func (out *response) write(w http.ResponseWriter) {
	if len(out.Body) > 0 {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(out.Status)
	_, _ = w.Write(out.Body) //nolint:gosec // it is JSON; the caller may have gone
}

func requestID(w http.ResponseWriter) string { return w.Header()["X-Request-Id"][0] }
