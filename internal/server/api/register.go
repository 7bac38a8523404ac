package api

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// op describes a route.
type op struct {
	method, path, tag string
	spec              *operation.Spec
	example           string // a JSON body, for every route that takes one
	exampleResponse   string // without it, the viewer derives one from the schema
	summary, about    string
	status            int
	also              map[string]any // other media types that a raw route accepts
	out               any            // the response's type, if the handler encodes the response itself
	stream            bool           // out is also available as a stream
	largeBody         bool           // up to maxLargeBody instead of maxBody
}

func (o op) publishes() bool { return o.spec.Cost == operation.Publishing }

const routeKey = "route" // in an operation's metadata

// routeOf returns the route that registered an operation. It is zero for a page.
func routeOf(documented *huma.Operation) op {
	route, _ := documented.Metadata[routeKey].(op)
	return route
}

var keysOfScope = map[operation.Scope]string{
	operation.AnyScope:      "an API key",
	operation.PartnerScope:  "a platform or partner key",
	operation.PlatformScope: "a platform key",
}

// operation documents a route. Its security comes from the use case.
func (o op) operation() huma.Operation {
	documented := huma.Operation{
		Method:      o.method,
		Path:        o.path,
		OperationID: o.spec.ID,
		Tags:        []string{o.tag},
		Summary:     o.summary,
		Metadata:    map[string]any{routeKey: o},
	}
	for _, permission := range o.spec.AnyOf {
		documented.Security = append(documented.Security, map[string][]string{"key": {permission}})
	}
	requirement := "Requires " + keysOfScope[o.spec.Scope] + " with the `" + strings.Join(o.spec.AnyOf, "` or `") + "` permission."
	documented.Description = strings.TrimSpace(o.about + "\n\n" + requirement)
	return documented
}

type handler[I, O any] = func(context.Context, *access.Principal, I) (*O, error)

type jsonBody[T any] struct{ Body T }

// route registers a use case whose result is the response body.
func route[I, O any](s *server, o op, h handler[I, O]) {
	register(s, o, func(ctx context.Context, c *access.Principal, in I) (*jsonBody[*O], error) {
		out, err := h(ctx, c, in)
		return &jsonBody[*O]{out}, err
	})
}

// routeBody is route for a use case whose whole input is the request body.
func routeBody[I, O any](s *server, o op, h handler[I, O]) {
	route(s, o, func(ctx context.Context, c *access.Principal, in jsonBody[I]) (*O, error) { return h(ctx, c, in.Body) })
}

// routeNoContent registers a use case without a result.
func routeNoContent[I any](s *server, o op, h func(context.Context, *access.Principal, I) error) {
	o.status = http.StatusNoContent
	register(s, o, func(ctx context.Context, c *access.Principal, in I) (*struct{}, error) { return nil, h(ctx, c, in) })
}

// register adds a handler that returns a huma response. Its errors become problems here.
func register[I, O any](s *server, o op, h handler[I, O]) {
	documented := o.operation()
	documented.DefaultStatus = o.status
	documented.MaxBodyBytes, documented.BodyReadTimeout = -1, -1 // readRequest enforces both
	if o.out != nil {
		documented.Responses = map[string]*huma.Response{"200": {Description: "OK", Content: map[string]*huma.MediaType{
			"application/json": {Schema: s.api.OpenAPI().Components.Schemas.Schema(reflect.TypeOf(o.out), true, o.spec.ID)}}}}
	}
	if o.stream {
		documented.Responses["200"].Content[eventStream] = &huma.MediaType{Schema: &huma.Schema{Type: "string"}}
	}
	huma.Register(s.api, documented, func(ctx context.Context, in *I) (*O, error) {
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
