package admin

import (
	"context"
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// PauseSetting holds a storage.Pause, and exists only during a pause. It also names the lock of that row.
const PauseSetting = "pause"

// restoreAction is audited when a store is found to be restored.
const restoreAction = "installation.restore"

// readPause returns nil if there is no pause. A damaged setting is a pause without details.
func readPause(tx Tx) (*storage.Pause, error) {
	value, err := ReadSetting(tx, PauseSetting)
	if isNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var pause storage.Pause
	if json.Unmarshal(value, &pause) != nil {
		return &storage.Pause{}, nil //nolint:nilerr // an error would keep the operator from resuming
	}
	return &pause, nil
}

func lockPause(tx Tx) (*storage.Pause, error) {
	if err := tx.Lock(PauseSetting); err != nil {
		return nil, err
	}
	return readPause(tx)
}

func writePause(tx Tx, pause *storage.Pause, a *surehook.AuditEntry) error {
	value, err := json.Marshal(pause)
	if err != nil {
		return err
	}
	if err := writeSetting(tx, PauseSetting, value); err != nil {
		return err
	}
	return announcePause(tx, a)
}

// announcePause audits a change of the pause, and makes every node read it.
func announcePause(tx Tx, a *surehook.AuditEntry) error {
	if err := Audit(tx, a); err != nil {
		return err
	}
	if err := stampHolds(tx); err != nil {
		return err
	}
	return tx.ConfigChanged()
}

// PauseRestored pauses a store that has turned out to be a restored backup. If the backup was
// taken during a pause, that pause keeps its author and its reason.
func PauseRestored(tx Tx) error {
	pause, err := lockPause(tx)
	if err != nil {
		return err
	}
	a := &surehook.AuditEntry{Actor: "system", Action: restoreAction}
	if pause == nil {
		pause = &storage.Pause{By: a.Actor}
	}
	pause.Restored = true
	if pause.Since, err = tx.Now(); err != nil {
		return err
	}
	return writePause(tx, pause, a)
}

// pauser implements storage.Pauser.
type pauser struct{ db DB }

func (p pauser) Pause(ctx context.Context, reason string, a *surehook.AuditEntry) error {
	return p.db.Write(ctx, func(tx Tx) error {
		if current, err := lockPause(tx); err != nil || current != nil {
			return err
		}
		if err := tx.RequireFormat(endpointsettings.FormatOperatorControls, "the installation's pause"); err != nil {
			return err
		}
		now, err := tx.Now()
		if err != nil {
			return err
		}
		pause := &storage.Pause{Since: now, By: a.Actor, Reason: reason}
		if err := tx.Query(`SELECT name FROM surehook.api_keys WHERE id = $1`, []any{a.Actor}, []any{&pause.ByName}, func() {}); err != nil {
			return err
		}
		return writePause(tx, pause, a)
	})
}

func (p pauser) Resume(ctx context.Context, a *surehook.AuditEntry) error {
	return p.db.Write(ctx, func(tx Tx) error {
		if current, err := lockPause(tx); err != nil || current == nil {
			return err
		}
		now, err := tx.Now()
		if err != nil {
			return err
		}
		if _, err := tx.Exec(`UPDATE surehook.pull_sessions SET seen_at = $1 WHERE ended_at = 0 AND seen_at < $1`, now); err != nil {
			return err
		}
		if _, err := tx.Exec(`DELETE FROM surehook.settings WHERE name = $1`, PauseSetting); err != nil {
			return err
		}
		return announcePause(tx, a)
	})
}

func (p pauser) OldestPending(ctx context.Context) ([]storage.OldestPending, error) {
	sql := row.InWindow(`SELECT p.endpoint_key, coalesce(t.events_days, 0), min(e.occurred_at), min(`+row.WindowStart+`)
		FROM surehook.pending p JOIN surehook.events e ON e.key = p.event_key LEFT JOIN surehook.tenants t ON t.id = e.tenant
		GROUP BY 1, 2`, storage.Window{FromAcceptance: true})
	return readValue(ctx, p.db, func(tx Tx) (all []storage.OldestPending, err error) {
		var o storage.OldestPending
		err = tx.Query(sql, nil, []any{&o.Endpoint, &o.EventsDays, &o.OccurredAt, &o.StartedAt}, func() { all = append(all, o) })
		return all, err
	})
}
