package cli

import (
	"errors"
	"fmt"
)

// The exit codes.
const (
	exitOK          = 0 // success
	exitFailed      = 1 // any failure without a code of its own
	exitUsage       = 2 // a usage error, or a request that the server finds invalid
	exitNotFound    = 3 // the resource does not exist
	exitRefused     = 4 // denied by an API key, the SSRF guard or a signature check
	exitUnavailable = 5 // the server or store cannot be reached
	exitDrift       = 6 // apply --dry-run found changes
	exitBreaking    = 7 // a change needs --allow-breaking or --allow-old-secrets
)

// exitError is an error with its exit code, and what to do about it.
type exitError struct {
	code int    // the exit code
	err  error  // the message, or errSilent
	hint string // printed below the message; may be empty
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

func fail(code int, hint, format string, args ...any) error {
	return &exitError{code: code, err: fmt.Errorf(format, args...), hint: hint}
}

func usage(format string, args ...any) error { return fail(exitUsage, "", format, args...) }

// errSilent ends a command whose output has said everything.
var errSilent = errors.New("")

const nothingChanged = "nothing was changed"
