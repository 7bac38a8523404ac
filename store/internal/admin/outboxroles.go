package admin

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

// rolesSetting starts the name of the setting with a source's roles, as a JSON object by address.
// A listed outbox source lacks it only if a release up to 1.3 listed that source.
const rolesSetting = "outbox_roles:"

const listedOutbox = `SELECT 1 FROM surehook.source_totals WHERE name = $1 AND type = 'outbox'`

// noteNewOutbox must precede the listing of an outbox source, in the same transaction.
func noteNewOutbox(tx Tx, name string) error {
	_, err := tx.Exec(`INSERT INTO surehook.settings (name, value) SELECT $2, $3 WHERE NOT EXISTS (`+listedOutbox+`)
		ON CONFLICT (name) DO NOTHING`, name, rolesSetting+name, []byte("{}"))
	return err
}

// readRoles uses one statement, so that it sees both or neither of what noteNewOutbox's transaction writes.
func readRoles(tx Tx, table storage.OutboxRef) (map[string]storage.OutboxRole, error) {
	var listed bool
	var value []byte
	err := tx.Query(`SELECT EXISTS (`+listedOutbox+`), (SELECT value FROM surehook.settings WHERE name = $2)`,
		[]any{table.Source, rolesSetting + table.Source}, []any{&listed, &value}, func() {})
	if err != nil {
		return nil, err
	}
	roles := map[string]storage.OutboxRole{}
	if len(value) == 0 {
		if listed {
			roles[table.Address] = storage.RoleReader
		}
		return roles, nil
	}
	if err := json.Unmarshal(value, &roles); err != nil {
		return nil, fmt.Errorf("decoding the setting %s: %w", rolesSetting+table.Source, err)
	}
	return roles, nil
}

// changeRole stores and returns the role that next returns for the current one.
func changeRole(tx Tx, table storage.OutboxRef, next func(storage.OutboxRole) storage.OutboxRole) (storage.OutboxRole, error) {
	if err := tx.Lock(rolesSetting + table.Source); err != nil {
		return "", err
	}
	roles, err := readRoles(tx, table)
	if err != nil {
		return "", err
	}
	roles[table.Address] = next(roles[table.Address])
	value, err := json.Marshal(roles)
	if err != nil {
		return "", err
	}
	return roles[table.Address], writeSetting(tx, rolesSetting+table.Source, value)
}

func (s eventSources) OutboxRole(ctx context.Context, table storage.OutboxRef) (storage.OutboxRole, error) {
	return readValue(ctx, s.db, func(tx Tx) (storage.OutboxRole, error) {
		roles, err := readRoles(tx, table)
		return roles[table.Address], err
	})
}

func (s eventSources) ChangeOutboxRole(ctx context.Context, table storage.OutboxRef, from, to storage.OutboxRole) (role storage.OutboxRole, err error) {
	err = s.db.Write(ctx, func(tx Tx) error {
		role, err = changeRole(tx, table, func(current storage.OutboxRole) storage.OutboxRole {
			if current == from {
				return to
			}
			return current
		})
		return err
	})
	return role, err
}

func (s eventSources) TakeOverOutbox(ctx context.Context, table storage.OutboxRef, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		if err := tx.RequireFormat(endpointsettings.FormatOperatorControls, "the takeover of an outbox table"); err != nil {
			return err
		}
		_, err := changeRole(tx, table, func(current storage.OutboxRole) storage.OutboxRole {
			if current == storage.RoleReader { // an appointment that is never used would let a later copy read
				return current
			}
			return storage.RoleAppointed
		})
		if err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

func (s eventSources) HasEndpoint(ctx context.Context) (bool, error) {
	return readValue(ctx, s.db, func(tx Tx) (found bool, err error) {
		err = tx.Query(`SELECT EXISTS (SELECT 1 FROM surehook.endpoints WHERE deleted = false)`, nil, []any{&found}, func() {})
		return found, err
	})
}
