package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// dropLock is held by the node that drops a partition. Two that detach the same one can deadlock.
const dropLock = indexLock + 1

var errDropping = errors.New("another node is dropping a partition")

// dropDay removes a day's partition, unless another node is at work.
func (s *Store) dropDay(ctx context.Context, table string, day int64) error {
	return withLock(ctx, namedSession(s.connConfig(), "surehook retention lock"), dropLock, errDropping, func() error {
		return s.dropPartition(ctx, table, day)
	})
}

// dropPartition needs dropLock. Each step may be the first one after a crash:
// what is half detached is finished, what is detached is dropped.
func (s *Store) dropPartition(ctx context.Context, table string, day int64) error {
	p := partition{table, day}
	var attached, halfway bool
	err := s.pool.QueryRow(ctx, `SELECT true, i.inhdetachpending FROM pg_inherits i WHERE i.inhrelid = to_regclass($1)`,
		s.schema+"."+p.name()).Scan(&attached, &halfway)
	if err != nil && err != pgx.ErrNoRows { //nolint:errorlint // pgx gives it as it is
		return err
	}
	// These statements wait for a running backup, so they do not use the pool.
	cfg := namedSession(s.connConfig(), "surehook retention")
	defer watchBlockers(ctx, cfg, logBlockers(s.log, "retention is waiting for another session's transaction"))()
	return withConnection(ctx, cfg, func(conn *pgx.Conn) error {
		name := s.schema + "." + p.name()
		detach := fmt.Sprintf(`ALTER TABLE %s.%s DETACH PARTITION %s`, s.schema, table, name)
		sql := detach + ` CONCURRENTLY`
		if halfway {
			// Waiting for the partition with the parent locked would block new partitions.
			sql = fmt.Sprintf(`%s; LOCK TABLE %s; %s FINALIZE; COMMIT`, beginMaintenance, name, detach)
		}
		if attached {
			if _, err := conn.Exec(ctx, sql); err != nil {
				return err
			}
		}
		_, err := conn.Exec(ctx, fmt.Sprintf(`%s; DROP TABLE IF EXISTS %s; COMMIT`, beginMaintenance, name))
		return err
	})
}
