package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

const deletedUIDSetting = storage.DeletedUIDSetting

// rememberUID keeps the ID of an application that is being deleted, because its events remain.
func (s *Service) rememberUID(ctx context.Context, app *surehook.Tenant) error {
	if app.UID == "" || app.UID == app.ID {
		return nil
	}
	_, err := s.store.PutSetting(ctx, deletedUIDSetting+app.UID, []byte(app.ID), true)
	return err
}

// refuseDeletedUID fails if a name was the uid of a deleted application.
func (s *Service) refuseDeletedUID(ctx context.Context, name string) error {
	id, err := s.store.Setting(ctx, deletedUIDSetting+name)
	if err != nil {
		return storage.IgnoreNotFound(err)
	}
	if _, err := s.store.Tenant(ctx, name); surehook.CodeOf(err) != surehook.NotFound {
		return err // nil if the name belongs to a new tenant
	}
	return surehook.Invalid("tenant_id", "was the uid of a deleted application; use its ID, "+string(id))
}
