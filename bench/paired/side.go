package paired

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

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
	observer   *pgx.Conn        // reads the statistics; its backend's usage is left out
}

// sideUsage is the usage of a side's nodes and its database.
type sideUsage struct {
	server, database usage
	store            storeUsage
	roundTrips       float64
}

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
	if s.observer, err = pgx.Connect(ctx, dsn); err != nil {
		return "", err
	}
	err = s.observer.QueryRow(ctx, `SELECT split_part(pg_read_file('postmaster.pid'), E'\n', 1)::int`).Scan(&s.postmaster)
	return dsn, err
}

func (s *side) usage(ctx context.Context) (u sideUsage, err error) {
	u.roundTrips = s.deployment.RoundTrips()
	if u.server, err = sumUsage(s.deployment.PIDs()); err != nil {
		return u, err
	}
	if s.postgres == nil {
		u.store = readSQLite(s.deployment.SQLiteFile())
		return u, nil
	}
	all, err := readUsage(s.postmaster)
	if err != nil {
		return u, err
	}
	observer, err := sumUsage([]int{int(s.observer.PgConn().PID())})
	if err != nil {
		return u, err
	}
	u.database = all.minus(observer)
	u.store, err = readPostgres(ctx, s.observer)
	return u, err
}

// idleRoundTrips returns the round trips per second of all nodes while nothing is published.
func (s *side) idleRoundTrips(ctx context.Context, period time.Duration) (traffic.Value, error) {
	if err := sleep(ctx, coolDown); err != nil {
		return 0, err
	}
	before := s.deployment.RoundTrips()
	err := sleep(ctx, period)
	return traffic.Value((s.deployment.RoundTrips() - before) / period.Seconds()), err
}

func (s *side) close() (err error) {
	if s.deployment != nil {
		s.deployment.Close()
	}
	if s.observer != nil {
		_ = s.observer.Close(context.Background()) // it only read
	}
	if s.postgres != nil {
		err = s.postgres.Close()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}
