package postgres

import (
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestNoListenStaysOnAPoolersSessions(t *testing.T) {
	t.Parallel()
	direct := migrated(t)
	pooler := pgserver.Pooler(t, direct)
	h := listening(t, pooler, Options{})
	testkit.WaitFor(t, time.Minute, "polling", func() bool { return h.said("notifications are not arriving") > 0 })
	h.die()
	// Open transactions occupy every session that the pooler has.
	for range countOf(t, connect(t, direct), `pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'`) {
		channel, err := queryValue(t.Context(), connect(t, pooler), `BEGIN; SELECT pg_listening_channels()`)
		must(t, err)
		if channel != "" {
			t.Errorf("a shared session listens on %s, want none to listen", channel)
		}
	}
}

func TestAnExclusiveSessionBehindAPoolerMayListen(t *testing.T) {
	t.Parallel()
	s := reopenable(t, migrated(t), Options{})()
	conn, err := s.connectListener(t.Context())
	must(t, err)
	defer func() { must(t, conn.Close(t.Context())) }()
	socketOf(conn.PgConn()).backend = "" // as behind a pooler in session mode
	if shared, err := s.sharesSession(t.Context(), conn); shared || err != nil {
		t.Errorf("shared is %t with the error %v, want false and none", shared, err)
	}
}

// Other notifications prove nothing: a pooler forwards those that arrive during a statement.
func TestANodePollsWheneverItsEchoFails(t *testing.T) {
	t.Parallel() // it mostly waits
	elsewhere := pgserver.Database(t)
	h := listening(t, migrated(t), Options{ListenDSN: elsewhere, listenCheck: 100 * time.Millisecond})
	conn := connect(t, elsewhere)
	h.flusher.hears.Store(true) // as after an earlier echo
	testkit.WaitFor(t, time.Minute, "polling", func() bool {
		_, err := conn.Exec(t.Context(), `NOTIFY surehook, 'config'`)
		must(t, err)
		return h.said("notifications are not arriving") > 0
	})
	if h.flusher.wanted(true) {
		t.Error("the node wants to delay its successes, although it cannot hear flush requests")
	}
	for range 3 {
		h.next("a poll", everything)
	}
}
