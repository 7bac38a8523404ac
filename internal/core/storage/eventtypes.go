package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// EventTypeCatalog reads and writes a catalog that can hold many megabytes of schemas.
type EventTypeCatalog interface {
	// All returns the current event types by name. The caller owns the slice, but the
	// event types are shared and must not be changed.
	All(ctx context.Context) ([]*surehook.EventType, error)
	// Write makes all changes in one transaction. Deleting a missing type is a NotFound error.
	Write(ctx context.Context, changes []EventTypeWrite) error
}

// EventTypeWrite saves or deletes one event type.
type EventTypeWrite struct {
	Type   *surehook.EventType // saving it fills in its times
	Delete bool                // only the type's name is used
	Audit  *surehook.AuditEntry

	NewSchemaRevision bool // see Subscriptions.SchemaRevisions
}

// TypeUse summarizes some events of one type.
type TypeUse struct {
	Events int64
	LastAt time.Time // when the newest was accepted
}

// publicCatalog writes one type at a time, so a failure can leave some changes made.
type publicCatalog struct{ store surehook.Store }

func (p publicCatalog) All(ctx context.Context) ([]*surehook.EventType, error) {
	return p.store.EventTypes(ctx)
}

func (p publicCatalog) Write(ctx context.Context, changes []EventTypeWrite) error {
	for _, change := range changes {
		var err error
		if change.Delete {
			err = p.store.DeleteEventType(ctx, change.Type.Name, change.Audit)
		} else {
			err = p.store.PutEventType(ctx, change.Type, change.Audit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
