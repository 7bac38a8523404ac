package api

import (
	"net/http"
	"reflect"
	"runtime/debug"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/operation"
)

// rawHandler answers a request whose body it reads itself: the body of the
// answer, or an error.
type rawHandler func(w http.ResponseWriter, r *http.Request, c *access.Principal) ([]byte, error)

// rawRoute is a route that doesn't pass through huma.
type rawRoute struct {
	spec   *operation.Spec
	status int
	h      rawHandler
}

// raw registers a route that huma documents and doesn't run: publishing is what
// everybody waits for, and its data must not be decoded.
func raw(s *server, o op, in, out any, h rawHandler) {
	schemas := s.api.OpenAPI().Components.Schemas
	schema := func(v any) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{"application/json": {Schema: schemas.Schema(reflect.TypeOf(v), true, o.spec.ID)}}
	}
	given := schema(in)
	for media, v := range o.also {
		given[media] = &huma.MediaType{Schema: schemas.Schema(reflect.TypeOf(v), true, o.spec.ID)}
	}
	header := func(name, about string) *huma.Param {
		return &huma.Param{Name: name, In: "header", Description: about, Schema: &huma.Schema{Type: "string"}}
	}
	operation := o.operation()
	if o.publishes() {
		operation.Parameters = []*huma.Param{header("Idempotency-Key", "Makes the request safe to retry. Events without an id get one derived from this key."),
			header("traceparent", "A W3C Trace Context header to store with the events."),
			header("tracestate", "Sent to receivers with traceparent, if the server runs with --carry-traceparent. At most 512 bytes are kept.")}
	}
	operation.RequestBody = &huma.RequestBody{Required: true, Content: given,
		Extensions: map[string]any{"content": jsonFirst(given)}} // replaces Content when it is encoded
	operation.Responses = map[string]*huma.Response{strconv.Itoa(o.status): {Description: http.StatusText(o.status), Content: schema(out)},
		"default": s.problemResponse()}
	s.api.OpenAPI().AddOperation(&operation)
	s.raw[o.method+" "+o.path] = rawRoute{spec: o.spec, status: o.status, h: h}
}

// serveRaw runs such a route.
func (s *server) serveRaw(w http.ResponseWriter, r *http.Request, route rawRoute, id string) {
	c, err := s.authenticate(r, id)
	if err == nil {
		err = s.svc.Admission.Admit(c, route.spec)
	}
	var body []byte
	if err == nil {
		body, err = route.h(w, r, c)
	}
	if err != nil {
		s.fail(w, id, err)
		return
	}
	h := w.Header()
	h["Content-Type"] = jsonType
	h["Content-Length"] = []string{strconv.Itoa(len(body))}
	w.WriteHeader(route.status)
	_, _ = w.Write(body) // the caller may have gone; the event is stored all the same
}

var jsonType = []string{"application/json"}

// rescue answers a panic as an internal error, and logs where it came from. A
// broken connection is net/http's own.
func (s *server) rescue(w http.ResponseWriter, id string) {
	switch v := recover(); v {
	case nil:
	case http.ErrAbortHandler:
		panic(v)
	default:
		s.log.Error("request handler panicked", "request_id", id, "panic", v, "stack", string(debug.Stack()))
		s.fail(w, id, httperror.New(surehook.Internal, "internal server error; search the server log for the request ID", nil))
	}
}
