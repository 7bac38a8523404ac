package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// watchedSetting starts the name of the empty setting that marks a source as watched.
// Releases up to 1.2.0 neither write nor read it.
const watchedSetting = "watched_source:"

// isWatched is a condition on a row of source_totals.
const isWatched = `EXISTS (SELECT 1 FROM surehook.settings s WHERE s.name = '` + watchedSetting + `' || source_totals.name)`

func setWatched(tx Tx, name string, watched bool) error {
	if !watched {
		_, err := tx.Exec(`DELETE FROM surehook.settings WHERE name = $1`, watchedSetting+name)
		return err
	}
	_, err := tx.Exec(`INSERT INTO surehook.settings (name, value) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING`, watchedSetting+name, []byte{})
	return err
}

func (s eventSources) WatchedSources(ctx context.Context) (map[string]time.Time, error) {
	reported := map[string]time.Time{}
	err := s.db.ReadOnce(ctx, func(tx Tx) error {
		clear(reported)
		var name string
		var seenAt time.Time
		return tx.Query(`SELECT name, seen_at FROM surehook.source_totals WHERE `+isWatched, nil, []any{&name, &seenAt},
			func() { reported[name] = seenAt })
	})
	return reported, err
}

// touchSource locks a source's row without changing it, and reports whether the row exists.
func touchSource(tx Tx, name string) (bool, error) {
	n, err := tx.Exec(`UPDATE surehook.source_totals SET refused = refused WHERE name = $1`, name)
	return n > 0, err
}

func (s eventSources) ProbeSource(ctx context.Context, name string) error {
	return s.db.Write(ctx, func(tx Tx) error {
		_, err := touchSource(tx, name)
		return err
	})
}

func (s eventSources) RetireSource(ctx context.Context, name string, nodeTimeout time.Duration, check func([]storage.SourceNode) error, a *surehook.AuditEntry) error {
	return s.db.Write(ctx, func(tx Tx) error {
		exists, err := touchSource(tx, name) // a report waits for this lock
		if err != nil {
			return err
		}
		if !exists {
			return surehook.Errorf(surehook.NotFound, "no such source")
		}
		nodes, err := listSourceNodes(tx, nodeTimeout, `WHERE source = $1 ORDER BY name, node`, name)
		if err != nil {
			return err
		}
		if err := check(nodes); err != nil {
			return err
		}
		if err := deleteSource(tx, name); err != nil {
			return err
		}
		return Audit(tx, a)
	})
}

func deleteSource(tx Tx, name string) error {
	for _, statement := range []string{
		`DELETE FROM surehook.source_totals WHERE name = $1`,
		`DELETE FROM surehook.source_nodes WHERE source = $1`,
		`DELETE FROM surehook.source_refusals WHERE source = $1`,
		`DELETE FROM surehook.source_erasures WHERE source = $1`,
		`DELETE FROM surehook.settings WHERE name = '` + rolesSetting + `' || $1`,
	} {
		if _, err := tx.Exec(statement, name); err != nil {
			return err
		}
	}
	return setWatched(tx, name, false)
}
