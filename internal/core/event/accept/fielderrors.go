package accept

import (
	"errors"
	"strings"

	"github.com/surehook/surehook"
)

// FieldErrors collects the invalid fields of one input.
type FieldErrors struct {
	Prefix string // of every path, such as "events[3]."
	errs   []surehook.FieldError
}

// MaxFieldErrors is the most invalid fields that an error lists.
const MaxFieldErrors = 20

const maxPath = 200

// Refuse records an invalid field. Only the first 20 are kept.
func (e *FieldErrors) Refuse(path, message string) {
	if len(e.errs) < MaxFieldErrors {
		e.errs = append(e.errs, surehook.FieldError{Path: e.Prefix + ClipPath(path), Message: message})
	}
}

// Collect records the invalid fields of err below path, and returns any other error.
func (e *FieldErrors) Collect(path string, err error) error {
	refused, ok := errors.AsType[*surehook.Error](err)
	if !ok {
		return err
	}
	if refused.Code == surehook.Internal || refused.Code == surehook.Unavailable {
		return err
	}
	if len(refused.Fields) == 0 {
		e.Refuse(path, refused.Message)
	}
	for _, field := range refused.Fields {
		e.Refuse(JoinPath(path, field.Path), field.Message)
	}
	return nil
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
