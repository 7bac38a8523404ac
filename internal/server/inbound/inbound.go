// Package inbound turns providers' webhooks into events, at POST /inbound/NAME. It reads
// a body within a shared budget, verifies it, publishes it, and responds after the commit.
package inbound

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/upload"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/sources"
	"github.com/surehook/surehook/internal/source"
)

const (
	pathPrefix   = "/inbound/"
	readTimeout  = 30 * time.Second
	storeTimeout = 30 * time.Second
)

// Options configure a Handler.
type Options struct {
	Sources   []source.Config // brokers are ignored
	Statuses  map[string]*source.Status
	Intake    *sources.Intake
	Logger    *slog.Logger
	PublicURL *url.URL // required for providers that sign the URL
	MaxBytes  int      // of a body and of an event's data
}

// Handler serves the URLs of all webhook sources.
type Handler struct {
	opt     Options
	prefix  string // the public URL's path
	routes  map[string]*route
	uploads upload.Budget
}

// route is one webhook source.
type route struct {
	source   *source.Config
	provider provider
	health   *health
}

// New returns a handler, and marks its sources as running.
func New(opt Options) (*Handler, error) {
	h := &Handler{opt: opt, routes: map[string]*route{}}
	h.uploads.Bytes = max(upload.DefaultBytes, 2*opt.MaxBytes)
	if opt.PublicURL != nil {
		h.prefix = strings.TrimRight(opt.PublicURL.Path, "/")
	}
	log := cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	for _, c := range opt.Sources {
		if c.Webhook == nil {
			continue
		}
		p, err := newProvider(c.Name, c.Webhook, opt)
		if err != nil {
			return nil, fmt.Errorf("source %s: %w", c.Name, err)
		}
		h.routes[c.Name] = &route{source: &c, provider: p, health: newHealth(opt.Statuses[c.Name], log.With("source", c.Name))}
	}
	return h, nil
}

// Before returns a handler that passes every path outside /inbound/ to next.
func (h *Handler) Before(next http.Handler) http.Handler {
	if len(h.routes) == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, ok := strings.CutPrefix(r.URL.Path, pathPrefix)
		if !ok {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if problem := h.serve(w, r, name); problem != nil {
			problem.Type = httperror.TypeLink(h.prefix, problem.Code)
			writeJSON(w, problem.Status, "application/problem+json", problem)
		}
	})
}

// serve responds to a request, unless it returns a problem.
func (h *Handler) serve(w http.ResponseWriter, r *http.Request, name string) *httperror.Problem {
	rt := h.routes[name]
	if rt == nil {
		return httperror.New(surehook.NotFound, "no webhook source has this name", nil)
	}
	if methods := rt.methods(); !slices.Contains(methods, r.Method) {
		w.Header().Set("Allow", strings.Join(methods, ", "))
		return httperror.New(httperror.CodeMethod, "send webhooks with POST", nil)
	}
	body, err := h.uploads.ReadAll(w, r, int64(h.opt.MaxBytes), readTimeout)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		err = fmt.Errorf("a request's body exceeded max-event-bytes (%d bytes), so its signature was not checked", h.opt.MaxBytes)
		rt.health.tooLarge(err)
		return httperror.New(surehook.TooLarge, err.Error(), nil)
	}
	if err != nil {
		rt.health.unauthenticated()
		return httperror.New(httperror.CodeTimeout, "the body was incomplete or arrived too slowly", nil)
	}
	req := &request{Request: r, body: body}
	if shake := matchHandshake(rt.source.Webhook, req); shake != nil {
		return shake.serve(w, rt)
	}
	if r.Method != http.MethodPost {
		return httperror.New(surehook.InvalidRequest, "the request does not match the source's handshake; send webhooks with POST", nil)
	}
	if rt.provider.probe != nil && rt.provider.probe(w, req) {
		return nil
	}
	if problem := rt.authenticate(w, req); problem != nil {
		return problem
	}
	return h.receive(w, rt, req)
}

// methods returns the HTTP methods that the source serves.
func (rt *route) methods() []string {
	if shake := rt.source.Webhook.Handshake; shake != nil && shake.Method != http.MethodPost {
		return []string{shake.Method, http.MethodPost}
	}
	return []string{http.MethodPost}
}

// authenticate verifies a request's signature, and reports the result to the source's status.
func (rt *route) authenticate(w http.ResponseWriter, req *request) *httperror.Problem {
	if err := rt.provider.verify(req); err != nil {
		rt.health.rejected(err)
		if rt.provider.challenge != "" {
			w.Header().Set("WWW-Authenticate", rt.provider.challenge)
		}
		return httperror.New(surehook.Unauthorized, withoutPackage(err), nil)
	}
	rt.health.verified()
	return nil
}

// receive handles an authentic request.
func (h *Handler) receive(w http.ResponseWriter, rt *route, req *request) *httperror.Problem {
	// The write outlives the connection, because GitHub hangs up after 10 s and does not retry.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(req.Context()), storeTimeout)
	defer cancel()
	var messages []message
	refusal := req.decompress(h.opt.MaxBytes)
	if refusal == nil {
		messages, refusal = rt.provider.decode(req)
	}
	if refusal == nil && rt.provider.handshake != nil && rt.provider.handshake(w, req, &messages[0]) {
		return nil
	}
	var out outcome
	var err error
	if refusal != nil {
		out.refuse(&message{data: req.body}, nil, "", refusal)
	} else {
		out, err = h.publish(ctx, rt, req, messages)
	}
	if err = rt.health.record(ctx, &out, err); err != nil {
		return notStored(w, err)
	}
	if out.problem != nil {
		return out.problem
	}
	if rt.provider.acknowledge != nil {
		rt.provider.acknowledge(w)
		return nil
	}
	writeJSON(w, http.StatusOK, "application/json", receipt{ID: out.id, Duplicate: out.counts.Accepted == 0 && out.counts.Duplicate > 0})
	return nil
}

// notStored asks the provider to send a webhook again.
func notStored(w http.ResponseWriter, cause error) *httperror.Problem {
	if errors.Is(cause, source.ErrBudgetSpent) {
		return httperror.New(surehook.Unavailable, "the webhook was refused, and there is no space to keep it; send it again later", nil)
	}
	w.Header().Set("Retry-After", "1")
	return httperror.New(surehook.Unavailable, "the event could not be stored; send it again", nil)
}

// receipt is the body of a 200 response, which providers show in their delivery logs.
type receipt struct {
	ID        string `json:"id,omitempty"` // omitted for several events, and if the transform skips the webhook
	Duplicate bool   `json:"duplicate"`
}

// withoutPackage returns the text of an error from the packages signing and receiver.
func withoutPackage(err error) string {
	return strings.TrimPrefix(strings.TrimPrefix(err.Error(), "signing: "), "receiver: ")
}

func writeJSON(w http.ResponseWriter, status int, mediaType string, v any) {
	w.Header().Set("Content-Type", mediaType)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the sender may have disconnected
}
