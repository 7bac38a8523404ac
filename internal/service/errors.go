package service

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/surehook/surehook"
)

// PermissionError reports a missing permission, or a key whose scope is too narrow.
type PermissionError struct {
	Required, Scope string
	Types           []string // for a caller without an API key, the restricted event types

	alternative string // a narrow permission that would also do
	hasCustom   bool   // the key has a custom permission of that name
}

const maxNamedTypes = 10

func (e *PermissionError) Error() string {
	if e.Scope != "" {
		return "this operation requires a platform API key, not a tenant or partner key"
	}
	if len(e.Types) > 0 {
		names := strings.Join(e.Types[:min(len(e.Types), maxNamedTypes)], ", ")
		if len(e.Types) > maxNamedTypes {
			names += fmt.Sprintf(" and %d more", len(e.Types)-maxNamedTypes)
		}
		return "you do not have access to these event types: " + names + "; select other types by name instead of all events or a prefix"
	}
	message := "the API key is missing the required permission " + e.Required
	if e.hasCustom {
		return message + "; its " + e.alternative + " is a custom permission, so create a new key to get the built-in one"
	}
	if e.alternative != "" {
		return message + " or " + e.alternative
	}
	return message
}

// UnknownOutcomeError means that events may have been stored. Publishing them again
// with the same IDs is safe.
type UnknownOutcomeError struct {
	error
	IDs []string
}

func (e *UnknownOutcomeError) Unwrap() error { return e.error }

// RateLimitError refuses a request that has had no effect and can be sent again.
type RateLimitError struct {
	error
	Limit      string // one of LimitNames
	RetryAfter int    // seconds
}

// NewRateLimitError reports that a limit was reached, and how long to wait.
func NewRateLimitError(limit string, wait time.Duration, format string, args ...any) error {
	seconds := max(int(math.Ceil(wait.Seconds())), 1)
	return &RateLimitError{fmt.Errorf("%s; try again in %d s", fmt.Sprintf(format, args...), seconds), limit, seconds}
}

// FieldErrors collects the invalid fields of one input.
type FieldErrors struct {
	Prefix string // of every path, such as "events[3]."
	errs   []surehook.FieldError
}

const (
	maxFieldErrors = 20
	maxPath        = 200
)

// Refuse records an invalid field.
func (e *FieldErrors) Refuse(path, message string) {
	if len(e.errs) < maxFieldErrors {
		e.errs = append(e.errs, surehook.FieldError{Path: e.Prefix + ClipPath(path), Message: message})
	}
}

// Err returns an InvalidRequest error with the recorded fields, or nil.
func (e *FieldErrors) Err() error {
	if len(e.errs) == 0 {
		return nil
	}
	f := e.errs[0]
	return &surehook.Error{Code: surehook.InvalidRequest, Message: "the request is invalid: " + f.Path + ": " + f.Message, Fields: e.errs}
}

// ClipPath bounds a name that came from the caller, and keeps it printable.
func ClipPath(path string) string {
	if len(path) > maxPath {
		path = path[:maxPath] + "…"
	}
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r == 0x7f || r == 0xfffd {
			return '?'
		}
		return r
	}, path)
}

// JoinPath appends a field name or an index to a path such as a.b[0].
func JoinPath(name, at string) string {
	if name == "" || at == "" || at[0] == '[' {
		return name + at
	}
	return name + "." + at
}
