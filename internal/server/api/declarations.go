package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/eventtypes"
	"github.com/surehook/surehook/internal/service/migration"
	"github.com/surehook/surehook/internal/service/operation"
)

// declarations registers the routes behind surehook apply, export, event-types import and endpoints import.
func (s *server) declarations() {
	raw(s, op{method: "POST", path: "/v1/event-types/import", spec: operation.ImportEventTypes, tag: "Event types", status: http.StatusOK, summary: "Import event types",
		about:   "Creates and updates up to 5,000 event types in one transaction, and reports the effect on receivers and publishers. The body may have 64 MiB.",
		example: `{"event_types":[{"name":"order.paid","schema":{"type":"object","required":["order_id"]}}],"dry_run":true}`},
		eventtypes.ImportEventTypesInput{}, eventtypes.EventTypePlan{}, s.importEventTypes)
	routeBody(s, op{method: "POST", path: "/v1/webhooks/apply", spec: operation.ApplyWebhooks, tag: "Webhooks", summary: "Make endpoints match a list",
		about:   "Validates the whole list, and then creates and updates the endpoints by uid. It is safe to repeat. It never changes a tenant's or partner's endpoint that it did not create, and returns no secrets.",
		example: `{"endpoints":[{"uid":"billing","tenant_id":"acme","url":"https://hooks.example.com/in","event_types":["order.*"]}],"dry_run":true}`, largeBody: true}, s.svc.Migration.ApplyWebhooks)
	raw(s, op{method: "POST", path: "/v1/webhooks/import", spec: operation.ImportWebhooks, tag: "Webhooks", status: http.StatusOK, summary: "Import endpoints",
		about:   "Creates up to 500 endpoints with their existing secrets, and reports each one's result. It finds endpoints by owner and uid, so it is safe to repeat. It does not resolve host names, and returns no secrets. The body may have 4 MiB.",
		example: `{"endpoints":[{"uid":"1042","tenant_id":"acme","url":"https://hooks.example.com/in"}],"dry_run":true}`},
		migration.ImportWebhooksInput{}, migration.WebhookImportReport{}, s.importWebhooks)
	route(s, op{method: "GET", path: "/v1/webhooks/export", spec: operation.ExportWebhooks, tag: "Webhooks", summary: "Export the operator's endpoints",
		about: "Returns the platform's endpoints and the managed ones, in the form that the apply route takes."}, s.svc.Migration.ExportWebhooks)
}

// importEventTypes bypasses huma, which would decode every schema into maps.
func (s *server) importEventTypes(w http.ResponseWriter, r *http.Request, c *access.Principal) ([]byte, error) {
	if err := checkImportRequest(r); err != nil {
		return nil, err
	}
	body, done, err := s.importBodies.read(w, r, c, false)
	if err != nil {
		return nil, err
	}
	defer done()
	var in eventtypes.ImportEventTypesInput
	if err := decodeStrictly(s.api.OpenAPI().Components.Schemas, body, maxImportValues, &in); err != nil {
		return nil, err
	}
	if in.EventTypes == nil {
		return nil, surehook.Invalid("event_types", "is required")
	}
	plan, err := s.svc.EventTypes.ImportEventTypes(r.Context(), c, in)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = format.Marshal(&out, plan)
	return out.Bytes(), err
}

// importWebhooks bypasses huma, which would refuse the whole list for one invalid endpoint.
func (s *server) importWebhooks(w http.ResponseWriter, r *http.Request, c *access.Principal) ([]byte, error) {
	if err := checkImportRequest(r); err != nil {
		return nil, err
	}
	bodies := s.otherBodies
	bodies.limit = maxLargeBody
	body, done, err := bodies.read(w, r, c, false)
	if err != nil {
		return nil, err
	}
	defer done()
	var in migration.ImportWebhooksInput
	if err := decodeStrictly(s.api.OpenAPI().Components.Schemas, body, maxValues, &in); err != nil {
		return nil, err
	}
	report, err := s.svc.Migration.ImportWebhooks(r.Context(), c, in)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = format.Marshal(&out, report)
	return out.Bytes(), err
}

func checkImportRequest(r *http.Request) error {
	if r.URL.RawQuery != "" { // ignoring ?dry_run=true would make the changes
		name, _, _ := strings.Cut(r.URL.RawQuery, "=")
		return surehook.Invalid(accept.ClipPath(name), "is not a query parameter; this route takes its options in the body")
	}
	return checkMedia(r)
}

// decodeStrictly refuses more than limit values, unknown fields, and anything after the first value.
func decodeStrictly[T any](schemas huma.Registry, body []byte, limit int, v *T) error {
	body, err := eventjson.Text(body)
	if err != nil {
		return err
	}
	if !utf8.Valid(body) {
		return surehook.Invalid("body", "must be valid UTF-8")
	}
	if err := checkImportValues[T](schemas, body, limit); err != nil {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(v); err != nil {
		if name, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
			return surehook.Invalid(accept.ClipPath(strings.Trim(name, `"`)), "is not a known field")
		}
		if path, message, ok := strings.Cut(jsonError(v, err).Error(), pathMark); ok {
			return surehook.Invalid(cmp.Or(path, "body"), message)
		}
		return surehook.Invalid("body", jsonError(v, err).Error())
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return surehook.Invalid("body", "must be one JSON value")
	}
	return nil
}
