package upgradetest

import (
	"bytes"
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
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/move"
	"github.com/surehook/surehook/internal/server/api"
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

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFixture(t *testing.T, name string) []byte {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", "f8126b0", name+".gz"))
	check(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	check(t, err)
	content, err := io.ReadAll(r)
	check(t, err)
	return content
}

func oldSQLite(t *testing.T) (path string) {
	path = filepath.Join(t.TempDir(), "surehook.db")
	check(t, os.WriteFile(path, readFixture(t, "sqlite.db"), 0o600))
	return path
}

func restoredSQLite(t *testing.T) (path string) {
	backup, path := filepath.Join(t.TempDir(), "backup.db"), filepath.Join(t.TempDir(), "surehook.db")
	check(t, sqlite.BackupFile(t.Context(), oldSQLite(t), backup, nil))
	_, err := sqlite.RestoreFile(t.Context(), backup, path, false, nil)
	check(t, err)
	return path
}

func oldPostgres(t *testing.T) (dsn string) {
	dsn = pgserver.Database(t)
	conn, err := pgx.Connect(t.Context(), dsn)
	check(t, err)
	_, err = conn.Exec(t.Context(), string(readFixture(t, "postgres.sql")))
	check(t, err)
	check(t, conn.Close(t.Context()))
	return dsn
}

func movedToPostgres(t *testing.T) (dsn string) {
	dsn = pgserver.Database(t)
	src, err := sqlite.OpenSource(t.Context(), oldSQLite(t), sqlite.Options{})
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

	handler  http.Handler
	receiver *receivertest.Receiver
}

// eachUpgrade runs a test for each way in which old data reaches this version.
func eachUpgrade(t *testing.T, opt engine.Options, test func(*testing.T, *server)) {
	openSQLite := func(ctx context.Context, path string) (surehook.Store, error) {
		return sqlite.Open(ctx, path, sqlite.Options{})
	}
	openPostgres := func(ctx context.Context, dsn string) (surehook.Store, error) {
		return postgres.Open(ctx, dsn, postgres.Options{})
	}
	for _, c := range []struct {
		name, responses string
		prepare         func(*testing.T) string
		open            func(context.Context, string) (surehook.Store, error)
	}{
		{"SQLite", "sqlite.json", oldSQLite, openSQLite},
		{"backup", "sqlite.json", restoredSQLite, openSQLite},
		{"PostgreSQL", "postgres.json", oldPostgres, openPostgres},
		{"migrate-store", "sqlite.json", movedToPostgres, openPostgres},
	} {
		t.Run(c.name, func(t *testing.T) {
			store, err := c.open(t.Context(), c.prepare(t))
			check(t, err)
			t.Cleanup(func() { check(t, store.Close()) })
			s := start(t, store, opt)
			check(t, json.Unmarshal(readFixture(t, c.responses), s))
			test(t, s)
		})
	}
}

// start runs an engine without retention or a replay window, because the data is
// years old. All requests go to the test's receiver, whatever port was stored.
func start(t *testing.T, store surehook.Store, opt engine.Options) *server {
	r := receivertest.New(t, nil)
	opt.Store, opt.MasterKeys, opt.ReplayWindow = store, [][]byte{bytes.Repeat([]byte{7}, 32)}, -1
	opt.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	opt.Dial = func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(r.URL, "http://"))
	}
	e := enginetest.Start(t, opt)
	h := api.New(api.Options{Engine: e, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { h.Close(context.Background()) })
	return &server{handler: h, receiver: r}
}

func (s *server) webhook(name string) string { return "/v1/webhooks/" + s.Endpoints[name] }

func (s *server) call(t *testing.T, method, path, body string) (response map[string]any) {
	t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+adminKey)
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	if w.Code >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	check(t, json.Unmarshal(w.Body.Bytes(), &response))
	return response
}
