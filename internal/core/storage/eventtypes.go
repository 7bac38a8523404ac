package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// EventTypeCatalog reads and writes a catalog that can hold many megabytes of schemas.
type EventTypeCatalog interface {
	// EventTypes returns the current event types by name. The caller owns the slice, but the
	// event types are shared and must not be changed.
	EventTypes(ctx context.Context) ([]*surehook.EventType, error)
	// WriteEventTypes makes all changes in one transaction. Deleting a missing type is a NotFound error.
	WriteEventTypes(ctx context.Context, changes []EventTypeWrite) error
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
