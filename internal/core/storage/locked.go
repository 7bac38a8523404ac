package storage

import "errors"

// lockedError marks the error that it wraps.
type lockedError struct{ error }

func (e lockedError) Unwrap() error { return e.error }

// Locked marks a store's error as caused by another session's lock. Nothing was written,
// and a write of other rows may succeed. The error's text and code stay.
//
// A request with NoWait fails in this way after a short wait, instead of a long one.
// It is for the workers that all tenants share.
func Locked(err error) error { return lockedError{err} }

// IsLocked reports whether Locked has marked an error.
func IsLocked(err error) bool {
	_, locked := errors.AsType[lockedError](err)
	return locked
}
