package postgres

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
)

// RecordKeyUse implements storage.Keys. Nodes that tell of the same keys lock them
// in one order, and the later use stays. A key that stays locked is left out.
func (s *Store) RecordKeyUse(ctx context.Context, used map[int64]time.Time) error {
	keys := slices.Sorted(maps.Keys(used))
	ats := make([]int64, len(keys))
	for i, k := range keys {
		ats[i] = millis(used[k])
	}
	update := func(locking string) error {
		return s.change(noWait(ctx), func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, s.q(`UPDATE surehook.api_keys k SET last_used_at = greatest(k.last_used_at, x.at)
			FROM (SELECT k.key, x.at FROM surehook.api_keys k JOIN unnest($1::bigint[], $2::bigint[]) x(key, at) ON x.key = k.key
				WHERE k.last_used_at < x.at ORDER BY k.key FOR NO KEY UPDATE OF k`+locking+`) x
			WHERE k.key = x.key`), keys, ats)
			return err
		})
	}
	if err := update(``); !storage.IsLocked(err) {
		return err
	}
	return update(` SKIP LOCKED`)
}
