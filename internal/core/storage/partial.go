package storage

import "errors"

// partialError marks the error that it wraps.
type partialError struct{ error }

func (e partialError) Unwrap() error { return e.error }

// Partial marks a store's failure as that of single tenants or endpoints, whose writes fail while
// those of the others can succeed. The error's text and code stay.
func Partial(err error) error { return partialError{err} }

// IsPartial reports whether Partial has marked an error.
func IsPartial(err error) bool {
	_, partial := errors.AsType[partialError](err)
	return partial
}
