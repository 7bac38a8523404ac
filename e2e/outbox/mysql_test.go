package outbox_test

import (
	"database/sql"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// TestMySQLServerSettings runs its subtests in order, because they change or measure the
// whole server. Its defaults are ones that Surehook has to override.
func TestMySQLServerSettings(t *testing.T) {
	t.Parallel()
	c := newCertificate(t)
	server := mysqlserver.New(t, "--ssl-cert="+c.file, "--ssl-key="+c.keyFile, "--log-bin=binlog", "--server-id=1", "--binlog-format=ROW",
		"--character-set-server=latin1", "--transaction-isolation=READ-UNCOMMITTED", "--default-time-zone=+09:00")
	for _, step := range []struct {
		name string
		test func(t *testing.T, db *table)
	}{
		{"defaults", testMySQLDefaults},
		{"read_only", testMySQLReadOnly},
		{"retry on a replica", testMySQLRetryOnAReplica},
		{"statement replication", testMySQLStatementReplication},
		{"socket", testMySQLSocket},
		{"idle", testIdleReaderDoesNotWrite},
		{"refused rows", testPollsSkipRefusedRows},
		{"grants to PUBLIC", testMySQLPublicGrants},
		{"TLS", func(t *testing.T, db *table) { testMySQLOverTLS(t, db, c) }},
	} {
		t.Run(step.name, func(t *testing.T) { step.test(t, newTable(t, outboxtest.OnMySQL(t, server))) })
	}
}

func testMySQLDefaults(t *testing.T, db *table) {
	abandoned := db.begin(sql.LevelDefault)
	abandoned.insert(event("abandoned"))
	db.Insert(`{"id":"emoji","type":"emoji","data":"🙂"}`)
	s := newServer(t, changeURL(t, db.URL, func(u *url.URL) { u.Scheme = "mariadb" })).start()
	s.store.awaitCount(t, "emoji", 1)
	check(t, abandoned.Rollback())
	db.awaitEmpty()
	s.expectEvents("emoji")
	if got, want := s.get("/v1/events/emoji").Get("data").Raw, `"🙂"`; got != want {
		t.Errorf("the event's data is %s, want %s", got, want)
	}
}

func testMySQLReadOnly(t *testing.T, db *table) {
	db.Insert(event("waiting"))
	reader := db.readerURL(readerPrivileges...)
	db.Exec("SET GLOBAL read_only = ON")
	wrongSetup{url: reader, reason: "setup", remedy: "primary", correct: db.running("SET GLOBAL read_only = OFF")}.expectStopsUntilCorrected(t, db)
}

// The server would let an administrator write.
func testMySQLRetryOnAReplica(t *testing.T, db *table) {
	db.Exec("INSERT INTO surehook_outbox (event, error) VALUES ('', 'refused earlier')")
	db.Exec("SET GLOBAL read_only = ON")
	defer db.Exec("SET GLOBAL read_only = OFF")
	s := newServer(t, db.URL).start()
	if status, body := s.request(http.MethodPost, "/v1/sources/shop/reprocess", "{}"); status != http.StatusServiceUnavailable {
		t.Errorf("reprocessing got %d and %s, want 503", status, body.Raw)
	}
	db.expectRows(0, 1)
}

func testMySQLStatementReplication(t *testing.T, db *table) {
	db.Insert(event("waiting"))
	reader := db.readerURL(readerPrivileges...)
	db.Exec("SET GLOBAL binlog_format = STATEMENT")
	wrongSetup{url: reader, reason: "setup", remedy: "binlog_format", correct: db.running("SET GLOBAL binlog_format = ROW")}.expectStopsUntilCorrected(t, db)
}

func testMySQLOverTLS(t *testing.T, db *table, c certificate) {
	reader := db.readerURL(readerPrivileges...)
	db.Exec("ALTER USER " + db.reader() + " REQUIRE SSL")
	checkTLS(t, db, c, reader, "ssl-mode=REQUIRED")

	db.Insert(event("waiting"))
	for _, mode := range []string{"DISABLED", "VERIFY_IDENTITY"} {
		s := newServer(t, reader+"?ssl-mode="+mode).start()
		s.await("state", "disconnected")
		s.stop()
	}
	db.expectRows(1, 0)
	newServer(t, reader).start() // the default prefers TLS
	db.awaitEmpty()
}

func testMySQLSocket(t *testing.T, db *table) {
	// A link keeps the path short enough for a socket.
	socket := filepath.Join(shortLink(t, db.texts("SELECT @@datadir")[0]), "socket")
	db.Insert(event("waiting"))
	s := newServer(t, changeURL(t, db.URL, func(u *url.URL) {
		u.Host = testkit.FreeAddr(t) // it refuses connections
		u.RawQuery = url.Values{"socket": {socket}}.Encode()
	})).start()
	db.awaitEmpty()
	s.expectEvents("waiting")
}

func shortLink(t *testing.T, target string) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "link")
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	link := filepath.Join(dir, "data")
	check(t, os.Symlink(target, link))
	return link
}
