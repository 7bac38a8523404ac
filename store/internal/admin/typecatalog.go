package admin

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// typeCatalog implements storage.EventTypeCatalog. It keeps the rows that it has read, and
// reads a row again only if its updated_at differs. Every save changes that column.
type typeCatalog struct {
	db    DB
	known atomic.Pointer[typesByName]
}

type typesByName map[string]*surehook.EventType

type typeRevision struct {
	name      string
	updatedAt time.Time
}

var typeRevisions = source[typeRevision]{from: `event_types`, columns: func(r *typeRevision) columns {
	return columns{{"name", &r.name}, {"updated_at", &r.updatedAt}}
}}

func (c *typeCatalog) EventTypes(ctx context.Context) ([]*surehook.EventType, error) {
	var known typesByName
	before := c.known.Load()
	if before != nil {
		known = *before
	}
	all, err := readValue(ctx, c.db, func(tx Tx) ([]*surehook.EventType, error) { return readChangedTypes(tx, known) })
	if err != nil {
		return nil, err
	}
	current := make(typesByName, len(all))
	for _, t := range all {
		current[t.Name] = t
	}
	c.known.CompareAndSwap(before, &current)
	return all, nil
}

// readChangedTypes returns all event types, and takes the unchanged ones from known.
func readChangedTypes(tx Tx, known typesByName) ([]*surehook.EventType, error) {
	revisions, err := typeRevisions.all(tx, `ORDER BY name`)
	if err != nil {
		return nil, err
	}
	all := make([]*surehook.EventType, len(revisions))
	var stale TextArray
	for i, r := range revisions {
		if t := known[r.name]; t != nil && t.UpdatedAt.Equal(r.updatedAt) {
			all[i] = t
		} else {
			stale = append(stale, r.name)
		}
	}
	if len(stale) == 0 {
		return all, nil
	}
	changed, err := eventTypes.all(tx, `WHERE name = ANY($1::text[]) ORDER BY name`, stale)
	if err != nil {
		return nil, err
	}
	for _, t := range changed { // both queries read one snapshot, in one order
		all[slices.Index(all, nil)] = t
	}
	return all, nil
}

func (c *typeCatalog) WriteEventTypes(ctx context.Context, changes []storage.EventTypeWrite) error {
	saved := make([]surehook.EventType, len(changes))
	err := c.db.Write(ctx, func(tx Tx) error {
		// Two imports could otherwise lock the same rows in different orders.
		if err := tx.Lock("event types"); err != nil {
			return err
		}
		for i, change := range changes {
			saved[i] = *change.Type
			write := putEventType
			if change.Delete {
				write = deleteEventType
			}
			if err := write(tx, &saved[i], change.Audit); err != nil {
				return err
			}
			if err := writeSchemaRevision(tx, change); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, change := range changes {
		*change.Type = saved[i]
	}
	c.forget(saved)
	return nil
}

// forget covers a type that is deleted and created again within one millisecond.
func (c *typeCatalog) forget(written []surehook.EventType) {
	kept := typesByName{}
	if known := c.known.Load(); known != nil {
		kept = maps.Clone(*known)
	}
	for _, t := range written {
		delete(kept, t.Name)
	}
	c.known.Store(&kept)
}
