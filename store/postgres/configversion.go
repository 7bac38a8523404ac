package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// exclude keeps other transactions out that name the same thing, until the
// commit.
func (s *Store) exclude(ctx context.Context, tx pgx.Tx, what string) error {
	_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1, 0))`, s.opt.Schema+" "+what)
	return err
}

// nextConfig gives the configuration's next version, and lets other nodes know.
// The counter stays locked until the commit, so versions ascend in the order of
// commits, and what a change waits for must be locked before.
func (s *Store) nextConfig(ctx context.Context, tx pgx.Tx) (version int64, err error) {
	if _, err := tx.Exec(ctx, `SELECT pg_notify($1, 'config')`, s.opt.Schema); err != nil {
		return 0, err
	}
	err = tx.QueryRow(ctx, s.q(`UPDATE surehook.counters SET value = value + 1 WHERE name = 'config' RETURNING value`)).Scan(&version)
	return version, err
}

// EndpointChanged implements admin.Tx.
func (t *adminTx) EndpointChanged(keys ...int64) error {
	version, err := t.s.nextConfig(t.ctx, t.tx)
	if err != nil {
		return err
	}
	_, err = t.Exec(`UPDATE surehook.endpoints SET changed = $2 WHERE key = ANY($1)`, keys, version)
	return err
}
