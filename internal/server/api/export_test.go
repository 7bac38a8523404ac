package api

import (
	"context"
	"net/http"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/eventjson"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/publish"
)

// Patterns lists the routes that a handler answers, "METHOD /path".
func Patterns(h http.Handler) []string {
	s := h.(*Handler)
	out := append([]string(nil), s.routes.patterns...)
	for pattern := range s.raw {
		out = append(out, pattern)
	}
	return out
}

// Batch cuts a batch, for fuzzing.
var Batch = eventjson.Batch

// DecodeEvent decodes one event.
func DecodeEvent(body []byte) (*surehook.Event, error) {
	var ev surehook.Event
	return &ev, eventjson.Decode(body, "", &ev)
}

// The sources of the generated tables in docs.
var RequestCodes, DeliveryCodes = requestCodes, deliveryCodes

const (
	LookupsPerTest    = access.LookupsPerTest
	UploadTimeout     = uploadTimeout
	BodyTimeout       = bodyTimeout
	MaxBatch          = publish.MaxBatch
	MaxBatchBody      = maxBatchBody
	MaxImportBody     = maxImportBody
	MaxLargeBody      = maxLargeBody
	MaxBody           = maxBody
	MaxAttributeBytes = eventjson.MaxAttributeBytes
)

// AsSession serves a few routes by calling their use cases with the principal of a
// session, as one page of the console does.
func AsSession(ctx context.Context, api http.Handler, session *storage.Session) (http.Handler, error) {
	h := api.(*Handler)
	page, err := h.svc.Auth.AuthenticateSession(ctx, session)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	for pattern, useCase := range map[string]sessionCall{
		"GET /v1/webhooks":  withoutInput(h.svc.Endpoints.ListWebhooks),
		"POST /v1/webhooks": withoutInput(h.svc.Endpoints.CreateWebhook),
		"GET /v1/events":    withoutInput(h.svc.History.ListEvents),
		"GET /v1/keys":      withoutInput(h.svc.Keys.ListKeys),
		"GET /v1/audit-log": withoutInput(h.svc.History.ListAudit),
		"GET /v1/system":    withoutInput(h.svc.Status.GetSystemStatus),
		"GET /v1/nodes":     withoutInput(h.svc.Status.ListNodes),
		"GET /v1/lanes":     withoutInput(h.svc.Status.ListQueues),
		"GET /v1/tenants":   withoutInput(h.svc.Tenants.ListTenants),
		"POST /v1/webhooks/{id}/test": func(r *http.Request, c *access.Principal) (any, error) {
			return h.svc.Endpoints.TestWebhook(r.Context(), c, endpoints.TestWebhookRequest{ByWebhook: apitypes.ByWebhook{ID: r.PathValue("id")}})
		},
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			caller := *page
			caller.RequestID = h.begin(w, r)
			out, err := useCase(r, &caller)
			if err != nil {
				h.fail(w, caller.RequestID, err)
				return
			}
			h.json(w, out)
		})
	}
	return mux, nil
}

type sessionCall func(*http.Request, *access.Principal) (any, error)

func withoutInput[I, O any](useCase handler[I, O]) sessionCall {
	return func(r *http.Request, c *access.Principal) (any, error) { return useCase(r.Context(), c, *new(I)) }
}

// PackageVersion derives the version of the OpenAPI document.
var PackageVersion = packageVersion
