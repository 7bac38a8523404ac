package growthtest

import (
	"context"
	"database/sql"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/ncruces/go-sqlite3/driver"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/sqlite"
)

// site is a server with direct access to its database.
type site struct {
	t        *testing.T
	db       *sql.DB
	postgres bool
	cfg      config.Config
	app      *app.App
	url      string
	admin    string
	receiver string
	now      int64 // Unix milliseconds
}

func startSite(t *testing.T, postgres bool) *site {
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	s := &site{t: t, postgres: postgres, receiver: receiver.URL, now: time.Now().UnixMilli()}
	cfg := config.Default()
	cfg.Listen = "127.0.0.1:0"
	cfg.Data = t.TempDir()
	cfg.AllowNetworks = enginetest.Loopback()
	cfg.MasterKey = strings.Repeat("B", 42) + "A="
	cfg.GHCommand = "off"
	cfg.Sources = []source.Config{{Name: "pay", Type: source.TypeWebhook, Webhook: &source.Webhook{Provider: "github", Secrets: []source.Secret{"secret"}}}}
	cfg.Retain = 400 * 24 * time.Hour
	if postgres {
		cfg.Database = s.startPostgres()
	} else {
		s.createSQLite(filepath.Join(cfg.Data, app.StoreFile))
	}
	s.cfg = cfg
	s.start()
	t.Cleanup(func() { s.check(s.app.Stop(context.Background())) })
	s.admin = s.app.AdminKey
	return s
}

func (s *site) start() {
	a, err := app.Start(s.t.Context(), s.cfg, app.Options{Log: io.Discard})
	s.check(err)
	s.app = a
	s.url = "http://" + a.Addr.String()
}

// stopDelivering restarts the server without a dispatcher, whose queries would be counted.
func (s *site) stopDelivering() {
	s.check(s.app.Stop(s.t.Context()))
	s.cfg.Deliver = false
	s.cfg.Sources = nil // so would their reports; they stay listed
	s.start()
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) connect(driver, dsn string) {
	db, err := sql.Open(driver, dsn)
	s.check(err)
	s.t.Cleanup(func() { _ = db.Close() })
	s.db = db
}

func (s *site) startPostgres() (dsn string) {
	server, err := pgserver.Start(s.t.Context(), pgserver.Config{Settings: map[string]string{
		"shared_preload_libraries": "pg_stat_statements", "fsync": "off", "autovacuum": "off"}})
	s.check(err)
	s.t.Cleanup(func() { s.check(server.Close()) })
	dsn = server.DSN("postgres")
	s.connect("pgx", dsn+"&search_path=surehook")
	s.exec(`CREATE EXTENSION pg_stat_statements SCHEMA public`)
	return dsn
}

// createSQLite starts the keys where PostgreSQL's are, which leaves room for a history.
func (s *site) createSQLite(path string) {
	store, err := sqlite.Open(s.t.Context(), path, sqlite.Options{})
	s.check(err)
	s.check(store.Close())
	s.connect("sqlite3", "file:"+path)
	s.exec(`UPDATE counters SET value = %d WHERE name = 'key'`, keyAt(s.now))
}

func (s *site) cost() cost {
	if s.postgres {
		return postgresCost(s.t, s.db)
	}
	return sqliteCost()
}

// send makes a request without following redirects.
func (s *site) send(method, path, body string, header http.Header) (*http.Response, string) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	s.check(err)
	req.Header = header
	res, err := http.DefaultTransport.RoundTrip(req)
	s.check(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	s.check(err)
	return res, string(text)
}

// call uses the admin key, and returns a field of the response.
func (s *site) call(method, path, body, field string) string {
	s.t.Helper()
	res, text := s.send(method, path, body, http.Header{"Authorization": {"Bearer " + s.admin}, "Content-Type": {"application/json"}})
	if res.StatusCode >= http.StatusMultipleChoices {
		s.t.Fatalf("%s %s: %s", method, path, text)
	}
	return gjson.Get(text, field).String()
}

// signIn submits a form, and returns the session's cookie.
func (s *site) signIn(path, field, value string) string {
	res, text := s.send("POST", path, url.Values{field: {value}}.Encode(), http.Header{"Content-Type": {"application/x-www-form-urlencoded"}})
	if len(res.Cookies()) == 0 {
		s.t.Fatalf("%s: %s", path, text)
	}
	return res.Cookies()[0].Name + "=" + res.Cookies()[0].Value
}
