package svix

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/access"
)

// apiError is an error in Svix's format.
type apiError struct {
	status int
	Code   string `json:"code,omitempty"`
	Detail any    `json:"detail"` // a string, or []violation with status 422
}

func (e *apiError) Error() string { return e.Code }

type violation struct {
	Loc  []string `json:"loc"`
	Msg  string   `json:"msg"`
	Type string   `json:"type"`
}

var errorCodes = map[surehook.ErrorCode]apiError{
	surehook.Unauthorized: {status: http.StatusUnauthorized, Code: "authentication_failed"},
	surehook.Forbidden:    {status: http.StatusForbidden, Code: "insufficient access"},
	surehook.NotFound:     {status: http.StatusNotFound, Code: "not_found"},
	surehook.Conflict:     {status: http.StatusConflict, Code: "conflict"},
	surehook.LimitReached: {status: http.StatusBadRequest, Code: "limit_reached"},
	surehook.TooLarge:     {status: http.StatusRequestEntityTooLarge, Code: "payload_too_large"},
	surehook.Unavailable:  {status: http.StatusServiceUnavailable, Code: "unavailable"},
	surehook.Stopping:     {status: http.StatusServiceUnavailable, Code: "unavailable"},
	"request_timeout":     {status: http.StatusRequestTimeout, Code: "request_timeout"},
}

// fieldNames translates the first segment of the use cases' field paths.
var fieldNames = map[string]string{
	"type": "eventType", "data": "payload", "subjects": "channels", "event_types": "filterTypes",
	"limits": "throttleRate", "overlap_hours": "gracePeriodSeconds", "Idempotency-Key": "header.idempotency-key",
}

func (s *server) fail(w http.ResponseWriter, err error) {
	e := describe(err)
	if limited, ok := errors.AsType[*access.RateLimitError](err); ok {
		s.opt.Refused(limited.Limit)
		w.Header().Set("Retry-After", strconv.Itoa(limited.RetryAfter))
		e = &apiError{http.StatusTooManyRequests, "rate_limited", limited.Error()}
	}
	if quota, ok := errors.AsType[*surehook.QuotaError](err); ok {
		s.opt.Refused(access.LimitTenantQuota)
		w.Header().Set("Retry-After", strconv.Itoa(quota.RetryAfter))
		e = &apiError{http.StatusTooManyRequests, string(surehook.TenantQuota), quota.Error()}
	}
	switch e.status {
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
		s.opt.Logger.Log(context.Background(), httperror.RejectionLevel(err), "request rejected", "request_id", requestID(w), "error", err)
	case http.StatusInternalServerError:
		s.opt.Logger.Error("request failed", "request_id", requestID(w), "error", err)
	}
	body, _ := json.Marshal(e) // it holds only strings
	(&response{e.status, body}).write(w)
}

func describe(err error) *apiError {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e
	}
	if denied, ok := errors.AsType[*access.PermissionError](err); ok {
		err = surehook.Errorf(surehook.Forbidden, "%s", denied.Error())
	} else if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = surehook.Errorf(surehook.Unavailable, "the request was canceled or timed out; try again")
	}
	if e, ok := errors.AsType[*surehook.Error](err); ok {
		if e.Code == surehook.InvalidRequest {
			return &apiError{status: http.StatusUnprocessableEntity, Detail: violations(e)}
		}
		if known, ok := errorCodes[e.Code]; ok {
			return &apiError{known.status, known.Code, e.Message}
		}
	}
	return &apiError{http.StatusInternalServerError, "server_error", "internal server error; search the server log for the X-Request-Id"}
}

// violations locates fields in the body, unless their path starts with query, path or header.
func violations(e *surehook.Error) []violation {
	fields := e.Fields
	if len(fields) == 0 {
		fields = []surehook.FieldError{{Message: e.Message}}
	}
	all := make([]violation, len(fields))
	for i, f := range fields {
		loc := strings.Split(strings.NewReplacer("[", ".", "]", "").Replace(cmp.Or(f.Path, "body")), ".")
		loc = append(strings.Split(cmp.Or(fieldNames[loc[0]], loc[0]), "."), loc[1:]...)
		if !slices.Contains([]string{"body", "query", "path", "header"}, loc[0]) {
			loc = append([]string{"body"}, loc...)
		}
		all[i] = violation{loc, f.Message, "value_error"}
	}
	return all
}
