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
	if s.caps.Cluster == nil {
		return 0, false
	}
	return s.caps.Cluster.Incarnation(), true
}

// OutboxRoles returns what says whether this store reads an outbox table.
func (s *Intake) OutboxRoles() storage.OutboxRoles { return s.caps.Sources }

// SaveSourceBookmark saves a broker source's position. An existing one remains unless overwrite is set.
func (s *Intake) SaveSourceBookmark(ctx context.Context, name string, value []byte, overwrite bool) error {
	_, err := s.store.PutSetting(ctx, bookmarkPrefix+name, value, overwrite)
	return err
}
