package postgres

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/testkit"
)

const dumpLike = `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; LOCK TABLE surehook.pending, surehook.schema_versions IN ACCESS SHARE MODE`

// queueCommand starts a command that waits for a lock. session is how errors name it.
func queueCommand(t *testing.T, dsn, sql string) (session string, done <-chan error) {
	t.Helper()
	conn := connect(t, dsn)
	pid := conn.PgConn().PID()
	done = inBackground(func() error {
		_, err := conn.Exec(t.Context(), sql)
		return err
	})
	observer := connect(t, dsn)
	testkit.WaitFor(t, time.Minute, "the command to wait", func() bool {
		return countOf(t, observer, fmt.Sprintf(`pg_locks WHERE pid = %d AND NOT granted`, pid)) > 0
	})
	return fmt.Sprintf("pid %d ", pid), done
}

// exhaustPool takes all of a store's connections, as statements that wait for a lock do.
func exhaustPool(t *testing.T, s *Store) (release func()) {
	t.Helper()
	var releases []func()
	for range s.pool.Stat().MaxConns() {
		conn, err := s.pool.Acquire(t.Context())
		must(t, err)
		releases = append(releases, conn.Release)
	}
	release = func() {
		for _, f := range releases {
			f()
		}
	}
	t.Cleanup(release)
	return release
}

func TestAQueuedCommandIsNamedWithTheTransactionThatItWaitsFor(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	for name, c := range map[string]struct{ reader, command, want string }{
		"VACUUM FULL during a dump":       {dumpLike, `vacuum full surehook.pending`, "VACUUM on surehook.pending"},
		"REINDEX after a forgotten read":  {`SELECT FROM surehook.endpoints WHERE id = '` + secret + `'`, `REINDEX TABLE surehook.endpoints`, "REINDEX on surehook.endpoints"},
		"a table that every read checks":  {dumpLike, `VACUUM FULL surehook.schema_versions`, "VACUUM on surehook.schema_versions"},
		"a command with an unknown start": {dumpLike, `DO $$BEGIN LOCK TABLE surehook.pending; END$$`, "a command on surehook.pending"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn := migrated(t)
			s := reopenable(t, dsn, Options{MaxConns: 2})()
			release := exhaustPool(t, s)
			reader, endReader := holdLock(t, dsn, c.reader)
			command, done := queueCommand(t, dsn, c.command+` -- `+secret)

			awaitJobError(t, s, "database locks", c.want+", in the database session with "+command)
			awaitJobError(t, s, "database locks", "waits for the transaction of "+reader)
			if err := s.jobs.runner.RunNow(t.Context(), "database locks"); strings.Contains(strings.ToLower(fmt.Sprint(err)), secret) {
				t.Errorf("the job gives %v, want no query text", err)
			}

			release()
			endReader() // it fails if the job has ended the session
			must(t, <-done)
			testkit.WaitFor(t, time.Minute, "the job to succeed", func() bool { return s.jobs.runner.RunNow(t.Context(), "database locks") == nil })
		})
	}
}

func TestADumpAloneIsNotReported(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	dump, endDump := holdLock(t, dsn, dumpLike)
	defer endDump()
	for range 3 {
		must(t, s.jobs.runner.RunNow(t.Context(), "database locks"))
	}
	for range 3 {
		s.locks.noteWait() // as after a wait for some other lock
		if err := s.jobs.runner.RunNow(t.Context(), "database locks"); strings.Contains(fmt.Sprint(err), dump) {
			t.Errorf("the job gives %v, want it not to name the dump", err)
		}
	}
}

func TestAnUrgentReadNeedsNoConnectionOfThePool(t *testing.T) {
	t.Parallel()
	s := reopenable(t, migrated(t), Options{MaxConns: 2})()
	hash := []byte{0, 0xff, '\\'}
	must(t, s.CreateKey(t.Context(), &storage.APIKey{ID: "key_1", Hash: hash, Permissions: []string{surehook.PermRead}}, nil))
	exhaustPool(t, s)
	if key, err := s.KeyByHash(budget.Urgent(t.Context()), hash); err != nil || key.ID != "key_1" {
		t.Errorf("the lookup gives %+v and %v, want key_1", key, err)
	}
}
