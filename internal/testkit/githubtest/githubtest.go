// Package githubtest is a small stateful GitHub for tests. Each action, such as a push or
// a review, changes what the API serves and sends the webhooks that GitHub would send.
// The real gh reaches the API through a Unix socket, whatever host it is asked for.
package githubtest

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Token is the only token that the API accepts.
const Token = "github_pat_dummy" //nolint:gosec // a dummy

// Author opens, pushes to and merges all pull requests.
const Author = "octocat"

// object is a JSON object.
type object = map[string]any

// GitHub is one GitHub host. Call its actions from the test's goroutine.
type GitHub struct {
	t         testing.TB
	host      string
	configDir string
	proxyURL  string

	mu           sync.Mutex
	clock        time.Time
	lastID       int64
	repositories []*Repository
	names        map[string]*Repository // current and former names, in lower case
	denied       []string
	requests     []Request
	hook         *Webhook
	unsent       []Delivery
	sent         []Delivery
	delaying     bool
	frozen       bool
}

// Webhook configures where deliveries go.
type Webhook struct {
	URL    string
	Secret string
	Omit   []string // events that are not selected, such as "repository"
}

// Delivery is one webhook request.
type Delivery struct {
	ID    string
	Event string
	Body  []byte
}

// Request is one API request, with the status of its response.
type Request struct {
	Path   string // without /api/v3 and the query
	Status int
}

// New starts a GitHub for the host "github.com", or a GitHub Enterprise Server for any other.
func New(t testing.TB, host string) *GitHub {
	t.Helper()
	g := &GitHub{t: t, host: host, lastID: 1000, names: map[string]*Repository{}}
	dir, err := os.MkdirTemp("", "gh") //nolint:usetesting // t.TempDir can exceed the length limit of a socket's path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	g.configDir = dir

	socket := filepath.Join(dir, "api")
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	api := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(g.serve), ReadHeaderTimeout: time.Minute}}
	api.Start()
	t.Cleanup(api.Close)

	// A request that bypasses the socket ends here instead of at a real host.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("unexpected request for %s", r.Host)
		w.WriteHeader(http.StatusBadGateway)
	}))
	t.Cleanup(proxy.Close)
	g.proxyURL = proxy.URL

	config := fmt.Sprintf("version: \"1\"\nhttp_unix_socket: %s\n", socket)
	if err := os.WriteFile(filepath.Join(dir, "config.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return g
}

// Env returns the environment in which gh is logged in to this GitHub and reaches nothing else.
func (g *GitHub) Env() []string {
	env := []string{
		"GH_CONFIG_DIR=" + g.configDir,
		"XDG_STATE_HOME=" + g.configDir,
		"XDG_CACHE_HOME=" + g.configDir,
		"XDG_DATA_HOME=" + g.configDir,
		"HTTPS_PROXY=" + g.proxyURL,
		"GH_NO_UPDATE_NOTIFIER=1",
		"GH_TELEMETRY=false",
	}
	if g.enterprise() {
		return append(env, "GH_HOST="+g.host, "GH_ENTERPRISE_TOKEN="+Token)
	}
	return append(env, "GH_HOST=", "GH_TOKEN="+Token)
}

func (g *GitHub) enterprise() bool { return g.host != "github.com" }

// SendWebhooks delivers the events of all later actions. An action returns after its
// deliveries, and fails the test unless each gets 202.
func (g *GitHub) SendWebhooks(hook Webhook) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hook = &hook
}

// Deny responds to the paths that contain any of these texts as GitHub does when a
// fine-grained token lacks a permission. Such a token can never read "check-suites".
func (g *GitHub) Deny(texts ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.denied = texts
}

// Requests returns the API requests since the previous call.
func (g *GitHub) Requests() []Request {
	g.mu.Lock()
	defer g.mu.Unlock()
	requests := g.requests
	g.requests = nil
	return requests
}

// Deliveries returns all deliveries so far.
func (g *GitHub) Deliveries() []Delivery { return slices.Clone(g.sent) }

// Delay runs actions, and returns their deliveries instead of sending them.
func (g *GitHub) Delay(actions func()) []Delivery {
	first := len(g.sent)
	g.delaying = true
	actions()
	g.delaying = false
	return slices.Clone(g.sent[first:])
}

// WithinOneSecond runs actions that all get the same timestamp.
func (g *GitHub) WithinOneSecond(actions func()) {
	g.mu.Lock()
	g.clock = g.now().Add(time.Minute) // ahead of the real time, which therefore does not move it
	g.frozen = true
	g.mu.Unlock()
	actions()
	g.frozen = false
}

// Deliver sends a delivery, and returns the response body. Tests call it to redeliver.
func (g *GitHub) Deliver(d Delivery) string {
	g.t.Helper()
	request, err := http.NewRequestWithContext(g.t.Context(), http.MethodPost, g.hook.URL, bytes.NewReader(d.Body))
	if err != nil {
		g.t.Fatal(err)
	}
	mac := hmac.New(sha256.New, []byte(g.hook.Secret))
	mac.Write(d.Body)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-GitHub-Event", d.Event)
	request.Header.Set("X-GitHub-Delivery", d.ID)
	request.Header.Set("X-Hub-Signature-256", "sha256="+hex.EncodeToString(mac.Sum(nil)))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		g.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusAccepted {
		g.t.Fatalf("%s webhook: %s %s, %v", d.Event, response.Status, body, err)
	}
	return string(body)
}

// act runs an action and then sends its webhooks. GitHub's timestamps have whole seconds,
// so each action takes a second to keep their order visible.
func (g *GitHub) act(action func()) {
	g.t.Helper()
	g.mu.Lock()
	g.clock = g.now()
	action()
	if !g.frozen {
		g.clock = g.clock.Add(time.Second)
	}
	deliveries := g.unsent
	g.unsent = nil
	g.mu.Unlock()
	for _, d := range deliveries {
		g.sent = append(g.sent, d)
		if !g.delaying {
			g.Deliver(d)
		}
	}
}

func (g *GitHub) now() time.Time {
	now := time.Now().UTC().Truncate(time.Second)
	if g.clock.After(now) {
		return g.clock
	}
	return now
}

func (g *GitHub) newID() int64 {
	g.lastID++
	return g.lastID
}

// emit queues a webhook about a repository.
func (r *Repository) emit(event, sender string, fields object) {
	g := r.github
	if g.hook == nil || slices.Contains(g.hook.Omit, event) {
		return
	}
	body, err := json.Marshal(with(fields, object{"repository": r.json(), "sender": user(sender)}))
	if err != nil {
		g.t.Error(err)
	}
	id := fmt.Sprintf("delivery-%d", len(g.sent)+len(g.unsent))
	g.unsent = append(g.unsent, Delivery{ID: id, Event: event, Body: body})
}

func user(login string) object { return object{"login": login} }

// with returns a copy of base with more fields.
func with(base, more object) object {
	merged := maps.Clone(base)
	maps.Copy(merged, more)
	return merged
}

// Repository is a repository.
type Repository struct {
	github   *GitHub
	id       int64
	fullName string
	created  time.Time
	updated  time.Time
	archived bool
	deleted  bool
	pulls    []*PullRequest
	commits  map[string]*Commit
}

// CreateRepository creates OWNER/NAME. If another repository had that name, its redirect ends.
func (g *GitHub) CreateRepository(fullName string) *Repository {
	r := &Repository{github: g, commits: map[string]*Commit{}}
	g.act(func() {
		r.id = g.newID()
		r.created = g.clock
		r.setName(fullName)
		g.repositories = append(g.repositories, r)
		r.emit("repository", Author, object{"action": "created"})
	})
	return r
}

// Subject returns the repository's subject under its current name.
func (r *Repository) Subject() string { return "github:" + r.fullName }

func (r *Repository) setName(fullName string) {
	r.fullName = fullName
	r.updated = r.github.clock
	r.github.names[strings.ToLower(fullName)] = r
}

// Rename changes the name and keeps the owner.
func (r *Repository) Rename(name string) {
	r.github.act(func() {
		owner, from, _ := strings.Cut(r.fullName, "/")
		r.setName(owner + "/" + name)
		r.emit("repository", Author, object{"action": "renamed", "changes": object{"repository": object{"name": object{"from": from}}}})
	})
}

// Transfer changes the owner and keeps the name.
func (r *Repository) Transfer(owner string) {
	r.github.act(func() {
		from, name, _ := strings.Cut(r.fullName, "/")
		r.setName(owner + "/" + name)
		r.emit("repository", Author, object{"action": "transferred", "changes": object{"owner": object{"from": object{"organization": user(from)}}}})
	})
}

// Archive makes the repository read-only.
func (r *Repository) Archive() {
	r.github.act(func() {
		r.archived = true
		r.updated = r.github.clock
		r.emit("repository", Author, object{"action": "archived"})
	})
}

// Delete removes the repository.
func (r *Repository) Delete() {
	r.github.act(func() {
		r.deleted = true
		r.updated = r.github.clock
		r.emit("repository", Author, object{"action": "deleted"})
	})
}

func (r *Repository) url() string { return "https://" + r.github.host + "/" + r.fullName }

func (r *Repository) json() object {
	owner, name, _ := strings.Cut(r.fullName, "/")
	return object{
		"id": r.id, "name": name, "full_name": r.fullName, "owner": user(owner), "html_url": r.url(),
		"archived": r.archived, "created_at": r.created, "updated_at": r.updated,
	}
}
