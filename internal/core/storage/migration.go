package storage

import (
	"context"

	"github.com/surehook/surehook"
)

type noMigrationKey struct{}

// WithoutMigration returns a context in which opening a built-in store fails instead of migrating it.
func WithoutMigration(ctx context.Context) context.Context {
	return context.WithValue(ctx, noMigrationKey{}, true)
}

// CheckMigration fails if a store needs a migration that its context does not allow.
func CheckMigration(ctx context.Context, current, target int64) error {
	if current < target && ctx.Value(noMigrationKey{}) != nil {
		return surehook.Errorf(surehook.Conflict, "the store has schema version %d, but this binary needs %d; upgrade that installation first", current, target)
	}
	return nil
}
