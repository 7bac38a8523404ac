package storage

import "github.com/surehook/surehook"

// NeedsMigration is the error of a store that was opened with NoMigration, and has an older schema.
func NeedsMigration(current, target int64) error {
	return surehook.Errorf(surehook.Conflict, "the store has schema version %d, but this binary needs %d; upgrade that installation first", current, target)
}
