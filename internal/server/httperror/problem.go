// Package httperror maps the service's errors to HTTP statuses and to messages that are
// safe to show, for the REST API and the console.
package httperror

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/sentinel"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/publish"
)

// Error codes that only the HTTP API uses.
const (
	CodeMethod      surehook.ErrorCode = "method_not_allowed"
	CodeMedia       surehook.ErrorCode = "unsupported_media_type"
	CodeTimeout     surehook.ErrorCode = "request_timeout"
	CodeRateLimited surehook.ErrorCode = "rate_limited"
)

// retryAfter is the Retry-After header of a 503 response, in seconds.
const retryAfter = "1"

// Problem is an RFC 9457 problem, extended with Surehook's error code and fields.
type Problem struct {
	Type      string                `json:"type" doc:"A link to the explanation of the error code." example:"/docs#invalid_request"`
	Title     string                `json:"title" doc:"The HTTP status text."`
	Status    int                   `json:"status" doc:"The HTTP status."`
	Detail    string                `json:"detail" doc:"A human-readable message. Its wording may change."`
	Code      surehook.ErrorCode    `json:"code" doc:"A stable, machine-readable error code."`
	Errors    []surehook.FieldError `json:"errors,omitempty" doc:"The invalid fields. Their values are never included."`
	Details   *ProblemDetails       `json:"details,omitempty" doc:"Additional information."`
	RequestID string                `json:"request_id,omitempty" doc:"The value of X-Request-Id. Use it to search the server log."`

	retryAfter int // seconds, with status 429
}

// ProblemDetails has the additional fields of some error codes.
type ProblemDetails struct {
	Required string   `json:"required,omitempty" doc:"For permission_denied, the missing permission."`
	Scope    string   `json:"scope,omitempty" doc:"For permission_denied, set to platform if the operation requires a platform key."`
	Limit    string   `json:"limit,omitempty" doc:"For rate_limited and tenant_quota, the limit that was reached."`
	ResetsAt string   `json:"resets_at,omitempty" format:"date-time" doc:"For tenant_quota, when the next day's quota starts."`
	Reason   string   `json:"reason,omitempty" doc:"For create_failed, why callback verification failed: challenge_failed, timeout, non_https, ssrf_blocked or non_2xx."`
	IDs      []string `json:"ids,omitempty" doc:"For store_unavailable, the event IDs to use when you retry, to avoid duplicates."`

	NextCursor string `json:"next_cursor,omitempty" doc:"For cursor_expired, the cursor to continue from."`
	Dropped    int64  `json:"dropped,omitempty" doc:"For cursor_expired, the number of events that were dropped unread."`
}

func (p *Problem) Error() string { return p.Detail }

// GetStatus returns the response's status to huma.
func (p *Problem) GetStatus() int { return p.Status }

// ContentType returns the response's media type to huma.
func (p *Problem) ContentType(string) string { return "application/problem+json" }

// GetHeaders returns the response's other headers to huma.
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

// New returns a problem with the status of its code. It lists at most accept.MaxFieldErrors fields.
func New(code surehook.ErrorCode, detail string, fields []surehook.FieldError) *Problem {
	status := StatusOf(code)
	fields = fields[:min(len(fields), accept.MaxFieldErrors)]
	return &Problem{Type: TypeLink("", code), Title: http.StatusText(status), Status: status, Detail: detail, Code: code, Errors: fields}
}

// TypeLink links to the explanation of a code, under the public path prefix.
func TypeLink(prefix string, code surehook.ErrorCode) string {
	return prefix + "/docs#" + string(code)
}

// Reporter turns errors into problems.
type Reporter struct {
	Log     *slog.Logger
	Prefix  string             // the path under which a proxy serves the API
	Refused func(limit string) // called for each refusal by a rate limit; may be nil
}

// Report converts any error to the problem that the caller sees. It logs the cause with the request's
// ID, and never returns the cause.
func (r Reporter) Report(requestID string, err error) *Problem {
	p := r.describe(requestID, err)
	if u, ok := errors.AsType[*publish.UnknownOutcomeError](err); ok && p.Code == surehook.Unavailable {
		p.Details = &ProblemDetails{IDs: u.IDs}
	}
	if p.Code == CodeRateLimited && r.Refused != nil {
		r.Refused(p.Details.Limit)
	}
	if p.Code == surehook.TenantQuota && r.Refused != nil {
		r.Refused(access.LimitTenantQuota)
	}
	p.RequestID, p.Type = requestID, TypeLink(r.Prefix, p.Code)
	return p
}

func (r Reporter) describe(requestID string, err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if l, ok := errors.AsType[*access.RateLimitError](err); ok {
		p := New(CodeRateLimited, l.Error(), nil)
		p.Details, p.retryAfter = &ProblemDetails{Limit: l.Limit}, l.RetryAfter
		return p
	}
	if q, ok := errors.AsType[*surehook.QuotaError](err); ok {
		p := New(surehook.TenantQuota, q.Error(), nil)
		p.Details = &ProblemDetails{Limit: q.Quota, ResetsAt: q.ResetsAt.Format(time.RFC3339)}
		p.retryAfter = q.RetryAfter
		return p
	}
	if gap, ok := errors.AsType[*engine.CursorError](err); ok {
		p := New(surehook.CursorExpired, gap.Error(), nil)
		p.Details = &ProblemDetails{NextCursor: gap.Next, Dropped: gap.Dropped}
		return p
	}
	if d, ok := errors.AsType[*access.PermissionError](err); ok {
		p := New(surehook.Forbidden, d.Error(), nil)
		p.Details = &ProblemDetails{Required: d.Required, Scope: d.Scope}
		return p
	}
	if e, ok := errors.AsType[*surehook.Error](err); ok && e.Code != surehook.Internal {
		if e.Cause != nil && challengeReason(err) == "" {
			r.Log.Log(context.Background(), RejectionLevel(err), "request rejected", "request_id", requestID, "code", e.Code, "error", err)
		}
		p := New(e.Code, e.Message, e.Fields)
		if reason := challengeReason(err); reason != "" {
			p.Details = &ProblemDetails{Reason: reason}
		}
		return p
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return New(surehook.Unavailable, "the request was canceled or timed out; try again", nil)
	}
	r.Log.Error("request failed", "request_id", requestID, "error", err)
	return New(surehook.Internal, "internal server error; search the server log for the request ID", nil)
}

// RejectionLevel is the log level of a request that failed with a cause. A browser cancels its
// requests whenever the user moves on, and the store then reports the database as unavailable.
func RejectionLevel(err error) slog.Level {
	if errors.Is(err, context.Canceled) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// Invalid reports invalid fields. There must be at least one.
func Invalid(fields []surehook.FieldError) *Problem {
	f := fields[0]
	return New(surehook.InvalidRequest, "the request is invalid: "+f.Path+": "+f.Message, fields)
}

// challengeReason returns the machine-readable reason why a callback failed verification.
func challengeReason(err error) string {
	if r, ok := errors.AsType[*sentinel.CallbackError](err); ok {
		return r.Reason
	}
	return ""
}
