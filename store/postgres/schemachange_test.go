package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/pressly/goose/v3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// beginBackup takes the snapshot and the locks that pg_dump holds while it runs.
func beginBackup(t *testing.T, dsn string) (session string, end func()) {
	t.Helper()
	conn := connect(t, dsn)
	_, err := conn.Exec(t.Context(), `SET application_name = 'pg_dump'; BEGIN ISOLATION LEVEL REPEATABLE READ;
		DO $$ DECLARE t regclass; BEGIN
			FOR t IN SELECT oid FROM pg_class WHERE relnamespace = 'surehook'::regnamespace AND relkind IN ('r', 'p') LOOP
				EXECUTE format('LOCK TABLE %s IN ACCESS SHARE MODE', t);
			END LOOP;
		END $$`)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("pid %d ", conn.PgConn().PID()), func() {
		if _, err := conn.Exec(t.Context(), `COMMIT`); err != nil {
			t.Fatal(err)
		}
	}
}

func countOf(t *testing.T, conn *pgx.Conn, from string) (n int) {
	t.Helper()
	if err := conn.QueryRow(t.Context(), `SELECT count(*) FROM `+from).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func loggingTo(log *testkit.Buffer) *slog.Logger { return slog.New(slog.NewTextHandler(log, nil)) }

func awaitLog(t *testing.T, log *testkit.Buffer, text string) {
	t.Helper()
	if !testkit.Eventually(time.Minute, func() bool { return strings.Contains(log.String(), text) }) {
		t.Fatalf("%q is not in the log:\n%s", text, log)
	}
}

// deliverOne takes an event through every table on the path of a delivery.
func deliverOne(ctx context.Context, s *Store) error {
	id := newAttemptID(time.Now().UnixMilli())
	ep := &surehook.Endpoint{ID: id, Enabled: true}
	if err := s.CreateEndpoint(ctx, ep, 0, nil); err != nil {
		return err
	}
	_, version, err := storage.ChangedEndpoints(ctx, s, 0)
	if err != nil {
		return err
	}
	event := &surehook.Event{ID: id, Type: "a.b", Data: []byte(`1`)}
	if _, err := s.Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{{Event: event, Targets: []storage.Target{{EndpointKey: ep.Key}}}}}); err != nil {
		return err
	}
	claimed, err := storetest.ClaimOldest(ctx, s, ep.Key, 1, 1<<20)
	if err != nil {
		return err
	}
	if len(claimed.Rows) != 1 {
		return fmt.Errorf("claimed %d rows", len(claimed.Rows))
	}
	attempt := &surehook.Attempt{ID: id, EventKey: event.Key, EndpointKey: ep.Key, Number: 1, Status: surehook.AttemptSucceeded, CreatedAt: time.Now()}
	_, err = s.Record(ctx, storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: claimed.Rows[0].Delivery, Decision: surehook.DecisionComplete, Attempt: attempt, Version: 1}}})
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v (%v)", err, errors.Unwrap(err))
	}
}

func inBackground(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return done
}

func TestMigrationLetsWritersPassDuringABackup(t *testing.T) {
	t.Parallel()
	dsn := pgserver.Database(t)
	cfg, err := pgx.ParseConfig(dsn)
	must(t, err)
	must(t, migrating(t.Context(), cfg, defaultSchema, func(p *goose.Provider) error {
		_, err := p.UpTo(t.Context(), 1)
		return err
	}))
	session, endBackup := beginBackup(t, dsn)
	var log testkit.Buffer
	opened := inBackground(func() error {
		s, err := Open(t.Context(), dsn, Options{Logger: loggingTo(&log)})
		if err != nil {
			return err
		}
		return s.Close()
	})
	awaitLog(t, &log, session)
	// A running node writes to the table, and takes migrateLock to add partitions.
	exec(t, dsn, fmt.Sprintf(`SET lock_timeout = '30s'; DELETE FROM surehook.pending; SELECT pg_advisory_xact_lock(%d)`, int64(migrateLock)))
	endBackup()
	must(t, <-opened)
}

var testIndexes = []onlineIndex{
	{name: "pending_test", table: "pending", definition: "(size) WHERE lost > 0"},
	{name: "attempts_test", table: "attempts", definition: "(number)"},
}

func TestIndexBuildBlocksNoWritesAndResumes(t *testing.T) {
	t.Parallel()
	for _, index := range testIndexes {
		t.Run(index.table, func(t *testing.T) {
			t.Parallel()
			dsn := migrated(t)
			conn := connect(t, dsn)
			var log testkit.Buffer
			debugLogger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
			s := reopenable(t, dsn, Options{MaxConns: 1, Logger: debugLogger})()
			build := func() error { return s.buildIndexes(t.Context(), []onlineIndex{index}) }
			session, endBackup := beginBackup(t, dsn)
			built := inBackground(build)
			awaitLog(t, &log, session)
			awaitLog(t, &log, "building an index in the background")
			must(t, deliverOne(t.Context(), s))
			if err := build(); !errors.Is(err, errIndexBusy) {
				t.Errorf("a second build: %v", err)
			}

			exec(t, dsn, `SELECT pg_cancel_backend(pid) FROM pg_stat_progress_create_index WHERE datname = current_database()`)
			if err := <-built; sqlState(err) != "57014" {
				t.Fatalf("the canceled build: %v", err)
			}
			const invalid = `pg_index WHERE NOT indisvalid`
			if countOf(t, conn, invalid) == 0 {
				t.Fatal("the canceled build left no invalid index")
			}
			endBackup()
			newDay := partition{"attempts", time.Now().UnixMilli()/dayMs + 10}
			must(t, s.change(t.Context(), func(ctx context.Context, tx pgx.Tx) error { return newDay.make(ctx, tx, s.schema) }))
			must(t, build())
			tables := max(countOf(t, conn, `pg_partition_tree('surehook.`+index.table+`')`), 1)
			if n := countOf(t, conn, `pg_indexes WHERE indexdef ~ '\((size|number)\)( WHERE \(lost > 0\))?$'`); n != tables {
				t.Errorf("%d indexes for %d tables", n, tables)
			}
			if n := countOf(t, conn, invalid); n != 0 {
				t.Errorf("%d invalid indexes", n)
			}
			must(t, build())
			if n := strings.Count(log.String(), "starting an index build"); n != 2 {
				t.Errorf("%d builds began:\n%s", n, &log)
			}
		})
	}
}

func TestIndexesAreBuiltBehindAPooler(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, pgserver.Pooler(t, dsn), Options{ListenDSN: dsn})()
	must(t, s.buildIndexes(t.Context(), testIndexes))
	conn := connect(t, dsn)
	testkit.WaitFor(t, time.Minute, "both indexes", func() bool {
		return countOf(t, conn, `pg_index WHERE indisvalid AND indexrelid::regclass::text IN ('surehook.pending_test', 'surehook.attempts_test')`) == 2
	})
}
