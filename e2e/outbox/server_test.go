package outbox_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/alerttest"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/nodetest"
)

// server is Surehook in this process, with one outbox source named shop. Its first five
// fields may be changed while it is stopped.
type server struct {
	url    string   // of the application's database; empty for no sources file
	fields string   // further fields of the source, as the inside of a YAML flow mapping
	env    []string // further settings
	others string   // further entries of the sources file

	reconnect  time.Duration // 0 for the default
	noEndpoint bool          // start does not create the endpoint without which a new store takes no row

	t     *testing.T
	data  string
	store *storeGate
	log   testkit.Buffer
	app   *app.App
}

// newServer returns a server on a new SQLite store. It is not started yet.
func newServer(t *testing.T, url string) *server {
	t.Helper()
	s := newNode(t, url, "")
	enginetest.MigratedFile(t, s.data)
	return s
}

// newNode is newServer for the PostgreSQL store at dsn.
func newNode(t *testing.T, url, dsn string) *server {
	t.Helper()
	s := &server{t: t, url: url, data: t.TempDir(), store: newStoreGate()}
	if dsn != "" {
		s.env = []string{"SUREHOOK_DATABASE=" + dsn}
	}
	t.Cleanup(func() {
		s.store.release()
		s.stop()
		if t.Failed() {
			t.Logf("the server's log:\n%.6000s", s.log.String())
		}
	})
	return s
}

func (s *server) config() config.Config {
	s.t.Helper()
	sources := filepath.Join(s.t.TempDir(), "sources.yaml")
	text := fmt.Sprintf("sources:\n  - {name: shop, type: outbox, url_env: SHOP_DB, %s}\n", s.fields)
	check(s.t, os.WriteFile(sources, []byte(text+s.others), 0o600))
	env := []string{
		"SHOP_DB=" + s.url,
		"SUREHOOK_DATA=" + s.data,
		"SUREHOOK_LISTEN=127.0.0.1:0",
		"SUREHOOK_ADMIN_KEY=" + nodetest.AdminKey,
		"SUREHOOK_MASTER_KEY=" + nodetest.MasterKey,
		"SUREHOOK_ALLOW_NETWORKS=127.0.0.0/8",
		"SUREHOOK_DATABASE_RESERVE=false",
		"SUREHOOK_DATABASE_CONNS=4",
		"SUREHOOK_CONSOLE=false",
	}
	if s.url != "" {
		env = append(env, "SUREHOOK_SOURCES="+sources)
	}
	cfg, err := config.Load(config.Source{Environ: append(env, s.env...), ReadSources: true})
	check(s.t, err)
	return cfg
}

func (s *server) start() *server {
	s.t.Helper()
	gate := func(o *engine.Options) { o.Store = gatedStore{Store: o.Store.(storage.Store), gate: s.store} }
	var err error
	s.app, err = app.Start(s.t.Context(), s.config(), apptest.Seeded(s.t, app.Options{Log: &s.log, Engine: gate, OutboxReconnect: s.reconnect}))
	check(s.t, err)
	if !s.noEndpoint {
		s.ensureEndpoint()
	}
	return s
}

// ensureEndpoint gives the store an endpoint that gets no event, unless it has an endpoint.
func (s *server) ensureEndpoint() {
	s.t.Helper()
	if len(s.get("/v1/webhooks").Get("items").Array()) == 0 {
		s.call(http.MethodPost, "/v1/webhooks", `{"tenant_id":"idle","target":"pull","event_types":["never"]}`)
	}
}

func (s *server) stop() {
	s.t.Helper()
	if s.app == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := s.app.Stop(ctx); err != nil {
		s.t.Errorf("stopping the server: %v", err)
	}
	s.app = nil
}

func (s *server) addr() string { return s.app.Addr.String() }

// request returns the status and the body of a response from the API.
func (s *server) request(method, path, body string) (int, gjson.Result) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.addr()+path, strings.NewReader(body))
	check(s.t, err)
	req.Header.Set("Authorization", "Bearer "+nodetest.AdminKey)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	check(s.t, err)
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	check(s.t, err)
	return res.StatusCode, gjson.ParseBytes(text)
}

// call is request for a request that must succeed.
func (s *server) call(method, path, body string) gjson.Result {
	s.t.Helper()
	status, response := s.request(method, path, body)
	if status >= http.StatusMultipleChoices {
		s.t.Fatalf("%s %s returned %d, want success: %s", method, path, status, response.Raw)
	}
	return response
}

func (s *server) get(path string) gjson.Result {
	s.t.Helper()
	return s.call(http.MethodGet, path, "")
}

// list returns the items of all pages of a listing.
func (s *server) list(path string, pageSize int) []gjson.Result {
	s.t.Helper()
	var items []gjson.Result
	for cursor := ""; ; {
		page := s.get(fmt.Sprintf("%s?limit=%d&cursor=%s", path, pageSize, cursor))
		items = append(items, page.Get("items").Array()...)
		cursor = page.Get("next").Str
		if cursor == "" {
			return items
		}
	}
}

// expectEvents checks the types of all stored events, in any order.
func (s *server) expectEvents(types ...string) {
	s.t.Helper()
	var stored []string
	for _, event := range s.list("/v1/events", 100) {
		stored = append(stored, event.Get("type").Str)
	}
	slices.Sort(stored)
	if want := slices.Sorted(slices.Values(types)); !slices.Equal(stored, want) {
		s.t.Fatalf("the stored events have the types %q, want %q", stored, want)
	}
}

// status returns the source's entry in GET /v1/sources.
func (s *server) status() gjson.Result {
	s.t.Helper()
	return s.get("/v1/sources").Get("items.0")
}

// awaitStatus returns the source's status once it satisfies a condition.
func (s *server) awaitStatus(want string, satisfied func(status gjson.Result) bool) gjson.Result {
	s.t.Helper()
	var status gjson.Result
	if !eventually(func() bool {
		status = s.status()
		return satisfied(status)
	}) {
		s.t.Fatalf("the source's status is %s, want %s", status.Raw, want)
	}
	return status
}

// await waits until a field of the source's status has a value.
func (s *server) await(field string, value any) gjson.Result {
	s.t.Helper()
	want := fmt.Sprint(value)
	return s.awaitStatus(field+" = "+want, func(status gjson.Result) bool { return status.Get(field).String() == want })
}

// awaitWarning waits for a warning that contains a text, in any letter case.
func (s *server) awaitWarning(text string) gjson.Result {
	s.t.Helper()
	return s.awaitStatus(fmt.Sprintf("a warning with %q", text), func(status gjson.Result) bool {
		return containsFold(status.Get("warning").Str, text)
	})
}

// metric returns the value of a series, and whether the server has it.
func (s *server) metric(series string) (float64, bool) {
	s.t.Helper()
	_, rest, found := strings.Cut(alerttest.Metrics(s.t, s.addr()), "\n"+series+" ")
	if !found {
		return 0, false
	}
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	check(s.t, err)
	return value, true
}

// awaitMetric waits until the source's series of a metric has a value.
func (s *server) awaitMetric(name string, want float64) {
	s.t.Helper()
	var value float64
	var found bool
	if !eventually(func() bool {
		value, found = s.metric(name + `{source="shop"}`)
		return found && value == want
	}) {
		s.t.Fatalf("%s is %v (present: %v), want %v", name, value, found, want)
	}
}

// awaitFailure waits until the status and the metrics show a failure whose error contains a text.
func (s *server) awaitFailure(state, reason, text string) {
	s.t.Helper()
	want := fmt.Sprintf("the state %s, an error with %q, and the reason %s in the metrics", state, text, reason)
	s.awaitStatus(want, func(status gjson.Result) bool {
		if status.Get("state").Str != state {
			return false
		}
		if !containsFold(status.Get("last_error").Str, text) {
			return false
		}
		value, _ := s.metric(fmt.Sprintf(`surehook_source_failure{reason=%q,source="shop"}`, reason))
		return value == 1
	})
}

// awaitProblems waits until GET /v1/problems has exactly these codes for the source.
func (s *server) awaitProblems(want ...string) {
	s.t.Helper()
	var codes []string
	if !eventually(func() bool {
		codes = nil
		for _, code := range s.get("/v1/problems").Get(`items.#(source=="shop")#.code`).Array() {
			codes = append(codes, code.Str)
		}
		return slices.Equal(codes, want)
	}) {
		s.t.Fatalf("the source's problems are %q, want %q", codes, want)
	}
}

// eventually is testkit.Eventually with longer pauses. Many of these waits last for seconds,
// and each check is a request or a query.
func eventually(condition func() bool) bool {
	start := time.Now()
	for !condition() {
		elapsed := time.Since(start)
		if elapsed > patience {
			return false
		}
		<-time.After(min(10*time.Millisecond+elapsed/4, 400*time.Millisecond))
	}
	return true
}

func containsFold(text, part string) bool {
	return strings.Contains(strings.ToLower(text), strings.ToLower(part))
}
