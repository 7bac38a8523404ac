package admin

import (
	"context"
	"errors"
	"strconv"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// suspensionStamp names a setting that gets a new value whenever a tenant is suspended or
// reactivated, and with each change of the pause. Nodes read it with each configuration change,
// instead of all of storage.Holds.
const suspensionStamp = "tenant_suspensions"

// stampHolds follows a change of storage.Holds.
func stampHolds(tx Tx) error {
	key, _, err := tx.NewKey()
	if err != nil {
		return err
	}
	return writeSetting(tx, suspensionStamp, strconv.AppendInt(nil, key, 10))
}

// tenantStatus stores Tenant.Suspended. An active tenant is stored as "" and read as nil.
func tenantStatus(t *surehook.Tenant) Encoded {
	const suspended = "suspended"
	return Encoded{
		Encode: func() (string, error) {
			if t.IsSuspended() {
				return suspended, nil
			}
			return "", nil
		},
		Decode: func(text string, _ bool) error {
			t.Suspended = nil
			switch text {
			case "":
			case suspended:
				t.Suspended = new(true)
			default:
				return errors.New("unknown tenant status")
			}
			return nil
		},
	}
}

// recordSuspension follows a change of a locked tenant's status. The caller must then
// raise the configuration version.
func recordSuspension(tx Tx, t *surehook.Tenant) error {
	now, err := tx.Now()
	if err != nil {
		return err
	}
	if !t.IsSuspended() {
		// The tenant could not keep its pull sessions alive, so their idle time starts now.
		_, err = tx.Exec(`UPDATE surehook.pull_sessions SET seen_at = $2 WHERE tenant = $1 AND ended_at = 0 AND seen_at < $2`, t.ID, now)
	}
	if err != nil {
		return err
	}
	return stampHolds(tx)
}

// tenantAccess implements storage.TenantAccess.
type tenantAccess struct{ db DB }

func (x tenantAccess) Holds(ctx context.Context, known storage.Holds) (current storage.Holds, err error) {
	var stamp []byte
	err = x.db.ReadOnce(ctx, func(tx Tx) error {
		return tx.Query(`SELECT value FROM surehook.settings WHERE name = $1`, []any{suspensionStamp}, []any{&stamp}, func() {})
	})
	if err != nil {
		return current, err
	}
	if string(stamp) == known.Stamp {
		return known, nil
	}
	// The holds may be newer than the stamp, which only makes the next call read them again.
	ids := source[string]{from: `tenants`, columns: func(id *string) columns { return columns{{"id", id}} }}
	current.Stamp = string(stamp)
	if current.Pause, err = readValue(ctx, x.db, readPause); err != nil {
		return current, err
	}
	current.Tenants, err = values(ids.list(ctx, x.db, `WHERE status <> ''`)) // see tenantDamaged
	return current, err
}
