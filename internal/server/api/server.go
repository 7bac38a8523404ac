package api

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"reflect"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/server/api/reference"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

// Options of the API. Engine is required.
type Options struct {
	Logger  *slog.Logger
	Version string
	Metrics http.Handler // mounted at /metrics behind a key that may read; nil: none
	// OpenMetrics serves /metrics without a key.
	OpenMetrics   bool
	MaxEventBytes int // of one event's data; 1 MiB, as the engine's
	// Prefix is the path under which a proxy serves the API, for generated links.
	Prefix string
	// Public is the address under which browsers reach the server. If it is nil, links use the request's host.
	Public *url.URL

	// These fields configure the use cases; see service.Options.
	Engine        *engine.Engine
	Sentinels     *sentinel.Service
	Operator      func(token string) bool
	Store, Portal string
	LookThrough   int
	Rules         []*storage.APIKey
	Limits        RequestLimits
	SvixJWT       access.SvixJWT
	Email         bool // whether this node sends email
	EmailFailure  func() string
	Stopping      func() bool
	Sources       *source.Tracker
	RefusedRows   source.RefusedRows // required if Sources has an outbox source
	Now           func() time.Time

	// DecodeWebhook previews and reprocesses webhooks. It is required if Sources has a webhook source.
	DecodeWebhook func(c *source.Config, m *source.Message, maxBytes int) (sources.SourceMessage, error)
}

const (
	maxBatchBody  = 16 << 20
	maxBody       = 256 << 10
	maxLargeBody  = 4 << 20 // an event type, or a list of endpoints
	maxImportBody = 64 << 20
)

// RequestLimits bounds each caller on one node.
type RequestLimits = access.RequestLimits

// server holds what the handlers share.
type server struct {
	svc    *service.Parts
	log    *slog.Logger
	opt    Options
	api    huma.API
	routes *routes
	raw    map[string]rawRoute // by method and path

	eventBodies, batchBodies, otherBodies, importBodies bodyReader
}

// Handler answers the whole API.
type Handler struct{ *server }

// Service returns the use cases behind the API, for other transports to share.
func (h *Handler) Service() *service.Parts { return h.svc }

// EndWaits ends long polls and streams, because the server is about to stop.
func (h *Handler) EndWaits() { h.svc.Pull.EndWaits() }

// Close closes the service, after the last request.
func (h *Handler) Close(ctx context.Context) { h.svc.Close(ctx) }

// New makes the handler of the whole API.
func New(opt Options) *Handler {
	opt.Logger = cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	opt.MaxEventBytes = cmp.Or(opt.MaxEventBytes, 1<<20)
	svc := service.New(service.Options{Engine: opt.Engine, Sentinels: opt.Sentinels, Logger: opt.Logger, Version: opt.Version, Operator: opt.Operator,
		Store: opt.Store, LookThrough: opt.LookThrough, Rules: opt.Rules, Portal: opt.Portal, Limits: opt.Limits, SvixJWT: opt.SvixJWT, Email: opt.Email,
		EmailFailure: opt.EmailFailure, Stopping: opt.Stopping, Sources: opt.Sources, RefusedRows: opt.RefusedRows, Now: opt.Now,
		DecodeMessage: func(c *source.Config, m *source.Message) (sources.SourceMessage, error) {
			if c.Webhook != nil {
				return opt.DecodeWebhook(c, m, opt.MaxEventBytes)
			}
			return eventjson.FromSource(c, m, opt.MaxEventBytes+eventjson.Overhead)
		}})
	s := &server{svc: svc, log: opt.Logger, opt: opt,
		raw:         make(map[string]rawRoute),
		eventBodies: newBodyReader(opt.MaxEventBytes+eventjson.Overhead, eventBodyBudget), batchBodies: newBodyReader(maxBatchBody, batchBodyBudget),
		otherBodies: newBodyReader(maxBody, otherBodyBudget), importBodies: newBodyReader(maxImportBody, 0)}
	mux := &routes{ServeMux: http.NewServeMux()}
	s.routes = mux
	s.api = humago.New(mux, s.config())
	s.api.UseMiddleware(s.authenticated)
	s.events()
	s.webhooks()
	s.replays()
	s.deliveries()
	s.admin()
	s.declarations()
	s.partners()
	s.profiles()
	s.erasures()
	s.sentinels()
	s.pulls()
	s.sources()
	s.overviews()
	s.sessions()
	s.pages()
	describeDefaults(s.api.OpenAPI().Components.Schemas)
	return &Handler{s}
}

// routes is a mux that knows what it was given.
type routes struct {
	*http.ServeMux
	patterns []string
}

// HandleFunc implements humago.Mux.
func (m *routes) HandleFunc(pattern string, h func(http.ResponseWriter, *http.Request)) {
	m.patterns = append(m.patterns, pattern)
	m.ServeMux.HandleFunc(pattern, h)
}

func (s *server) config() huma.Config {
	c := huma.DefaultConfig("Surehook", packageVersion(s.opt.Version))
	c.Info.Description = "Publish events, manage the endpoints that receive them, and inspect deliveries. Errors are RFC 9457 problem details with a stable `code`. Only malformed HTTP requests get a plain-text error."
	c.Tags = tags
	c.Components.Schemas = huma.NewMapRegistry("#/components/schemas/", schemaName)
	c.Components.Schemas.RegisterTypeAlias(reflect.TypeFor[count.Count](), reflect.TypeFor[int]())
	c.OnAddOperation = append(c.OnAddOperation, reference.RecordOrder(), describeOperation, attachSchemas)
	c.Formats = map[string]huma.Format{"application/json": format, "json": format}
	c.DefaultFormat = "application/json"
	c.DocsPath, c.SchemasPath, c.OpenAPIPath = "", "", "" // pages.go has ours
	c.RejectUnknownQueryParameters = true
	c.CreateHooks = nil // no links to schemas in answers: they hold the documented fields only
	c.Components.SecuritySchemes = map[string]*huma.SecurityScheme{"key": {Type: "http", Scheme: "bearer", Description: "An API key, sent as a bearer token."}}
	if s.opt.Prefix != "" {
		c.Servers = []*huma.Server{{URL: s.opt.Prefix}}
		c.Transformers = append(c.Transformers, func(_ huma.Context, _ string, body any) (any, error) {
			if p, ok := body.(*Problem); ok { // huma's own errors do not pass through s.problem
				p.Type = httperror.TypeLink(s.opt.Prefix, p.Code)
			}
			return body, nil
		})
	}
	return c
}

type requestIDKey struct{}

func requestID(ctx context.Context) string {
	id, _ := ctx.Value(requestIDKey{}).(string)
	return id
}

// begin gives a request its id, and its answer the headers of all.
func (s *server) begin(w http.ResponseWriter, r *http.Request) (id string) {
	id = r.Header.Get("X-Request-Id")
	if id == "" || len(id) > 100 || strings.ContainsFunc(id, func(c rune) bool { return c <= ' ' || c > '~' }) {
		id = s.svc.Auth.NewRequestID()
	}
	h := w.Header()
	values := []string{id, "no-store", "nosniff"} // one allocation for all three
	h["X-Request-Id"], h["Cache-Control"], h["X-Content-Type-Options"] = values[0:1:1], values[1:2:2], values[2:3:3]
	return id
}

// ServeHTTP gives each request its id, and unknown paths and methods our kind of
// answer.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id := s.begin(w, r)
	defer s.rescue(w, id)
	if route, ok := s.raw[r.Method+" "+r.URL.Path]; ok {
		s.serveRaw(w, r, route, id)
		return
	}
	r = r.WithContext(context.WithValue(r.Context(), requestIDKey{}, id))
	if _, pattern := s.routes.Handler(r); pattern == "" || !clean(r.URL.EscapedPath()) {
		s.unrouted(w, r, id)
		return
	}
	s.routes.ServeHTTP(w, r)
}

// clean tells a path that the mux serves as it stands. Another one it would
// send on to the cleaned one: a caller whose id is empty would be led to change
// something else (DELETE /v1/webhooks//test).
func clean(p string) bool {
	c := path.Clean(p)
	return c == p || (c != "/" && c+"/" == p)
}

func (s *server) unrouted(w http.ResponseWriter, r *http.Request, id string) {
	var allowed []string
	for _, m := range []string{http.MethodGet, http.MethodPost, http.MethodPatch, http.MethodPut, http.MethodDelete} {
		other := r.Clone(r.Context())
		other.Method = m
		_, direct := s.raw[m+" "+r.URL.Path]
		if _, pattern := s.routes.Handler(other); (pattern != "" && clean(r.URL.EscapedPath())) || direct {
			allowed = append(allowed, m)
		}
	}
	if len(allowed) > 0 {
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		s.fail(w, id, surehook.Errorf(httperror.CodeMethod, "method not allowed; this path supports %s", strings.Join(allowed, ", ")))
		return
	}
	if likely := s.routes.likelyPath(r.URL.Path); likely != "" {
		s.fail(w, id, surehook.Errorf(surehook.NotFound, "unknown path; did you mean %s? See /docs for the API reference", likely))
		return
	}
	s.fail(w, id, surehook.Errorf(surehook.NotFound, "unknown path; see /docs for the API reference"))
}
