package service

import (
	"context"
)

// bookmarkPrefix separates the bookmarks from the store's other settings. It must never change.
const bookmarkPrefix = "source_bookmark_"

// SourceBookmark returns the position that a broker source has saved under a name, or nil if there is none.
func (s *Service) SourceBookmark(ctx context.Context, name string) ([]byte, error) {
	value, err := s.store.Setting(ctx, bookmarkPrefix+name)
	if err != nil {
		return nil, ignoreNotFound(err)
	}
	return value, nil
}

// SaveSourceBookmark saves a broker source's position. An existing one remains unless overwrite is set.
func (s *Service) SaveSourceBookmark(ctx context.Context, name string, value []byte, overwrite bool) error {
	_, err := s.store.PutSetting(ctx, bookmarkPrefix+name, value, overwrite)
	return err
}
