package storage

import "errors"

type diskFullError struct{ error }

func (e diskFullError) Unwrap() error { return e.error }

// DiskFull marks a store's error as caused by a lack of disk space. Its text and code stay.
func DiskFull(err error) error { return diskFullError{err} }

// IsDiskFull reports whether DiskFull has marked an error.
func IsDiskFull(err error) bool {
	_, full := errors.AsType[diskFullError](err)
	return full
}
