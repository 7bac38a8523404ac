package paired

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/bench/traffic"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// postgresSettings stops a new server from filling each 16 MB WAL segment with
// zeros. A server that has run for a while reuses its segments, and one such
// write would outweigh the events of a short measurement.
var postgresSettings = map[string]string{"wal_init_zero": "off"}

// side is one build running on an empty store of its own.
type side struct {
	dir        string
	deployment *traffic.Deployment
	postgres   *pgserver.Server // nil on SQLite
	postmaster int              // process ID
}

// sideUsage is the usage of a side's two servers.
type sideUsage struct{ server, database usage }

// start starts the side's servers. Call close even if it fails.
func (s *side) start(ctx context.Context, store string, config traffic.DeploymentConfig) (err error) {
	if s.dir, err = os.MkdirTemp("", "surehook-paired-"); err != nil {
		return err
	}
	config.Dir = s.dir
	if store == storePostgres {
		if config.Database, err = s.startPostgres(ctx); err != nil {
			return fmt.Errorf("start PostgreSQL (skip it with --store sqlite): %w", err)
		}
	}
	s.deployment, err = traffic.Deploy(ctx, config)
	return err
}

func (s *side) startPostgres(ctx context.Context) (dsn string, err error) {
	if s.postgres, err = pgserver.Start(ctx, pgserver.Config{Settings: postgresSettings}); err != nil {
		return "", err
	}
	dsn = s.postgres.DSN("postgres")
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return "", err
	}
	err = conn.QueryRow(ctx, `SELECT split_part(pg_read_file('postmaster.pid'), E'\n', 1)::int`).Scan(&s.postmaster)
	return dsn, errors.Join(err, conn.Close(ctx))
}

func (s *side) usage() (u sideUsage, err error) {
	if u.server, err = readUsage(s.deployment.PID()); err != nil {
		return u, err
	}
	if s.postgres != nil {
		u.database, err = readUsage(s.postmaster)
	}
	return u, err
}

func (s *side) close() (err error) {
	if s.deployment != nil {
		s.deployment.Close()
	}
	if s.postgres != nil {
		err = s.postgres.Close()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}
