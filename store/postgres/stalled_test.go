package postgres

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// stall begins a transaction, and sends a statement without ending the pipeline or reading the result.
// It returns the server's process once that waits for the client.
func stall(t *testing.T, admin *pgx.Conn, dsn, begin, sql string) (where string) {
	t.Helper()
	conn := connect(t, dsn)
	pid, err := queryValue(t.Context(), conn, begin+`; SELECT pg_backend_pid()`)
	must(t, err)
	raw, err := conn.PgConn().Hijack()
	must(t, err)
	t.Cleanup(func() { _ = raw.Conn.Close() })
	raw.Frontend.Send(&pgproto3.Parse{Query: sql})
	raw.Frontend.Send(&pgproto3.Bind{})
	raw.Frontend.Send(&pgproto3.Execute{})
	must(t, raw.Frontend.Flush())
	where = `pg_stat_activity WHERE pid = ` + pid
	testkit.WaitFor(t, time.Minute, "the session to stall", func() bool {
		return countOf(t, admin, where+` AND state = 'active' AND wait_event_type = 'Client'`) == 1
	})
	return where
}

func TestStalledSessionsAreEnded(t *testing.T) {
	t.Parallel()
	l := newLogins(t) // no superuser
	direct := l.as(t, l.a)
	pooler := pgserver.Pooler(t, direct)
	s := reopenable(t, direct, Options{})()
	const lock = `SELECT FROM surehook.nodes FOR KEY SHARE`
	terse := beginReadCommitted + `; ` + unfenced.terseSettings

	t.Run("of a node with a lease", func(t *testing.T) {
		application := stall(t, l.admin, pooler, `BEGIN`, `SELECT surehook.enqueue('a.b', '1')`)
		export := stall(t, l.admin, direct, beginEach, `SELECT FROM surehook.nodes`)
		sessions := []string{
			stall(t, l.admin, direct, terse, lock),
			stall(t, l.admin, pooler, beginWrite, lock),
			stall(t, l.admin, direct, beginRead, `SELECT repeat('x', 1000000) FROM generate_series(1, 1000)`),
		}
		testkit.WaitFor(t, time.Minute, "the sessions to end", func() bool {
			_ = s.endStalledSessions(t.Context(), 0) // without a delay, this can end the store's own work
			return countOf(t, l.admin, sessions[0])+countOf(t, l.admin, sessions[1])+countOf(t, l.admin, sessions[2]) == 0
		})
		if countOf(t, l.admin, application)+countOf(t, l.admin, export) != 2 {
			t.Error("an application's transaction or an export was ended, want both to stay")
		}
	})

	t.Run("of an earlier release whose lease has expired", func(t *testing.T) {
		const dead = 999999
		exec(t, l.dsn, fmt.Sprintf(`INSERT INTO surehook.nodes (epoch, name, delivers, started_at, expires_at, place, format)
			VALUES (%d, 'dead', false, 0, surehook.clock() + 60000, '', %d)`, dead, nodeFormat))
		lockOf := func(epoch int64) string {
			return fmt.Sprintf(`SELECT FROM surehook.nodes WHERE epoch = %d FOR KEY SHARE`, epoch)
		}
		stall(t, l.admin, direct, `BEGIN`, lockOf(dead))
		stall(t, l.admin, pooler, `BEGIN`, lockOf(dead))
		living := stall(t, l.admin, pooler, `BEGIN`, lockOf(s.Lease().Epoch))
		exec(t, l.dsn, fmt.Sprintf(`UPDATE surehook.nodes SET expires_at = 0 WHERE epoch = %d`, dead))
		must(t, s.reap(t.Context()))
		testkit.WaitFor(t, time.Minute, "the end of the lease", func() bool {
			_ = s.jobs.runner.RunNow(t.Context(), "database locks") // a slow machine may need several runs
			return countOf(t, l.admin, fmt.Sprintf(`surehook.nodes WHERE epoch = %d`, dead)) == 0
		})
		if countOf(t, l.admin, living) != 1 {
			t.Error("the session of a node with a lease was ended, want it to stay")
		}
	})
}

func TestOnlyALastingHolderOfALeaseIsEnded(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	admin := connect(t, dsn)
	var blockers []blocker
	begin := func(sql string) (conn *pgx.Conn, where string) {
		conn = connect(t, dsn)
		transaction, err := queryValue(t.Context(), conn, `BEGIN; `+sql+`; SELECT virtualtransaction FROM pg_locks WHERE pid = pg_backend_pid() LIMIT 1`)
		must(t, err)
		blockers = append(blockers, blocker{Transaction: transaction})
		return conn, fmt.Sprint(`pg_stat_activity WHERE pid = `, conn.PgConn().PID())
	}
	const lock = `SELECT FROM surehook.nodes FOR KEY SHARE`
	holder, holding := begin(lock)
	application, _ := begin(`SELECT FROM surehook.nodes; SELECT pg_advisory_xact_lock(1)`) // enqueue reads the nodes
	waiter, waiting := begin(lock)
	waited := inBackground(func() error {
		_, err := waiter.Exec(t.Context(), `SELECT pg_advisory_xact_lock(1)`)
		return err
	})
	testkit.WaitFor(t, time.Minute, "the call to wait", func() bool { return countOf(t, admin, waiting+` AND wait_event = 'advisory'`) == 1 })

	must(t, s.endLeaseHolders(t.Context(), blockers, time.Hour))
	if err := holder.Ping(t.Context()); err != nil {
		t.Errorf("a recent transaction was ended, want it to continue: %v", err)
	}

	must(t, s.endLeaseHolders(t.Context(), blockers, 0))
	testkit.WaitFor(t, time.Minute, "the holder's session to end", func() bool { return countOf(t, admin, holding) == 0 })
	if _, err := application.Exec(t.Context(), `COMMIT`); err != nil {
		t.Errorf("a transaction that only reads the nodes was ended, want it to commit: %v", err)
	}
	if err := <-waited; err != nil {
		t.Errorf("a transaction that waited for a lock was ended, want it to continue: %v", err)
	}
}

// mute is a connection on which nothing that is sent arrives.
type mute struct{ net.Conn }

func (mute) Write(p []byte) (int, error) { return len(p), nil }

func TestOnlyASilentConnectionIsClosed(t *testing.T) {
	t.Parallel()
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	_, unlock := holdLock(t, dsn, `SELECT pg_advisory_xact_lock(1)`)
	waiting := inBackground(func() error { return s.maintain(t.Context(), `SELECT pg_advisory_xact_lock(1)`) })
	admin := connect(t, dsn)
	testkit.WaitFor(t, time.Minute, "the call to wait", func() bool {
		return countOf(t, admin, `pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'`) == 1
	})
	conn, err := s.pool.Acquire(t.Context())
	must(t, err)
	sock := socketOf(conn.Conn().PgConn())
	sock.Conn = mute{sock.Conn}
	silent := inBackground(func() error {
		defer conn.Release()
		return conn.Ping(t.Context())
	})
	testkit.WaitFor(t, time.Minute, "the silent call to fail", func() bool {
		_ = s.closeSilentConnections(t.Context(), 0) // without a delay, this can end the store's own work
		return len(silent) > 0
	})
	unlock()
	must(t, <-waiting)
}

// lateWriter is a connection that calls a function before Write returns.
type lateWriter struct {
	net.Conn
	afterWrite *atomic.Pointer[func()]
}

func (c lateWriter) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if f := c.afterWrite.Swap(nil); f != nil {
		(*f)()
	}
	return n, err
}

func TestAnIdleConnectionIsNotSilentAfterASlowWrite(t *testing.T) {
	t.Parallel()
	s, err := dial(t.Context(), migrated(t), Options{}) // without the jobs, which would use the connection
	must(t, err)
	defer s.cancel()
	defer s.pool.Close()
	var afterWrite atomic.Pointer[func()]
	s.base.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return lateWriter{conn, &afterWrite}, err
	}
	conn, err := s.pool.Acquire(t.Context())
	must(t, err)
	sock := socketOf(conn.Conn().PgConn())
	defer conn.Release()
	before := sock.ended.Load()
	afterWrite.Store(new(func() {
		testkit.WaitFor(t, time.Minute, "pgx to read the response, and to begin another read", func() bool {
			ended := sock.ended.Load()
			return ended > before && sock.begun.Load() == ended+2
		})
	}))
	must(t, conn.Ping(t.Context()))
	conn.Release()
	if sock.begun.Load() == sock.ended.Load() {
		t.Fatal("no read is in progress, want pgx to have left one")
	}
	for range 2 {
		if stuck := s.sockets.Load().stuck(); len(stuck) > 0 {
			t.Fatalf("%d connections count as stuck, want none while no call waits", len(stuck))
		}
	}
}

func TestSessionsHaveTCPTimeouts(t *testing.T) {
	t.Parallel()
	s := reopenable(t, migrated(t), Options{})()
	got, err := find(t.Context(), s, "settings", pgx.RowTo[string], `SELECT current_setting('tcp_keepalives_idle') || ' ' || current_setting('tcp_user_timeout')`)
	must(t, err)
	if want := "30 60000"; got != want {
		t.Errorf("the keepalive delay and the user timeout are %s, want %s", got, want)
	}
}
