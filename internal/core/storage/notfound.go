package storage

import "github.com/surehook/surehook"

// IgnoreNotFound returns nil if a read failed only because its row does not exist, and otherwise err.
func IgnoreNotFound(err error) error {
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil
	}
	return err
}
