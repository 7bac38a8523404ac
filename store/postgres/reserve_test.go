package postgres

import (
	"errors"
	"testing"
)

// fullDisk makes every new table fail as it does on a full volume, which only root could mount.
const fullDisk = `CREATE FUNCTION public.full_disk() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
	CREATE EVENT TRIGGER full_disk ON ddl_command_start WHEN TAG IN ('CREATE TABLE AS') EXECUTE FUNCTION public.full_disk()`

func TestReserveNeedsNoPrivilegesAndOutlastsARestart(t *testing.T) {
	t.Parallel()
	l := newLogins(t)
	exec(t, l.dsn, `REVOKE EXECUTE ON FUNCTION pg_current_wal_insert_lsn, pg_current_wal_lsn, pg_control_checkpoint FROM PUBLIC; `+fullDisk)
	open := reopenable(t, l.as(t, l.a), Options{Reserve: true})
	expect := func(when string, s *Store, want error) {
		t.Helper()
		if err := s.reserve.admit(); !errors.Is(err, want) {
			t.Fatalf("%s: %v, want %v", when, err, want)
		}
	}
	expect("on a volume that has never had room", open(), nil)

	exec(t, l.dsn, `ALTER EVENT TRIGGER full_disk DISABLE`)
	s := open()
	if countOf(t, l.admin, `pg_tables WHERE tablename LIKE 'reserve\_%'`) != 2 {
		t.Fatal("there is no reserve")
	}

	exec(t, l.dsn, `ALTER EVENT TRIGGER full_disk ENABLE`)
	s.reserve.release(t.Context(), workReserve)
	s.reserve.release(t.Context(), crashReserve)
	expect("after a restart", open(), errReserveSpent)

	must(t, withLock(t.Context(), l.admin.Config(), reserveLock, errReserveBusy, func() error {
		s = open()
		return nil
	}))
	expect("after a restart during a compaction", s, errReserveSpent)

	s.cancel() // the test runs the checks from here on
	s.bg.Wait()
	exec(t, l.dsn, `ALTER EVENT TRIGGER full_disk DISABLE`)
	s.reserve.check(t.Context())
	expect("with room again", s, nil)
}

// A full disk can refuse every new connection with "could not write init file".
func TestReserveIsReleasedWithoutANewConnection(t *testing.T) {
	t.Parallel()
	l := newLogins(t)
	s := reopenable(t, l.as(t, l.a), Options{Reserve: true})()
	s.cancel() // no background work holds the pool's connections, or refills the table
	s.bg.Wait()
	must(t, s.pool.Ping(t.Context()))
	exec(t, l.dsn, `ALTER ROLE `+l.a+` NOLOGIN`)

	s.reserve.release(t.Context(), workReserve)
	if countOf(t, l.admin, `pg_tables WHERE tablename = 'reserve_work'`) != 0 {
		t.Error("the reserve still occupies the disk")
	}
}

func TestNeonGetsNoWarningAboutFsync(t *testing.T) {
	server := own(t) // with fsync off
	for _, timeline := range []string{"", "de200bd42b49cc1814412c7e592dd6e9"} {
		setDatabaseDefaults(t, server.DSN("postgres"), `neon.timeline_id = '`+timeline+`'`)
		conn := connect(t, server.DSN("postgres"))
		var log logBuffer
		must(t, adaptToServer(t.Context(), conn, conn.Config(), log.options().Logger))
		if warned := log.count("fsync = off") > 0; warned != (timeline == "") {
			t.Errorf("with the timeline %q, the log has: %s", timeline, log.text.String())
		}
	}
}
