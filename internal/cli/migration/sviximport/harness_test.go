package sviximport_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/testkit/apptest"
)

const day = 24 * time.Hour

var secret = "whsec_" + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("key"), 25))

type object = map[string]any

type server struct {
	t          *testing.T
	url, token string
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func startSurehook(t *testing.T) server {
	cfg := config.Default()
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	a := apptest.Start(t, cfg, app.Options{})
	return server{t, "http://" + a.Addr.String(), a.AdminKey}
}

func (s server) call(method, path, body string) gjson.Result {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	equal(s.t, err, nil)
	req.Header = http.Header{"Authorization": {"Bearer " + s.token}, "Content-Type": {"application/json"}}
	resp, err := http.DefaultClient.Do(req)
	equal(s.t, err, nil)
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= 300 {
		s.t.Fatalf("%s %s: %s %s, %v", method, path, resp.Status, data, err)
	}
	return gjson.ParseBytes(data)
}

func (s server) get(path, query string) string {
	s.t.Helper()
	return s.call("GET", path, "").Get(query).String()
}

// importFrom runs the command, checks its exit code and that it printed no secret, and returns its output.
func (s server) importFrom(source server, code int, flags ...string) string {
	s.t.Helper()
	var out bytes.Buffer
	got := cli.Main(s.t.Context(), cli.Env{Args: append([]string{"import", "svix", "--json", "--server", s.url, "--url", source.url, "--token-file", "-"}, flags...),
		Environ: []string{"SUREHOOK_KEY=" + s.token}, Stdin: strings.NewReader("\ufeff" + source.token + "\r\n"), Stdout: &out, Stderr: &out})
	leaked := slices.ContainsFunc([]string{"planted", secret[6:], s.token, source.token}, func(text string) bool { return strings.Contains(out.String(), text) })
	if got != code || leaked {
		s.t.Fatalf("exit code %d, want %d without secrets:\n%s", got, code, &out)
	}
	return out.String()
}

// problems checks that a report lists exactly the IDs in want, each with the given text.
func problems(t *testing.T, report string, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, p := range gjson.Get(report, "problems").Array() {
		got[p.Get("id").Str] += p.Get("result").Str + ": " + p.Get("reason").Str + "\n"
	}
	for id, text := range want {
		if len(got) != len(want) || !strings.Contains(got[id], text) {
			t.Fatalf("got problems %q, want %d with %q for %s", got, len(want), text, id)
		}
	}
}

// svix imitates the read routes of Svix's server, with one application and two items per page.
type svix struct {
	server
	app string // the application's path

	mu     sync.Mutex
	lists  map[string][]object
	items  map[string]object
	faults map[string][]int // the statuses of a path's next responses
}

func startSvix(t *testing.T) *svix {
	id := svixid.New(svixid.App)
	s := &svix{app: "/api/v1/app/" + id, items: map[string]object{}, faults: map[string][]int{}, lists: map[string][]object{
		"/api/v1/app":        {{"id": id, "uid": "acme", "name": "Acme", "rateLimit": 500, "metadata": object{"a": "b"}, "createdAt": time.Now().Add(-300 * day)}},
		"/api/v1/event-type": {{"name": "old", "description": "", "archived": true, "featureFlag": "beta", "schemas": object{"1": object{"type": "object"}}}},
	}}
	listener := httptest.NewServer(s)
	t.Cleanup(listener.Close)
	s.server = server{t, listener.URL, "planted.token"}
	return s
}

func (s *svix) endpoint(url, key string, headers object, sensitive ...string) string {
	id := svixid.New(svixid.Endpoint)
	list := s.app + "/endpoint"
	s.lists[list] = append(s.lists[list], object{"id": id, "url": url, "uid": nil, "filterTypes": []string{"old", "expunged"}, "channels": nil, "createdAt": time.Now().Add(-299 * day)})
	s.lists[list+"/"+id+"/msg"] = nil
	s.items[list+"/"+id+"/secret"] = object{"key": key}
	s.items[list+"/"+id+"/headers"] = object{"headers": headers, "sensitive": sensitive}
	return id
}

// message adds a message with its status for each endpoint.
func (s *svix) message(payload string, age time.Duration, statuses map[string]int) string {
	id, at := svixid.New(svixid.Message), time.Now().Add(-age)
	s.items[s.app+"/msg/"+id] = object{"id": id, "eventId": "e." + id, "eventType": "old", "timestamp": at, "payload": json.RawMessage(payload)}
	for endpoint, status := range statuses {
		list := s.app + "/endpoint/" + endpoint + "/msg"
		s.lists[list] = append(s.lists[list], object{"id": id, "timestamp": at, "status": status, "payload": object{}})
	}
	return id
}

func (s *svix) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	path, out := r.URL.Path, json.NewEncoder(w)
	out.SetEscapeHTML(false)
	switch list, isList := s.lists[path]; {
	case r.Method != http.MethodGet || path == "/redirected":
		s.t.Errorf("the source got %s %s", r.Method, path)
	case r.Header.Get("Authorization") != "Bearer "+s.token:
		http.Error(w, fmt.Sprintf(`{"detail":%q}`, r.Header.Get("Authorization")), http.StatusUnauthorized)
	case len(s.faults[path]) > 0:
		w.Header().Set("Location", "/redirected")
		w.WriteHeader(s.faults[path][0])
		s.faults[path] = s.faults[path][1:]
	case isList:
		_ = out.Encode(page(list, r))
	case s.items[path] != nil:
		_ = out.Encode(s.items[path])
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func page(list []object, r *http.Request) object {
	q := r.URL.Query()
	before, err := time.Parse(time.RFC3339, q.Get("before"))
	if err != nil {
		before = time.Now()
	}
	list = slices.DeleteFunc(slices.Clone(list), func(o object) bool {
		at, timed := o["timestamp"].(time.Time)
		return timed && (at.After(before) || before.Sub(at) > 90*day) || q.Has("status") && q.Get("status") != fmt.Sprint(o["status"]) ||
			o["archived"] != nil && (q.Get("include_archived") != "true" || q.Get("with_content") != "true")
	})
	start, _ := strconv.Atoi(q.Get("iterator"))
	end := min(start+2, len(list))
	return object{"data": list[start:end], "iterator": strconv.Itoa(end), "done": end == len(list)}
}
