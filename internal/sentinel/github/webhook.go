package github

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"net/http"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/upload"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/receiver"
	"github.com/surehook/surehook/signing"
)

// Options of a Webhook. Publish and Secrets are required.
type Options struct {
	Publish func(context.Context, surehook.Event) (engine.Receipt, error) // engine.Engine has one
	Secrets []string                                                      // of the webhook, the new and the previous one while it is changed
	Tenant  string                                                        // whose events they are; empty: the platform's
	Logger  *slog.Logger

	// Store holds the published events and the head commits of pull requests. Without it,
	// statuses and checks from forks are not matched to their pull request.
	Store storage.Store
	// Repositories follows renames, and finds the watches that ask for further types.
	// It must be for the same tenant, and may be nil.
	Repositories *Repositories
}

// Webhook is the address that GitHub sends to. What is answered with 202 is on
// the disk, or nobody watches such. GitHub doesn't repeat by itself what failed;
// a redelivery that a person asks for has the same id, and is recognised.
type Webhook struct {
	opt    Options
	verify *receiver.Receiver
	bodies upload.Budget
	heads  headIndex
	early  headIndex // the results of commits that had no pull request
}

// New makes one. Secrets are checked here.
func New(opt Options) (*Webhook, error) {
	if opt.Publish == nil {
		return nil, errors.New("github: Options.Publish is required")
	}
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	// Repeats are recognised by the event's id, in the store.
	rc, err := receiver.New(receiver.GitHub(opt.Secrets...), receiver.NoDedupe)
	if err != nil {
		return nil, err
	}
	return &Webhook{
		opt:    opt,
		verify: rc,
		heads:  headIndex{settings: opt.Store, prefix: headsPrefix},
		early:  headIndex{settings: opt.Store, prefix: earlyPrefix},
	}, nil
}

// answer is what GitHub's log of deliveries shows.
type answer struct {
	ID         string `json:"id,omitempty"`
	Duplicate  bool   `json:"duplicate"`
	Deliveries int    `json:"deliveries"`
	Ignored    string `json:"ignored,omitempty"` // why nothing was published
}

// problem is an error as RFC 9457 has it.
type problem struct {
	Title  string             `json:"title"`
	Status int                `json:"status"`
	Detail string             `json:"detail"`
	Code   surehook.ErrorCode `json:"code"`
}

// ServeHTTP takes one webhook. The signature is checked over the raw body, in
// constant time, before anything is read out of it.
func (h *Webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	release := h.bodies.Track(w, r)
	m, err := h.verify.Verify(w, r)
	release()
	if err != nil {
		h.refuse(w, r, err)
		return
	}
	if media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || media != "application/json" {
		h.fail(w, r, http.StatusUnsupportedMediaType, "unsupported_media_type", "set the webhook's content type to application/json")
		return
	}
	kind := r.Header.Get("X-GitHub-Event")
	switch {
	case !deliveryID(m.ID):
		h.fail(w, r, http.StatusBadRequest, surehook.InvalidRequest, receiver.GitHubDelivery+" must have at most 100 letters, digits and hyphens")
		return
	case kind == "":
		h.fail(w, r, http.StatusBadRequest, surehook.InvalidRequest, "X-GitHub-Event is missing")
		return
	}
	id := "gh:" + m.ID
	response, err := h.publish(r.Context(), id, kind, m.Body)
	if err != nil {
		h.publishFailed(w, r, id, err)
		return
	}
	write(w, http.StatusAccepted, "application/json", response)
}

// deliveryID tells what can be an id of GitHub's, which are UUIDs today.
func deliveryID(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && c != '-' {
			return false
		}
	}
	return s != "" && len(s) <= 100
}

func (h *Webhook) publish(ctx context.Context, id, kind string, body []byte) (answer, error) {
	p, err := decode(kind, body)
	if err != nil {
		return answer{}, err
	}
	outdated, err := h.useCurrentName(ctx, p)
	if err != nil {
		return answer{}, err
	}
	if kind == "repository" && (p.Action == "archived" || p.Action == "deleted") {
		return h.publishEnd(ctx, id, p)
	}
	if err := h.heads.remember(ctx, p); err != nil {
		return answer{}, err
	}
	byHead, err := h.heads.owners(ctx, p)
	if err != nil {
		return answer{}, err
	}
	ev, known, err := p.event(kind, byHead)
	if !known {
		return answer{Ignored: "unsupported event or action"}, err
	}
	if sentinel.OnRequest(ev.Type) {
		return h.publishRequested(ctx, id, ev)
	}
	response, err := h.store(ctx, id, ev)
	// These events depend on what other deliveries revealed, so a redelivery can differ from the original.
	derived := outdated || p.check() != nil || p.status != nil
	if derived && surehook.CodeOf(err) == surehook.Conflict {
		response = answer{ID: id, Duplicate: true}
	} else if err != nil {
		return answer{}, err
	}
	if ev.Type == Synchronize {
		return response, h.publishEarly(ctx, p)
	}
	if aboutPull := strings.Contains(ev.Subjects[0], "#"); !aboutPull {
		return response, h.noteEarly(ctx, id, p)
	}
	return response, nil
}

func (h *Webhook) store(ctx context.Context, id string, ev surehook.Event) (answer, error) {
	ev.ID = id
	ev.Tenant = h.opt.Tenant
	rc, err := h.opt.Publish(ctx, ev)
	if surehook.CodeOf(err) == surehook.Conflict && h.storedByOlderVersion(ctx, ev) {
		return answer{ID: id, Duplicate: true}, nil
	}
	return answer{ID: rc.ID, Duplicate: rc.Duplicate, Deliveries: rc.Deliveries}, err
}

// storedByOlderVersion reports whether version 1.1.0 or earlier stored the event. Its data
// had fewer fields then, so a redelivery differs from it.
func (h *Webhook) storedByOlderVersion(ctx context.Context, ev surehook.Event) bool {
	if h.opt.Store == nil {
		return false
	}
	stored, err := h.opt.Store.Event(ctx, &ev.Tenant, ev.ID)
	if err != nil {
		return false
	}
	return stored.Type == ev.Type && !gjson.GetBytes(stored.Content(), "repo").Exists()
}

// useCurrentName follows a rename that the payload reveals. If the payload is instead
// older than a rename, it gets the current name, which the sentinels now have.
func (h *Webhook) useCurrentName(ctx context.Context, p *payload) (outdated bool, err error) {
	if !p.Repository.Valid() {
		return false, nil
	}
	name, err := h.opt.Repositories.Observe(ctx, Observation{Repository: *p.Repository, FormerName: p.move.formerName(p.Repository.FullName)})
	if err != nil {
		return false, err
	}
	outdated = name != p.Repository.FullName
	p.Repository.FullName = name
	return outdated, nil
}

// publishEnd reports the end of a repository to its own sentinels and to those of its pull requests.
func (h *Webhook) publishEnd(ctx context.Context, id string, p *payload) (answer, error) {
	if !p.Repository.Valid() {
		return answer{}, ErrPayload
	}
	numbers, err := h.opt.Repositories.watchedPulls(ctx, *p.Repository)
	if err != nil {
		return answer{}, err
	}
	var response answer
	for _, number := range append(numbers, 0) {
		ev, err := End{Repository: *p.Repository, Deleted: p.Action == "deleted", Number: number, Sender: p.Sender.Login}.Event()
		if err != nil {
			return answer{}, err
		}
		eventID := id
		if number != 0 {
			eventID = fmt.Sprint(id, ":", number)
		}
		response, err = h.store(ctx, eventID, ev)
		if surehook.CodeOf(err) == surehook.Conflict { // a redelivery, after a rename
			response = answer{ID: eventID, Duplicate: true}
		} else if err != nil {
			return answer{}, err
		}
	}
	if p.Action == "deleted" {
		err = h.opt.Repositories.MarkDeleted(ctx, *p.Repository)
	}
	return response, err
}

func (h *Webhook) publishFailed(w http.ResponseWriter, r *http.Request, id string, err error) {
	if errors.Is(err, ErrPayload) {
		h.fail(w, r, http.StatusBadRequest, surehook.InvalidRequest, "body: "+err.Error())
		return
	}
	code, detail := surehook.CodeOf(err), "internal error; redeliver later"
	if e, ok := errors.AsType[*surehook.Error](err); ok && code != surehook.Internal {
		detail = e.Message
	}
	status := http.StatusInternalServerError
	switch code {
	case surehook.InvalidRequest:
		status = http.StatusBadRequest
	case surehook.Conflict:
		status, detail = http.StatusConflict, "another webhook with this "+receiver.GitHubDelivery+" was already accepted"
	case surehook.Unavailable, surehook.Stopping:
		status = http.StatusServiceUnavailable
		w.Header().Set("Retry-After", "1")
	}
	h.opt.Logger.Warn("cannot publish GitHub webhook", "event_id", id, "code", code, "error", err)
	h.fail(w, r, status, code, detail)
}

// refuse answers what isn't GitHub's.
func (h *Webhook) refuse(w http.ResponseWriter, r *http.Request, err error) {
	status, reason := http.StatusBadRequest, err
	if e, ok := errors.AsType[*receiver.Error](err); ok {
		status, reason = e.Status, e.Reason
	}
	code := surehook.InvalidRequest
	switch status {
	case http.StatusUnauthorized:
		code = surehook.Unauthorized
	case http.StatusRequestEntityTooLarge:
		code = surehook.TooLarge
	case http.StatusMethodNotAllowed:
		code = "method_not_allowed"
		w.Header().Set("Allow", http.MethodPost)
	}
	_, detail, _ := strings.Cut(reason.Error(), ": ")
	if errors.Is(err, signing.ErrMissingHeader) {
		detail = signing.GitHubSignature + " or " + receiver.GitHubDelivery + " is missing"
	}
	h.fail(w, r, status, code, detail)
}

func (h *Webhook) fail(w http.ResponseWriter, r *http.Request, status int, code surehook.ErrorCode, detail string) {
	h.opt.Logger.Debug("GitHub webhook rejected", "status", status, "code", code, "detail", detail, "remote", r.RemoteAddr)
	write(w, status, "application/problem+json", problem{Title: http.StatusText(status), Status: status, Detail: detail, Code: code})
}

func write(w http.ResponseWriter, status int, media string, v any) {
	w.Header().Set("Content-Type", media)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the sender may have gone
}
