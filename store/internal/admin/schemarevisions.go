package admin

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/surehook/surehook/internal/core/storage"
)

// schemaRevisionPrefix and a type's name form the name of the setting that holds the type's
// schema revision. A node of an earlier release leaves it alone when it saves the type.
const schemaRevisionPrefix = "schema_revision:"

func writeSchemaRevision(tx Tx, change storage.EventTypeWrite) (err error) {
	name := schemaRevisionPrefix + change.Type.Name
	switch {
	case change.Delete:
		_, err = tx.Exec(`DELETE FROM surehook.settings WHERE name = $1`, name)
	case change.NewSchemaRevision:
		err = writeSetting(tx, name, []byte(rand.Text()))
	}
	return err
}

func (s subscriptions) SchemaRevisions(ctx context.Context, types []string) (map[string]string, error) {
	names := make([]string, len(types))
	for i, name := range types {
		names[i] = schemaRevisionPrefix + name
	}
	return readValue(ctx, s.db, func(tx Tx) (map[string]string, error) {
		revisions := map[string]string{}
		var name string
		var value []byte
		return revisions, tx.Query(`SELECT name, value FROM surehook.settings WHERE name = ANY($1::text[])`, []any{TextArray(names)}, []any{&name, &value},
			func() { revisions[strings.TrimPrefix(name, schemaRevisionPrefix)] = string(value) })
	})
}
