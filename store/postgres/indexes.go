package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/system/background"
)

// onlineIndexes are built in the background, without blocking writes. Queries must
// be correct without them. See "Adding an index" in docs/contributing/recipes.md.
var onlineIndexes = []onlineIndex{
	// Every row meets the condition. Only queries that state it use the index, so claims keep their plans.
	{name: "pending_endpoint", table: "pending", definition: "(endpoint_key, event_key) WHERE first_attempt >= 0"},
	// Healthy endpoints are not in it, so their deliveries never write to it.
	{name: "endpoints_broken", table: "endpoints", definition: "(key) WHERE enabled = false OR consecutive_failures > 0 OR expression_failures > 0"},
	{name: "endpoints_deleted", table: "endpoints", definition: "(tenant) WHERE deleted = true"},
	{name: "endpoints_deleted_uid", table: "endpoints", definition: "(tenant, uid, key) WHERE uid <> '' AND deleted = true"},
	{name: "events_expiring", table: "events", definition: "((" + payloadEndSQL + "), key) WHERE " + payloadEndsSQL},
	{name: "events_scheduled", table: "events", definition: "(deliver_at) WHERE deliver_at > 0"},
	{name: "tenants_suspended", table: "tenants", definition: "(id) WHERE status = 'suspended'"},
}

// onlineIndex is a non-unique index on a plain or partitioned table.
type onlineIndex struct {
	name       string // at most 54 bytes, because a partition's index adds the day
	table      string
	definition string // what follows the table's name in CREATE INDEX
}

const (
	indexLock      = migrateLock + 1 // held by the node that builds
	indexStartWait = 3 * time.Second // long enough for a small store to start with its indexes
	indexRetry     = time.Minute
)

// noticeableBuild is how long an index build runs before it is logged. A new store's builds are shorter.
const noticeableBuild = time.Second

var errIndexBusy = errors.New("another session is building an index")

// indexJob builds the missing indexes, and calls tried after each try. Once they exist, it makes no query.
func (s *Store) indexJob(indexes []onlineIndex, tried func()) background.Job {
	built := false
	run := func(ctx context.Context) error {
		if built {
			return nil
		}
		defer tried()
		err := s.buildIndexes(ctx, indexes)
		built = err == nil
		if errors.Is(err, errIndexBusy) {
			return nil
		}
		return wrap(err)
	}
	return background.Job{Name: "indexes", Every: indexRetry, Retry: indexRetry, Limit: scanLimit, Run: background.Once(run)}
}

// buildIndexes may be interrupted at any point: the catalog shows what is left to do.
func (s *Store) buildIndexes(ctx context.Context, indexes []onlineIndex) error {
	for _, index := range indexes {
		var missing []string
		err := s.read(ctx, func(tx pgx.Tx) (err error) {
			missing, err = s.tablesWithout(ctx, tx, index)
			return err
		})
		if err != nil {
			return fmt.Errorf("looking for index %s: %w", index.name, err)
		}
		if len(missing) == 0 {
			continue
		}
		if err := s.buildExclusively(ctx, index); err != nil {
			return fmt.Errorf("building index %s: %w", index.name, err)
		}
	}
	return nil
}

// tablesWithout lists the table, or its partitions, that lack a usable copy of the index.
// The validity of a partitioned index is no guide: it stays invalid if retention drops
// the last partition that lacked it. The planner uses the partitions' indexes anyway.
func (s *Store) tablesWithout(ctx context.Context, q rowsQuerier, index onlineIndex) ([]string, error) {
	return collect(ctx, q, pgx.RowTo[string], `SELECT t.relname::text FROM pg_class t WHERE t.oid = to_regclass($1)
			AND NOT EXISTS (SELECT FROM pg_index x WHERE x.indexrelid = to_regclass($2) AND (x.indisvalid OR t.relkind = 'p'))
		UNION ALL SELECT t.relname::text FROM pg_inherits p JOIN pg_class t ON t.oid = p.inhrelid
			WHERE p.inhparent = to_regclass($1) AND NOT p.inhdetachpending AND NOT EXISTS (
				SELECT FROM pg_inherits i JOIN pg_index x ON x.indexrelid = i.inhrelid WHERE i.inhparent = to_regclass($2) AND x.indrelid = t.oid)
		ORDER BY 1`, s.schema+"."+index.table, s.schema+"."+index.name)
}

// buildExclusively uses two connections outside the pool, because a build can take
// hours. One holds indexLock.
func (s *Store) buildExclusively(ctx context.Context, index onlineIndex) error {
	cfg := namedSession(s.connConfig(), "surehook index build")
	return withLock(ctx, cfg, indexLock, errIndexBusy, func() error {
		log := s.log.With("index", index.name)
		log.Debug("starting an index build")
		notice := time.AfterFunc(noticeableBuild, func() {
			log.Info("building an index in the background; some reads are slower until it is ready")
		})
		defer notice.Stop()
		defer watchBlockers(ctx, cfg, logBlockers(log, "the index build is waiting for another session's transaction"))()
		if err := withConnection(ctx, cfg, func(conn *pgx.Conn) error { return s.buildIndex(ctx, conn, index) }); err != nil {
			return err
		}
		if !notice.Stop() {
			log.Info("the index is ready")
		}
		return nil
	})
}

func (s *Store) buildIndex(ctx context.Context, conn *pgx.Conn, index onlineIndex) error {
	var isPartitioned bool
	err := conn.QueryRow(ctx, `SELECT relkind = 'p' FROM pg_class WHERE oid = to_regclass($1)`, s.schema+"."+index.table).Scan(&isPartitioned)
	if err != nil {
		return err
	}
	if !isPartitioned {
		return s.buildConcurrently(ctx, conn, index)
	}
	// The parent's index has no data. Partitions that are attached after this get their own.
	err = execWithLockTimeout(ctx, conn, fmt.Sprintf(`CREATE INDEX IF NOT EXISTS %s ON ONLY %s.%s %s`, index.name, s.schema, index.table, index.definition))
	if err != nil {
		return err
	}
	tables, err := s.tablesWithout(ctx, conn, index)
	if err != nil {
		return err
	}
	for _, table := range tables {
		part := onlineIndex{name: index.name + strings.TrimPrefix(table, index.table), table: table, definition: index.definition}
		if err := s.buildConcurrently(ctx, conn, part); err != nil {
			return err
		}
		err := execWithLockTimeout(ctx, conn, fmt.Sprintf(`ALTER INDEX %[1]s.%[2]s ATTACH PARTITION %[1]s.%[3]s`, s.schema, index.name, part.name))
		if err != nil {
			return err
		}
	}
	return nil
}

// buildConcurrently indexes one plain table or partition. It replaces the invalid
// index that an interrupted build leaves behind.
func (s *Store) buildConcurrently(ctx context.Context, conn *pgx.Conn, index onlineIndex) error {
	name := s.schema + "." + index.name
	var valid, building bool
	// The server continues a build whose node was killed.
	err := conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass($1) AND indisvalid),
		EXISTS (SELECT FROM pg_stat_progress_create_index WHERE datname = current_database() AND index_relid = to_regclass($1))`, name).Scan(&valid, &building)
	switch {
	case err != nil:
		return err
	case valid:
		return nil
	case building:
		return errIndexBusy
	}
	if _, err := conn.Exec(ctx, `DROP INDEX CONCURRENTLY IF EXISTS `+name); err != nil {
		return err
	}
	_, err = conn.Exec(ctx, fmt.Sprintf(`CREATE INDEX CONCURRENTLY %s ON %s.%s %s`, index.name, s.schema, index.table, index.definition))
	return err
}

// execWithLockTimeout runs a statement whose lock makes other sessions wait.
func execWithLockTimeout(ctx context.Context, conn *pgx.Conn, sql string) error {
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: beginSchemaChange}, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, sql)
		return err
	})
}
