package api_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/api"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

const adminKey = "test-admin-key-0123456789"

// site is the API over a real engine on a real file.
type site struct {
	t     testing.TB
	e     *engine.Engine
	store storage.Store
	h     http.Handler
	dir   string
	doc   *document // every answer is held against it
}

func open(t testing.TB, with ...func(*engine.Options)) *site {
	t.Helper()
	dir := t.TempDir()
	store, err := sqlite.Open(t.Context(), enginetest.MigratedFile(t, dir), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s := openOn(t, store, with...)
	s.dir = dir
	return s
}

// newSite is open on the store that dsn selects.
func newSite(t *testing.T, dsn string, with ...func(*engine.Options)) *site {
	t.Helper()
	if dsn == "" {
		return open(t, with...)
	}
	store, err := postgres.Open(t.Context(), dsn, postgres.Options{MaxConns: 4}) // the lowest --database-conns
	if err != nil {
		t.Fatal(err)
	}
	return openOn(t, store, with...)
}

// noNames resolves nothing, so that no test reaches a DNS server or a real host.
type noNames struct{}

func (noNames) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func openOn(t testing.TB, store storage.Store, with ...func(*engine.Options)) *site {
	t.Helper()
	opt := engine.Options{Store: store, MasterKeys: [][]byte{bytes.Repeat([]byte{7}, 32)},
		AllowNetworks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Resolver: noNames{}, Entropy: enginetest.Entropy(t)}
	for _, f := range with {
		f(&opt)
	}
	e, err := engine.New(opt)
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := e.Stop(ctx); err != nil {
			t.Error(err)
		}
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	if _, _, err := api.EnsureAdminKey(t.Context(), e, adminKey); err != nil {
		t.Fatal(err)
	}
	s := &site{t: t, e: e, store: store}
	s.h = api.New(api.Options{Engine: e, Version: "test", Logger: slog.New(slog.DiscardHandler), Sources: enginetest.SourcesWithOutbox(t, e)})
	s.doc = readDocument(t, s.h)
	return s
}

// files lists what the store keeps on the disk.
func (s *site) files() []string {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.dir, "surehook.db*"))
	if err != nil || len(files) < 2 {
		s.t.Fatal(files, err)
	}
	return files
}

// until repeats a question until it has the right answer.
func (s *site) until(what string, right func() bool) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); !right(); {
		if time.Now().After(end) {
			s.t.Fatalf("never: %s", what)
		}
	}
}

// status waits for what becomes of an event at its one endpoint.
func (s *site) status(event, want string) {
	s.t.Helper()
	s.until(event+" is "+want, func() bool {
		var d struct {
			Items []struct {
				Status string
				Replay string `json:"replay_status"`
			}
		}
		s.admin("GET", "/v1/events/"+event+"/deliveries", "").into(&d)
		return len(d.Items) == 1 && cmp.Or(d.Items[0].Replay, d.Items[0].Status) == want
	})
}

// publish stores an event and gives its id.
func (s *site) publish(body string) string {
	s.t.Helper()
	a := s.admin("POST", "/v1/events", body)
	if a.Status != http.StatusAccepted {
		s.t.Fatalf("%d %s", a.Status, a.Raw)
	}
	return a.field("id").(string)
}

// answer is what came back.
type answer struct {
	t      testing.TB
	Status int
	Header http.Header
	Raw    []byte
}

func (a answer) into(v any) {
	a.t.Helper()
	if err := json.Unmarshal(a.Raw, v); err != nil {
		a.t.Fatalf("%v: %s", err, a.Raw)
	}
}

func (a answer) field(name string) any {
	a.t.Helper()
	var m map[string]any
	a.into(&m)
	return m[name]
}

// refused checks a problem's status, code and the field that it names.
func (a answer) refused(status int, code surehook.ErrorCode, path string) {
	a.t.Helper()
	var p struct {
		Status    int                   `json:"status"`
		Code      surehook.ErrorCode    `json:"code"`
		Errors    []surehook.FieldError `json:"errors"`
		RequestID string                `json:"request_id"`
	}
	a.into(&p)
	if a.Status != status || p.Code != code || p.Status != status || p.RequestID == "" {
		a.t.Errorf("got %d %s, want %d %s: %s", a.Status, p.Code, status, code, a.Raw)
	}
	if ct := a.Header.Get("Content-Type"); ct != "application/problem+json" {
		a.t.Errorf("content type %q", ct)
	}
	if path != "" && !slices.ContainsFunc(p.Errors, func(f surehook.FieldError) bool { return f.Path == path }) {
		a.t.Errorf("want field %q: %s", path, a.Raw)
	}
}

func (s *site) do(key, method, path, body string, header ...string) answer {
	s.t.Helper()
	req := httptest.NewRequestWithContext(s.t.Context(), method, path, strings.NewReader(body))
	if key != "" {
		req.Header.Set("Authorization", "Bearer "+key)
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	s.h.ServeHTTP(w, req)
	s.doc.check(s.t, req, w)
	return answer{s.t, w.Code, w.Result().Header, w.Body.Bytes()}
}

func (s *site) admin(method, path, body string, header ...string) answer {
	s.t.Helper()
	return s.do(adminKey, method, path, body, header...)
}

// key makes an API key.
func (s *site) key(tenant string, perms ...string) string {
	s.t.Helper()
	b, err := json.Marshal(apikeys.KeyInput{TenantID: tenant, Permissions: perms, Name: "test"})
	if err != nil {
		s.t.Fatal(err)
	}
	a := s.admin("POST", "/v1/keys", testkit.Scoped(string(b)))
	if a.Status != http.StatusCreated {
		s.t.Fatalf("%d %s", a.Status, a.Raw)
	}
	return a.field("key").(string)
}

// hook registers an endpoint and gives its id.
func (s *site) hook(body string) string {
	s.t.Helper()
	a := s.admin("POST", "/v1/webhooks", testkit.Scoped(body))
	if a.Status != http.StatusCreated {
		s.t.Fatalf("%d %s", a.Status, a.Raw)
	}
	return a.field("id").(string)
}
