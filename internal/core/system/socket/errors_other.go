//go:build !windows

package socket

import "errors"

// Is is errors.Is. On Windows, it also matches a Winsock error with its Unix equivalent.
func Is(err, target error) bool { return errors.Is(err, target) }
