package sources

import (
	"context"

	"github.com/surehook/surehook/internal/core/storage"
)

// bookmarkPrefix separates the bookmarks from the store's other settings. It must never change.
const bookmarkPrefix = "source_bookmark_"

// SourceBookmark returns the position that a broker source has saved under a name, or nil if there is none.
func (s *Intake) SourceBookmark(ctx context.Context, name string) ([]byte, error) {
	value, err := s.store.Setting(ctx, bookmarkPrefix+name)
	if err != nil {
		return nil, storage.IgnoreNotFound(err)
	}
	return value, nil
}

// StoreIncarnation returns a number that changes when a shared store is copied or its server restarts.
func (s *Intake) StoreIncarnation() (incarnation int64, shared bool) {
	if s.store.Cluster() == nil {
		return 0, false
	}
	return s.store.Cluster().Incarnation(), true
}

// OutboxRole returns this store's role at an outbox table.
func (s *Intake) OutboxRole(ctx context.Context, table storage.OutboxRef) (storage.OutboxRole, error) {
	return s.store.OutboxRole(ctx, table)
}

// ChangeOutboxRole changes that role if it is still from, and returns the result.
func (s *Intake) ChangeOutboxRole(ctx context.Context, table storage.OutboxRef, from, to storage.OutboxRole) (storage.OutboxRole, error) {
	return s.store.ChangeOutboxRole(ctx, table, from, to)
}

// HasEndpoint reports whether the store has any endpoint.
func (s *Intake) HasEndpoint(ctx context.Context) (bool, error) {
	return s.store.HasEndpoint(ctx)
}

// SaveSourceBookmark saves a broker source's position. An existing one remains unless overwrite is set.
func (s *Intake) SaveSourceBookmark(ctx context.Context, name string, value []byte, overwrite bool) error {
	_, err := s.store.PutSetting(ctx, bookmarkPrefix+name, value, overwrite)
	return err
}
