package storage

import (
	"context"
	"errors"
)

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

type urgentKey struct{}

// Urgent returns a context whose reads do not wait for the store's other work, which a lock may
// have blocked. It is for the rare request that tells the operator about such a lock.
func Urgent(ctx context.Context) context.Context {
	return context.WithValue(ctx, urgentKey{}, true)
}

// IsUrgent reports whether ctx comes from Urgent.
func IsUrgent(ctx context.Context) bool { return ctx.Value(urgentKey{}) != nil }
