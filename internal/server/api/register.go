package api

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/service"
)

// op describes a route.
type op struct {
	method, path, id, tag string
	summary, about        string
	status                int
	also                  map[string]any // of a raw route: other media types that it takes
	out                   any            // the answer, where the handler writes its bytes itself
	stream                bool           // with out: also as a stream
}

// operation documents a route. Its security comes from the use case with the same ID.
func (o op) operation() huma.Operation {
	operation := huma.Operation{Method: o.method, Path: o.path, OperationID: o.id, Tags: []string{o.tag}, Summary: o.summary}
	access := service.AccessFor(o.id)
	for _, permission := range access.AnyOf {
		operation.Security = append(operation.Security, map[string][]string{"key": {permission}})
	}
	key := [...]string{service.AnyScope: "an API key", service.PartnerScope: "a platform or partner key", service.PlatformScope: "a platform key"}[access.Scope]
	operation.Description = strings.TrimSpace(o.about + "\n\nRequires " + key + " with the `" + strings.Join(access.AnyOf, "` or `") + "` permission.")
	return operation
}

type handler[I, O any] = func(context.Context, *service.Principal, I) (*O, error)

type jsonBody[T any] struct{ Body T }

// route registers a use case whose result is the response body.
func route[I, O any](s *server, o op, h handler[I, O]) {
	register(s, o, func(ctx context.Context, c *service.Principal, in I) (*jsonBody[*O], error) {
		out, err := h(ctx, c, in)
		return &jsonBody[*O]{out}, err
	})
}

// routeBody is route for a use case whose whole input is the request body.
func routeBody[I, O any](s *server, o op, h handler[I, O]) {
	route(s, o, func(ctx context.Context, c *service.Principal, in jsonBody[I]) (*O, error) { return h(ctx, c, in.Body) })
}

// routeNoContent registers a use case without a result.
func routeNoContent[I any](s *server, o op, h func(context.Context, *service.Principal, I) error) {
	o.status = http.StatusNoContent
	register(s, o, func(ctx context.Context, c *service.Principal, in I) (*struct{}, error) { return nil, h(ctx, c, in) })
}

// register adds a handler that returns a huma response. Its errors become problems here.
func register[I, O any](s *server, o op, h handler[I, O]) {
	operation := o.operation()
	operation.DefaultStatus = o.status
	operation.MaxBodyBytes, operation.BodyReadTimeout = -1, -1 // readRequest enforces both
	if o.out != nil {
		operation.Responses = map[string]*huma.Response{"200": {Description: "OK", Content: map[string]*huma.MediaType{
			"application/json": {Schema: s.api.OpenAPI().Components.Schemas.Schema(reflect.TypeOf(o.out), true, o.id)}}}}
	}
	if o.stream {
		operation.Responses["200"].Content[eventStream] = &huma.MediaType{Schema: &huma.Schema{Type: "string"}}
	}
	huma.Register(s.api, operation, func(ctx context.Context, in *I) (*O, error) {
		x := ctx.Value(exchangeKey{}).(exchange)
		out, err := h(ctx, x.caller, *in)
		if x.caller.Replayed {
			x.w.Header().Set("Idempotency-Replayed", "true")
		}
		if err != nil {
			return nil, s.problem(requestID(ctx), err)
		}
		return out, nil
	})
}
