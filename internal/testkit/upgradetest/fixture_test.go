package upgradetest

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/move"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/server/svix"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

// These values match testdata/generate.py.
const (
	adminKey      = "upgrade-test-admin-key"
	signingSecret = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
)

// Each release has a directory in testdata.
const (
	firstRelease  = "f8126b0"
	secondRelease = "d35415f"
	thirdRelease  = "7a427bb"
	fourthRelease = "d9fcbe2"
	fifthRelease  = "809df73"
	sixthRelease  = "a1bdc03"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFixture(t *testing.T, release, name string) []byte {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", release, name+".gz"))
	check(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	check(t, err)
	content, err := io.ReadAll(r)
	check(t, err)
	return content
}

func oldSQLite(t *testing.T, release string) (path string) {
	path = filepath.Join(t.TempDir(), "surehook.db")
	check(t, os.WriteFile(path, readFixture(t, release, "sqlite.db"), 0o600))
	return path
}

func restoredSQLite(t *testing.T, release string) (path string) {
	backup, path := filepath.Join(t.TempDir(), "backup.db"), filepath.Join(t.TempDir(), "surehook.db")
	check(t, sqlite.BackupFile(t.Context(), oldSQLite(t, release), backup, nil))
	_, err := sqlite.RestoreFile(t.Context(), backup, path, false, nil)
	check(t, err)
	return path
}

func oldPostgres(t *testing.T, release string) (dsn string) {
	dsn = pgserver.Database(t)
	conn, err := pgx.Connect(t.Context(), dsn)
	check(t, err)
	_, err = conn.Exec(t.Context(), string(readFixture(t, release, "postgres.sql")))
	check(t, err)
	check(t, conn.Close(t.Context()))
	return dsn
}

func movedToPostgres(t *testing.T, release string) (dsn string) {
	dsn = pgserver.Database(t)
	src, err := sqlite.OpenSource(t.Context(), oldSQLite(t, release), sqlite.Options{})
	check(t, err)
	dst, err := postgres.OpenTarget(t.Context(), dsn, postgres.Options{})
	check(t, err)
	defer dst.Close()
	_, err = move.Run(t.Context(), src, dst, nil)
	check(t, err)
	check(t, src.Close())
	return dsn
}

// server is this version running on a released version's data.
type server struct {
	Endpoints map[string]string // IDs by name
	Responses map[string]any    // the released version's responses by path
	TLS       *tlsFixture       // nil for the first release

	handler   http.Handler
	receiver  *receivertest.Receiver
	tlsEvents sync.Map // IDs of the events that the TLS receiver got
}

// eachRelease runs a test on every upgrade from every release.
func eachRelease(t *testing.T, opt engine.Options, test func(*testing.T, *server)) {
	for _, release := range []string{firstRelease, secondRelease, thirdRelease, fourthRelease, fifthRelease, sixthRelease} {
		t.Run(release, func(t *testing.T) { eachUpgrade(t, release, opt, test) })
	}
}

// eachUpgrade runs a test for each way in which a release's data reaches this version.
func eachUpgrade(t *testing.T, release string, opt engine.Options, test func(*testing.T, *server)) {
	openSQLite := func(ctx context.Context, path string) (storage.Store, error) {
		return sqlite.Open(ctx, path, sqlite.Options{})
	}
	openPostgres := func(ctx context.Context, dsn string) (storage.Store, error) {
		return postgres.Open(ctx, dsn, postgres.Options{})
	}
	for _, c := range []struct {
		name, responses string
		prepare         func(*testing.T, string) string
		open            func(context.Context, string) (storage.Store, error)
		tier            testkit.Tier
	}{
		{"SQLite", "sqlite.json", oldSQLite, openSQLite, testkit.Basic},
		{"backup", "sqlite.json", restoredSQLite, openSQLite, testkit.All},
		{"PostgreSQL", "postgres.json", oldPostgres, openPostgres, testkit.Basic},
		{"migrate-store", "sqlite.json", movedToPostgres, openPostgres, testkit.All},
	} {
		t.Run(c.name, func(t *testing.T) {
			testkit.Require(t, c.tier, "slow")
			store, err := c.open(t.Context(), c.prepare(t, release))
			check(t, err)
			t.Cleanup(func() { check(t, store.Close()) })
			s := new(server)
			check(t, json.Unmarshal(readFixture(t, release, c.responses), s))
			s.start(t, store, opt)
			test(t, s)
		})
	}
}

// start runs an engine without retention or a replay window, because the data is
// years old. All requests go to the test's receivers, whatever port was stored.
func (s *server) start(t *testing.T, store storage.Store, opt engine.Options) {
	s.receiver = receivertest.New(t, respond)
	addresses := map[uint16]string{}
	if s.TLS != nil {
		addresses[s.TLS.Port] = s.startTLSReceiver(t)
	}
	opt.Store, opt.MasterKeys, opt.ReplayWindow = store, [][]byte{bytes.Repeat([]byte{7}, 32)}, -1
	opt.Retain = -1
	opt.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	opt.Dial = func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
		address := cmp.Or(addresses[to.Port()], strings.TrimPrefix(s.receiver.URL, "http://"))
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	e := enginetest.Start(t, opt)
	check(t, e.Resume(t.Context(), engine.Actor{})) // a restored backup starts paused
	logger := slog.New(slog.DiscardHandler)
	h := api.New(api.Options{Engine: e, Logger: logger})
	t.Cleanup(func() { h.Close(context.Background()) })
	parts := h.Service()
	s.handler = svix.New(svix.Options{UseCases: parts.Svix, Auth: parts.Auth, Admission: parts.Admission, Saved: parts.Saved, EventTypes: parts.EventTypes,
		Ready: parts.Status.Ready, Logger: logger, ReadBody: h.ReadBody, Refused: func(string) {}, Next: h})
}

func (s *server) webhook(name string) string { return "/v1/webhooks/" + s.Endpoints[name] }

func (s *server) request(method, path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+adminKey)
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	return w
}

func (s *server) call(t *testing.T, method, path, body string) (response map[string]any) {
	t.Helper()
	w := s.request(method, path, body)
	if w.Code >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	check(t, json.Unmarshal(w.Body.Bytes(), &response))
	return response
}
