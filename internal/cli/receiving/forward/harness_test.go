package forward_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const (
	patience = time.Minute
	adminKey = "forward-admin-key-0123456789"
	tenant   = "acme"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func serverConfig(dsn string) config.Config {
	cfg := config.Default()
	cfg.Database = dsn
	cfg.AdminKey = adminKey
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	return cfg
}

// server is a Surehook server with one tenant.
type server struct {
	t     *testing.T
	url   string
	admin *client.Client
	key   string // the tenant's, with the permissions that the manual recommends
}

func startServer(t *testing.T, cfg config.Config) *server {
	return connect(t, apptest.Start(t, cfg, app.Options{Version: "1.2.3"}))
}

func connect(t *testing.T, a *app.App) *server {
	s := &server{t: t, url: "http://" + a.Addr.String()}
	var err error
	s.admin, err = client.New(s.url, adminKey)
	check(t, err)
	_, err = s.admin.PutTenant(t.Context(), tenant, client.TenantInput{})
	check(t, err)
	s.key = s.newKey("events:pull", "webhooks:manage", "read").Key
	return s
}

func (s *server) newKey(permissions ...string) client.Key {
	key, err := s.admin.CreateKey(s.t.Context(), client.KeyInput{TenantID: tenant, Permissions: permissions})
	check(s.t, err)
	return key
}

func (s *server) api(key string) *client.Client {
	api, err := client.New(s.url, key)
	check(s.t, err)
	return api
}

func (s *server) publish(id, eventType string) {
	s.t.Helper()
	_, err := s.admin.Publish(s.t.Context(), client.Event{ID: id, Type: eventType, TenantID: tenant, Owner: "order-1", Data: []byte(`{"n" : 12345678901234567890, "s":"<Łódź>"}`)})
	check(s.t, err)
}

func (s *server) endpoints() (all []client.Webhook) {
	for endpoint, err := range s.admin.Webhooks(s.t.Context(), client.WebhookFilter{}) {
		check(s.t, err)
		all = append(all, endpoint)
	}
	return all
}

func (s *server) liveSessions() (n int) {
	for session, err := range s.admin.Sessions(s.t.Context(), "") {
		check(s.t, err)
		if session.Alive {
			n++
		}
	}
	return n
}

// command is a running surehook forward.
type command struct {
	t              *testing.T
	stdout, stderr testkit.Buffer
	interrupt      context.CancelFunc
	exitCode       func() int // waits for the end
}

func (s *server) start(key string, args ...string) *command {
	ctx, cancel := context.WithCancel(s.t.Context())
	c := &command{t: s.t, interrupt: cancel}
	code := make(chan int, 1)
	c.exitCode = sync.OnceValue(func() int { return <-code })
	go func() {
		code <- cli.Main(ctx, cli.Env{Args: append([]string{"forward"}, args...), Environ: []string{"SUREHOOK_URL=" + s.url, "SUREHOOK_KEY=" + key},
			Stdin: strings.NewReader(""), Stdout: &c.stdout, Stderr: &c.stderr})
	}()
	s.t.Cleanup(func() { c.exitCode() })
	return c
}

// forward starts the command and waits until its inbox receives events.
func (s *server) forward(key, url string, flags ...string) *command {
	c := s.start(key, append(flags, url)...)
	c.await(url, 1)
	return c
}

func (c *command) output() string { return c.stdout.String() + c.stderr.String() }

func (c *command) await(text string, times int) {
	c.t.Helper()
	if !testkit.Eventually(patience, func() bool { return strings.Count(c.output(), text) >= times }) {
		c.t.Fatalf("want %q %d times in:\n%s", text, times, c.output())
	}
}

func (c *command) stop() {
	c.t.Helper()
	c.interrupt()
	equal(c.t, c.exitCode(), 0)
}

type request struct {
	header http.Header
	body   string
	method string
}

// application records requests, and passes them to a handler if it has one.
type application struct {
	t        *testing.T
	url      string
	requests chan request
}

func startApplication(t *testing.T, address string, handler http.Handler) *application {
	a := &application{t: t, requests: make(chan request, 100)}
	listener, err := net.Listen("tcp", address)
	check(t, err)
	s := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: patience, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short body fails the test's comparisons
		a.requests <- request{r.Header.Clone(), string(body), r.Method}
		if handler != nil {
			r.Body = io.NopCloser(strings.NewReader(string(body)))
			handler.ServeHTTP(w, r)
		}
	})}}
	s.Start()
	t.Cleanup(s.Close)
	a.url = s.URL + "/hook"
	return a
}

func (a *application) next() request {
	a.t.Helper()
	select {
	case r := <-a.requests:
		return r
	case <-time.After(patience):
		a.t.Fatal("no request arrived")
		return request{}
	}
}

// expect checks the IDs of the next requests.
func (a *application) expect(ids ...string) {
	a.t.Helper()
	for _, id := range ids {
		equal(a.t, a.next().header.Get("webhook-id"), id)
	}
}
