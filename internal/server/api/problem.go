package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/validation"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service"
)

// Codes that only HTTP has.
const (
	codeMethod      surehook.ErrorCode = "method_not_allowed"
	codeMedia       surehook.ErrorCode = "unsupported_media_type"
	codeTimeout     surehook.ErrorCode = "request_timeout"
	codeRateLimited surehook.ErrorCode = "rate_limited"
)

// retryAfter is what a 503 asks callers to wait, in seconds.
const retryAfter = "1"

// Problem is an error as RFC 9457 has it, with our code and fields.
type Problem struct {
	Type      string                `json:"type" doc:"A link to the explanation of the error code." example:"/docs#invalid_request"`
	Title     string                `json:"title" doc:"The HTTP status text."`
	Status    int                   `json:"status" doc:"The HTTP status."`
	Detail    string                `json:"detail" doc:"A human-readable message. Its wording may change."`
	Code      surehook.ErrorCode    `json:"code" doc:"A stable, machine-readable error code."`
	Errors    []surehook.FieldError `json:"errors,omitempty" doc:"The invalid fields. Their values are never included."`
	Details   *ProblemDetails       `json:"details,omitempty" doc:"Additional information."`
	RequestID string                `json:"request_id,omitempty" doc:"The value of X-Request-Id. Use it to search the server log."`

	retryAfter int // seconds, with rate_limited
}

// ProblemDetails is what some codes add.
type ProblemDetails struct {
	Required string   `json:"required,omitempty" doc:"For permission_denied, the missing permission."`
	Scope    string   `json:"scope,omitempty" doc:"For permission_denied, set to platform if the operation requires a platform key."`
	Limit    string   `json:"limit,omitempty" doc:"For rate_limited, the limit that was reached."`
	Reason   string   `json:"reason,omitempty" doc:"For create_failed, why callback verification failed: challenge_failed, timeout, non_https, ssrf_blocked or non_2xx."`
	IDs      []string `json:"ids,omitempty" doc:"For store_unavailable, the event IDs to use when you retry, to avoid duplicates."`

	NextCursor string `json:"next_cursor,omitempty" doc:"For cursor_expired, the cursor to continue from."`
	Dropped    int64  `json:"dropped,omitempty" doc:"For cursor_expired, the number of events that were dropped unread."`
}

func (p *Problem) Error() string { return p.Detail }

// GetStatus tells huma the status.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType tells huma the media type.
func (p *Problem) ContentType(string) string { return "application/problem+json" }

// GetHeaders tells huma what else the answer carries.
func (p *Problem) GetHeaders() http.Header {
	h := http.Header{}
	switch p.Status {
	case http.StatusServiceUnavailable:
		h.Set("Retry-After", retryAfter)
	case http.StatusTooManyRequests:
		h.Set("Retry-After", strconv.Itoa(p.retryAfter))
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Bearer realm="surehook"`)
	}
	return h
}

func newProblem(code surehook.ErrorCode, detail string, fields []surehook.FieldError) *Problem {
	status := statusOf(code)
	return &Problem{Type: problemType("", code), Title: http.StatusText(status), Status: status, Detail: detail, Code: code, Errors: fields}
}

// problemType links to the explanation of a code, under the public path prefix.
func problemType(prefix string, code surehook.ErrorCode) string {
	return prefix + "/docs#" + string(code)
}

// problem turns any error into what the caller sees. Its cause is logged under
// the request's id and never returned.
func (s *server) problem(requestID string, err error) *Problem {
	p := s.describe(requestID, err)
	if u, ok := errors.AsType[*service.UnknownOutcomeError](err); ok && p.Code == surehook.Unavailable {
		p.Details = &ProblemDetails{IDs: u.IDs}
	}
	if p.Code == codeRateLimited && s.opt.Limits.Refused != nil {
		s.opt.Limits.Refused(p.Details.Limit)
	}
	p.RequestID, p.Type = requestID, problemType(s.opt.Prefix, p.Code)
	return p
}

func (s *server) describe(requestID string, err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if l, ok := errors.AsType[*service.RateLimitError](err); ok {
		p := newProblem(codeRateLimited, l.Error(), nil)
		p.Details, p.retryAfter = &ProblemDetails{Limit: l.Limit}, l.RetryAfter
		return p
	}
	if gap, ok := errors.AsType[*engine.CursorError](err); ok {
		p := newProblem(surehook.CursorExpired, gap.Error(), nil)
		p.Details = &ProblemDetails{NextCursor: gap.Next, Dropped: gap.Dropped}
		return p
	}
	if d, ok := errors.AsType[*service.PermissionError](err); ok {
		p := newProblem(surehook.Forbidden, d.Error(), nil)
		p.Details = &ProblemDetails{Required: d.Required, Scope: d.Scope}
		return p
	}
	if e, ok := errors.AsType[*surehook.Error](err); ok && e.Code != surehook.Internal {
		if e.Cause != nil && challengeReason(err) == "" {
			s.log.Warn("request rejected", "request_id", requestID, "code", e.Code, "error", err)
		}
		p := newProblem(e.Code, e.Message, e.Fields)
		if reason := challengeReason(err); reason != "" {
			p.Details = &ProblemDetails{Reason: reason}
		}
		return p
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return newProblem(surehook.Unavailable, "the request was canceled or timed out; try again", nil)
	}
	s.log.Error("request failed", "request_id", requestID, "error", err)
	return newProblem(surehook.Internal, "internal server error; search the server log for the request ID", nil)
}

// write sends a problem where huma isn't in the way.
func (p *Problem) write(w http.ResponseWriter) {
	h := w.Header()
	maps.Copy(h, p.GetHeaders())
	h.Set("Content-Type", p.ContentType(""))
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the caller may have gone
}

func (s *server) fail(w http.ResponseWriter, requestID string, err error) {
	s.problem(requestID, err).write(w)
}

// humaError stands in for huma's own errors: a request that doesn't fit the
// document. Its details hold the refused values; they stop here.
func humaError(status int, detail string, errs ...error) huma.StatusError {
	switch status {
	case http.StatusUnsupportedMediaType:
		return newProblem(codeMedia, "unsupported content type; send Content-Type: application/json", nil)
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		fields := make([]surehook.FieldError, 0, len(errs))
		for _, e := range errs {
			fields = append(fields, fieldError(e))
		}
		if len(fields) == 0 {
			fields = []surehook.FieldError{{Path: "body", Message: "is required"}}
		}
		slices.SortFunc(fields, func(a, b surehook.FieldError) int { return strings.Compare(a.Path, b.Path) })
		return invalid(fields)
	case 0: // huma asks for the type alone
		return &Problem{}
	}
	slog.Default().Error("unexpected error from the API framework", "status", status, "detail", detail)
	return newProblem(surehook.Internal, "internal server error; see the server log", nil)
}

func invalid(fields []surehook.FieldError) *Problem {
	f := fields[0]
	return newProblem(surehook.InvalidRequest, "the request is invalid: "+f.Path+": "+f.Message, fields)
}

const (
	requiredPrefix = "expected required property "
	requiredSuffix = " to be present"
)

// fieldError turns huma's location into the name that the caller wrote.
func fieldError(err error) surehook.FieldError {
	d, ok := err.(huma.ErrorDetailer)
	if !ok {
		return surehook.FieldError{Path: "body", Message: "is not valid"}
	}
	detail := d.ErrorDetail()
	path, message := detail.Location, detail.Message
	where, name, nested := strings.Cut(path, ".")
	if nested && slices.Contains([]string{"body", "query", "path", "header"}, where) {
		path = name
	}
	if n, found := strings.CutPrefix(message, requiredPrefix); found {
		n = strings.TrimSuffix(n, requiredSuffix)
		if path == "body" {
			path = n
		} else {
			path += "." + n
		}
		message = "is required"
	}
	if p, m, found := strings.Cut(message, pathMark); found {
		path, message = cmp.Or(p, path), m
	}
	switch {
	case message == "unexpected property":
		message = "is not a known field"
	case strings.HasPrefix(message, "required "):
		message = "is required"
	case message == validation.MsgExpectedMatchExactlyOneSchema: // one field alone has several forms
		message = untilForms
	}
	return surehook.FieldError{Path: service.ClipPath(path), Message: message}
}

// challengeReason says why a callback wasn't verified, for programs.
func challengeReason(err error) string {
	if r, ok := errors.AsType[*sentinel.CallbackError](err); ok {
		return r.Reason
	}
	return ""
}

// untilForms says what fits, where neither form does.
const untilForms = "must be subject_terminal, never, or an object whose kind is subject_terminal, at (with an integer ms), count (with an integer n) or never"
