package api

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/access"
)

const bodyTimeout = 30 * time.Second // except for publishing

// admit applies the access rule and the request limits, and prepares the request for huma.
func (s *server) admit(w http.ResponseWriter, r *http.Request, c *access.Principal, op *huma.Operation) error {
	if err := s.svc.Admission.Admit(c, routeOf(op).spec); err != nil {
		return err
	}
	fields, err := s.readRequest(w, r, c, op)
	if err != nil {
		return err
	}
	return s.svc.Admission.ReserveOutbound(c, routeOf(op).spec, func(path string) bool {
		var value any = fields
		for name := range strings.SplitSeq(path, ".") {
			object, _ := value.(map[string]any)
			value = object[name]
		}
		return value != nil
	})
}

// readRequest replaces the query and body of r with their normalized forms, and
// returns the body's top-level fields.
func (s *server) readRequest(w http.ResponseWriter, r *http.Request, c *access.Principal, op *huma.Operation) (map[string]any, error) {
	d := requestDecoder{op: op, schemas: s.api.OpenAPI().Components.Schemas}
	u := *r.URL
	u.RawQuery = d.query(u.RawQuery)
	r.URL = &u
	if r.Method == http.MethodGet || r.Method == http.MethodHead || r.Body == nil || r.ContentLength == 0 || d.Err() != nil {
		return nil, d.Err()
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // not every ResponseWriter has deadlines
	bodies := s.otherBodies
	if routeOf(op).largeBody {
		bodies.limit = maxLargeBody
	}
	body, done, err := bodies.read(w, r, c, true)
	if err != nil {
		return nil, err
	}
	defer done()
	if op.RequestBody == nil {
		return nil, checkNoBody(r, body)
	}
	if !op.RequestBody.Required && len(bytes.TrimSpace(body)) == 0 {
		r.Body = http.NoBody
		return nil, nil
	}
	if err := checkMedia(r); err != nil {
		return nil, err
	}
	if body, err = eventjson.Text(body); err != nil {
		return nil, err
	}
	if err := checkValues(d.schemas, op.RequestBody.Content["application/json"].Schema, body); err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json") // huma matches it case-sensitively
	body, fields := d.body(body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	return fields, d.Err()
}

// checkNoBody accepts only nothing or {} for an operation without a body, because
// fields that would be ignored are probably a mistake.
func checkNoBody(r *http.Request, body []byte) error {
	body, err := eventjson.Text(body)
	if err != nil {
		return err
	}
	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	if err := checkMedia(r); err != nil {
		return err
	}
	return eventjson.CheckEmpty(body)
}
