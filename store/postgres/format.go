package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Data formats. A format is written only after every node can read it.
const (
	formatSealedCredentials = 1

	nodeFormat = formatSealedCredentials // the newest that this release reads
)

// usesFormat reports whether a format is in use. The result holds until tx ends.
func (s *Store) usesFormat(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	err = tx.QueryRow(ctx, s.q(`SELECT value >= $1 FROM surehook.counters WHERE name = 'format' FOR SHARE`), format).Scan(&inUse)
	return inUse, err
}

// adoptFormat starts using a format unless an older node is still registered, and
// reports whether the format is in use. Older nodes cannot register afterwards.
func (s *Store) adoptFormat(ctx context.Context, format int) (inUse bool, err error) {
	err = s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		// Lock first, so that the next statement sees a node that is registering now.
		if _, err := tx.Exec(ctx, s.q(`SELECT FROM surehook.counters WHERE name = 'format' AND value < $1 FOR UPDATE`), format); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, s.q(`UPDATE surehook.counters SET value = $1 WHERE name = 'format' AND value < $1
			AND NOT EXISTS (SELECT FROM surehook.nodes WHERE format < $1)`), format)
		if err == nil {
			inUse, err = s.usesFormat(ctx, tx, format)
		}
		return err
	})
	return inUse, err
}
