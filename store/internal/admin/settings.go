package admin

import (
	"context"
)

// ReadSetting returns a setting's value.
func ReadSetting(tx Tx, name string) ([]byte, error) {
	value, err := scalar[[]byte](tx, "setting", `SELECT value FROM surehook.settings WHERE name = $1`, name)
	if err != nil {
		return nil, err
	}
	return orEmpty(value), nil
}

// Setting is ReadSetting in a snapshot of its own.
func (s Store) Setting(ctx context.Context, name string) (value []byte, err error) {
	return readValue(ctx, s.db, func(tx Tx) ([]byte, error) { return ReadSetting(tx, name) })
}

// writeSetting stores a setting in place of any earlier value.
func writeSetting(tx Tx, name string, value []byte) error {
	_, err := tx.Exec(`INSERT INTO surehook.settings (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2`, name, value)
	return err
}

// PutSetting stores a setting if it is new or overwrite is set, and returns the stored value.
func (s Store) PutSetting(ctx context.Context, name string, value []byte, overwrite bool) (stored []byte, err error) {
	action := `DO NOTHING`
	if overwrite {
		action = `DO UPDATE SET value = $2`
	}
	err = s.db.Write(ctx, func(tx Tx) error {
		_, err := tx.Exec(`INSERT INTO surehook.settings (name, value) VALUES ($1, $2) ON CONFLICT (name) `+action, name, orEmpty(value))
		if err == nil {
			stored, err = ReadSetting(tx, name)
		}
		return err
	})
	return stored, err
}
