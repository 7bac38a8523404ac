package admin

import (
	"cmp"

	"github.com/surehook/surehook"
)

var eventTypes = source[surehook.EventType]{from: `event_types`, damaged: eventTypeDamaged, columns: func(t *surehook.EventType) columns {
	return columns{
		{"name", &t.Name}, {"description", &t.Description}, {"example", &t.Example}, {"schema", &t.Schema},
		{"validate", &t.Validate}, {"requires", &t.Requires}, {"created_at", &t.CreatedAt}, {"updated_at", &t.UpdatedAt},
		{"attributes", asJSON(&t.Attributes)},
	}
}, checks: map[string]check{"example": isJSON, "schema": isJSON}}

// eventTypeDamaged archives the type, because its lost feature flags may have hidden it
// from tenants, and its lost schema the write-only fields of its examples.
func eventTypeDamaged(t *surehook.EventType, column string) string {
	switch column {
	case "example":
		t.Example = nil
	case "schema":
		t.Schema = nil
		t.Validate = false
	}
	if t.Attributes == nil {
		t.Attributes = &surehook.EventTypeAttributes{}
	}
	t.Attributes.Archived = true
	return t.Name
}

// putEventType always advances updated_at, which typeCatalog relies on.
func putEventType(tx Tx, t *surehook.EventType, a *surehook.AuditEntry) (err error) {
	if t.UpdatedAt, err = tx.Now(); err != nil {
		return err
	}
	if t.CreatedAt.IsZero() {
		t.CreatedAt = t.UpdatedAt
	}
	attributes, err := asJSON(&t.Attributes).Encode()
	if err != nil {
		return err
	}
	err = tx.Query(`INSERT INTO surehook.event_types
		(name, description, example, schema, validate, requires, created_at, updated_at, attributes) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
		ON CONFLICT (name) DO UPDATE SET description = $2, example = $3, schema = $4, validate = $5, requires = $6,
			updated_at = CASE WHEN event_types.updated_at < $8 THEN $8 ELSE event_types.updated_at + 1 END,
			attributes = coalesce(nullif($9, ''), event_types.attributes)
		RETURNING created_at, updated_at`,
		[]any{t.Name, t.Description, t.Example, t.Schema, t.Validate, t.Requires, t.CreatedAt, t.UpdatedAt, attributes},
		[]any{&t.CreatedAt, &t.UpdatedAt}, func() {})
	if err != nil {
		return err
	}
	return Audit(tx, a)
}

func deleteEventType(tx Tx, t *surehook.EventType, a *surehook.AuditEntry) error {
	n, err := tx.Exec(`DELETE FROM surehook.event_types WHERE name = $1`, t.Name)
	if err != nil || n == 0 {
		return cmp.Or(err, notFound("event type"))
	}
	return Audit(tx, a)
}
