package kit

import (
	"errors"
	"fmt"
)

// The exit codes.
const (
	ExitOK          = 0 // success
	ExitFailed      = 1 // any failure without a code of its own
	ExitUsage       = 2 // a usage error, or a request that the server finds invalid
	ExitNotFound    = 3 // the resource does not exist
	ExitRefused     = 4 // denied by an API key, the SSRF guard or a signature check
	ExitUnavailable = 5 // the server or store cannot be reached
	ExitDrift       = 6 // apply --dry-run found changes
	ExitBreaking    = 7 // a change needs --allow-breaking or --allow-old-secrets
)

// ExitError is an error with an exit code and a hint for the user.
type ExitError struct {
	Code int    // the exit code
	Err  error  // the message, or ErrSilent
	Hint string // printed below the message; may be empty
}

func (e *ExitError) Error() string { return e.Err.Error() }
func (e *ExitError) Unwrap() error { return e.Err }

// Fail returns an ExitError. The hint may be empty.
func Fail(code int, hint, format string, args ...any) error {
	return &ExitError{Code: code, Err: fmt.Errorf(format, args...), Hint: hint}
}

// Usage returns an error with the exit code ExitUsage.
func Usage(format string, args ...any) error { return Fail(ExitUsage, "", format, args...) }

// ErrSilent ends a command that has already reported its failure.
var ErrSilent = errors.New("")

// NothingChanged is the hint for a failure that left the server unchanged.
const NothingChanged = "nothing was changed"
