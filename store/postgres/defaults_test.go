package postgres

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (l *logBuffer) options() Options { return Options{Logger: slog.New(slog.NewTextHandler(l, nil))} }

func setDatabaseDefaults(t *testing.T, dsn string, settings ...string) {
	t.Helper()
	conn := connect(t, dsn)
	for _, setting := range settings {
		_, err := conn.Exec(t.Context(), `ALTER DATABASE `+pgx.Identifier{conn.Config().Database}.Sanitize()+` SET `+setting)
		if err != nil && !strings.HasPrefix(setting, "transaction_timeout") { // new in PostgreSQL 17
			t.Fatal(err)
		}
	}
}

var unusualDefaults = []string{`default_transaction_isolation = serializable`, `default_transaction_deferrable = on`, `synchronous_commit = off`,
	`statement_timeout = '7s'`, `lock_timeout = '7s'`, `transaction_timeout = '7s'`, `idle_in_transaction_session_timeout = '7s'`, `idle_session_timeout = '7min'`,
	`search_path = ''`, `TimeZone = 'Pacific/Chatham'`, `DateStyle = 'German, DMY'`, `IntervalStyle = sql_standard`, `bytea_output = escape`,
	`standard_conforming_strings = off`, `client_encoding = 'WIN1252'`, `array_nulls = off`, `transform_null_equals = on`, `quote_all_identifiers = on`}

// requireFunction is a trigger function that fails under unusualDefaults.
const requireFunction = `CREATE FUNCTION surehook.require() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		ASSERT current_setting('transaction_isolation') = 'read committed' AND current_setting('synchronous_commit') = 'on';
		ASSERT NOT EXISTS (SELECT FROM pg_settings WHERE name LIKE '%timeout' AND setting = '7000');
		RETURN NULL;
	END $$;`

// requireOverrides makes every write to the schema fail if it runs under unusualDefaults.
const requireOverrides = requireFunction + `
	DO $$ DECLARE name text; BEGIN
		FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'surehook' LOOP
			EXECUTE format('CREATE TRIGGER require BEFORE INSERT OR UPDATE OR DELETE ON surehook.%I EXECUTE FUNCTION surehook.require()', name);
		END LOOP;
	END $$`

func TestWritesOverrideDatabaseDefaults(t *testing.T) {
	for route, wantIdleTimeout := range map[string]string{"direct": "0", "pooler": "7min"} {
		t.Run(route, func(t *testing.T) {
			dsn, ctx := pgserver.Database(t), t.Context()
			admin := connect(t, dsn)
			setDatabaseDefaults(t, dsn, unusualDefaults...)
			if route == "pooler" {
				dsn = pgserver.Pooler(t, dsn)
			}
			if err := ready(dsn); err != nil {
				t.Fatal(err)
			}
			enqueue(t, admin, `SELECT surehook.enqueue('a', '1', subjects => ARRAY[$1])`, `日本\`)
			if _, err := admin.Exec(ctx, requireOverrides); err != nil {
				t.Fatal(err)
			}
			s := reopenable(t, dsn, Options{})()
			if got, err := s.ReadOutbox(ctx, 1); err != nil || got[0].Event.Subjects[0] != `日本\` {
				t.Fatal(got, err)
			}
			if err := s.Health(ctx); err != nil {
				t.Fatal(err)
			}
			ep := holding(t, s, 1)
			if err := s.newEpoch(ctx, s.Lease().Epoch); err != nil {
				t.Fatal(err)
			}
			c, err := storetest.ClaimOldest(ctx, s, ep.Key, 1, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Record(ctx, storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: c.Rows[0].Delivery, Decision: surehook.DecisionRelease}}}); err != nil || claimable(t, s, ep) != 1 {
				t.Fatal("the delivery was not released:", err)
			}
			// A pooler's sessions are shared with other applications.
			if got, err := find(ctx, s, "setting", pgx.RowTo[string], `SHOW idle_session_timeout`); got != wantIdleTimeout {
				t.Errorf("idle_session_timeout is %q, want %q: %v", got, wantIdleTimeout, err)
			}
		})
	}
}

func TestReadOnlyDatabaseIsRefused(t *testing.T) {
	dsn := migrated(t)
	setDatabaseDefaults(t, dsn, `default_transaction_read_only = on`)
	if _, err := Open(t.Context(), dsn, Options{}); err == nil || !strings.Contains(err.Error(), "default_transaction_read_only") {
		t.Error(err)
	}
}

func TestADatabaseThatRefusesConnectionsIsUnavailable(t *testing.T) {
	admin := connect(t, pgserver.Database(t))
	cfg := admin.Config()
	cfg.Database += "closed"
	_, err := admin.Exec(t.Context(), `CREATE DATABASE `+cfg.Database+` ALLOW_CONNECTIONS false`)
	must(t, err)
	t.Cleanup(func() { _, _ = admin.Exec(context.Background(), `DROP DATABASE `+cfg.Database) })
	_, err = pgx.ConnectConfig(t.Context(), cfg)
	if err = wrap(err); surehook.CodeOf(err) != surehook.Unavailable || !strings.Contains(err.Error(), "refused the connection") {
		t.Errorf("got %v, want the store to be unavailable because the database refused the connection", err)
	}
}

func TestRiskyServerSettingsAreReported(t *testing.T) {
	admin := connect(t, pgserver.Database(t))
	for encoding, refused := range map[string]bool{"LATIN1": false, "EUC_JP": true} {
		cfg := admin.Config()
		cfg.Database += strings.ToLower(encoding)
		if _, err := admin.Exec(t.Context(), `CREATE DATABASE `+cfg.Database+` TEMPLATE template0 LOCALE 'C' ENCODING `+encoding); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = admin.Exec(context.Background(), `DROP DATABASE `+cfg.Database+` WITH (FORCE)`) })
		var log logBuffer
		err := withConnection(t.Context(), cfg, func(conn *pgx.Conn) error { return adaptToServer(t.Context(), conn, cfg, log.options().Logger) })
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), encoding) || !refused && log.count(encoding) != 1 {
			t.Errorf("%s: %v, %d warnings", encoding, err, log.count(encoding))
		}
		if off := enqueue(t, admin, `SHOW fsync`) == "off"; off != (log.count("fsync = off") == 1) {
			t.Errorf("fsync off: %v, but the log disagrees", off)
		}
	}
}

// An old snapshot cannot see that the id is taken, so the fan-out removes the repeat.
func TestEnqueueInASnapshotTransaction(t *testing.T) {
	o, ctx := newOutboxTest(t, Options{}), t.Context()
	for id, level := range map[string]pgx.TxIsoLevel{"a": pgx.RepeatableRead, "b": pgx.Serializable} {
		err := pgx.BeginTxFunc(ctx, o.admin, pgx.TxOptions{IsoLevel: level}, func(tx pgx.Tx) error {
			if _, err := EnqueueTx(ctx, tx, *of(id+"-new", "")[0].Event); err != nil {
				return err
			}
			o.s.appendOne(t, id, "")
			o.waiting() // updates the counter that enqueue reads
			_, err := EnqueueTx(ctx, tx, *of(id, "")[0].Event)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		rows, err := o.s.ReadOutbox(ctx, 10)
		if err != nil || len(rows) != 2 {
			t.Fatal(rows, err)
		}
		for _, r := range rows {
			out, err := o.s.Append(ctx, storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: r.Event, Outbox: r.ID}}})
			if err != nil || out[0].Err != nil || out[0].Duplicate != (r.Event.ID == id) {
				t.Errorf("%s: %+v, %v", r.Event.ID, out, err)
			}
		}
	}
}

// lateQuerier runs a function between a query's response and its use.
type lateQuerier struct {
	querier
	meanwhile func()
}

func (q lateQuerier) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return lateRow{q.querier.QueryRow(ctx, sql, args...), q.meanwhile}
}

type lateRow struct {
	pgx.Row
	meanwhile func()
}

func (r lateRow) Scan(dest ...any) error {
	defer r.meanwhile()
	return r.Row.Scan(dest...)
}

func TestALateMeasurementDoesNotHideAClockStep(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	step := func() {
		exec(t, dsn, `CREATE OR REPLACE FUNCTION surehook.clock() RETURNS bigint LANGUAGE sql
			AS 'SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint - 3600000'`)
		if err := s.measureClockOffset(t.Context(), s.pool); err != nil {
			t.Error(err)
		}
	}
	if err := s.measureClockOffset(t.Context(), lateQuerier{s.pool, step}); err != nil || s.ClockOffset().Round(time.Minute) != time.Hour {
		t.Errorf("offset %v, want 1h: %v", s.ClockOffset(), err)
	}
}

func TestClockOffsetIsMeasuredAndLogged(t *testing.T) {
	dsn := migrated(t)
	var log logBuffer
	s := reopenable(t, dsn, log.options())()
	for _, want := range []time.Duration{0, time.Hour, -time.Hour, 0} {
		exec(t, dsn, `CREATE OR REPLACE FUNCTION surehook.clock() RETURNS bigint LANGUAGE sql
			AS 'SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint - `+itoa(want.Milliseconds())+`'`)
		if err := s.renew(t.Context()); err != nil || s.ClockOffset().Round(time.Minute) != want {
			t.Errorf("offset %v, want %v: %v", s.ClockOffset(), want, err)
		}
	}
	if log.count("clock differs") != 1 || log.count("clock agrees") != 1 {
		t.Error("want one warning and one message when it is resolved")
	}
}

func TestADirectAppendOverridesDatabaseDefaults(t *testing.T) {
	dsn := migrated(t)
	admin := connect(t, dsn)
	setDatabaseDefaults(t, dsn, unusualDefaults...)
	s := reopenable(t, dsn, Options{})()
	s.appendOne(t, "first", "")
	// A deferred trigger sees the settings of the commit.
	if _, err := admin.Exec(t.Context(), requireFunction+`
		CREATE CONSTRAINT TRIGGER require AFTER INSERT ON surehook.event_keys INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION surehook.require()`); err != nil {
		t.Fatal(err)
	}
	counted, roundTrips := countRoundTrips(t, s)
	counted.appendOne(t, "second", "")
	counted.appendOne(t, "third", "")
	roundTrips.Store(0)
	counted.appendOne(t, "fourth", "")
	if n := roundTrips.Load(); n != 1 {
		t.Errorf("an ordinary event took %d round trips", n)
	}
}
