package modeltest

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// world is a server with the model of its state.
type world struct {
	t        *testing.T
	random   *rand.Rand
	cfg      config.Config
	server   *app.App
	url      string
	admin    *caller
	receiver *receiver
	history  []string // the operations so far, for a failure's report

	tenants     []*tenant
	endpoints   []*endpoint
	events      []*event
	principals  []*principal
	partnerKeys []*principal    // one for each partner, with every permission
	repeats     []func() string // each repeats a request with its idempotency key

	subscriptions []*subscription
}

func newWorld(t *testing.T, dsn string, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), cfg: config.Default(), receiver: newReceiver(t)}
	w.cfg.Listen = testkit.FreeAddr(t)
	w.cfg.Data = t.TempDir()
	w.cfg.Database = dsn
	w.cfg.DatabaseReserve = false
	w.cfg.AllowNetworks = enginetest.Loopback()
	w.cfg.MasterKey = strings.Repeat("B", 42) + "A="
	w.cfg.GHCommand = "off"
	w.cfg.Sources = []source.Config{{Name: "pay", Type: source.TypeWebhook, Webhook: &source.Webhook{Provider: "github", Secrets: []source.Secret{"secret"}}}}
	w.start(nil)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("operations:\n" + strings.Join(w.history, "\n"))
		}
		w.check(w.server.Stop(context.Background()))
	})
	w.url = "http://" + w.server.Addr.String()
	w.admin = w.bearer(w.server.AdminKey)
	w.principals = []*principal{{name: "admin", caller: w.admin, prefixes: apiPrefixes, permissions: []string{"admin"}}}
	w.admin.call("PUT", "/v1/event-types/"+restrictedType, `{"requires":%q}`, mailPermission)
	w.admin.call("PUT", "/v1/profiles/"+customProfile, `{"headers":{"X-Token":"{secret}","X-Id":"{id}"},"signatures":[{"header":"X-Mac"}]}`)
	for i := range 2 {
		t := &tenant{uid: fmt.Sprint("customer-", i), deleted: true}
		w.tenants = append(w.tenants, t)
		w.register(t)
		w.move(t)
		w.addEndpoint(t)
	}
	for _, partner := range partners {
		permissions := []string{"read", "webhooks:manage", mailPermission, pullPermission, publishPermission}
		w.partnerKeys = append(w.partnerKeys, w.addKey(principal{partner: partner, permissions: permissions}, "partner_id", partner))
	}
	return w
}

// start starts the server. change, if set, adjusts its engine's options.
func (w *world) start(change func(*engine.Options)) {
	server, err := app.Start(w.t.Context(), w.cfg, app.Options{Log: io.Discard, Engine: change, EmailPoll: 20 * time.Millisecond})
	w.check(err)
	w.server = server
}

// restart starts the server again, at the same address.
func (w *world) restart(change func(*engine.Options)) {
	http.DefaultClient.CloseIdleConnections() // a POST is not repeated on a new connection
	w.check(w.server.Stop(context.Background()))
	w.start(change)
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) note(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf(format, args...))
}

// settle waits until no replay is running and no delivery can be sent.
func (w *world) settle() {
	testkit.WaitFor(w.t, time.Minute, "an idle server", func() bool {
		if w.admin.call("GET", "/v1/replays", "").Get(`items.#(state=="running")`).Exists() {
			return false
		}
		for _, t := range w.tenants {
			if !t.deleted {
				w.readInbox(t)
			}
		}
		pending := w.admin.call("GET", "/v1/system", "").Get("pending")
		return pending.Get("owned").Int()+pending.Get("due").Int() == 0
	})
}

// caller makes requests with a bearer token or with cookies.
type caller struct {
	w      *world
	client *http.Client
	url    string // of the server
	token  string
}

func (w *world) bearer(token string) *caller {
	return &caller{w: w, client: http.DefaultClient, url: w.url, token: token}
}

// signIn returns a browser that has submitted a form with one field.
func (w *world) signIn(path, field, value string) *caller {
	jar, err := cookiejar.New(nil)
	w.check(err)
	c := &caller{w: w, client: &http.Client{Jar: jar}, url: w.url}
	c.submit(path, url.Values{field: {value}})
	return c
}

// send makes a request. headers alternate between names and values.
func (c *caller) send(method, path, body string, headers ...string) (int, string) {
	c.w.t.Helper()
	req, err := http.NewRequestWithContext(c.w.t.Context(), method, c.url+path, strings.NewReader(body))
	c.w.check(err)
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := c.client.Do(req)
	c.w.check(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	c.w.check(err)
	if res.StatusCode >= http.StatusInternalServerError || res.StatusCode == http.StatusTooManyRequests {
		c.w.t.Fatalf("%s %s: status %d: %s", method, path, res.StatusCode, text)
	}
	return res.StatusCode, string(text)
}

// call makes a request that must succeed. Its body is formatted with args.
func (c *caller) call(method, path, body string, args ...any) gjson.Result {
	c.w.t.Helper()
	if len(args) > 0 {
		body = fmt.Sprintf(body, args...)
	}
	status, text := c.send(method, path, body)
	if status >= http.StatusMultipleChoices {
		c.w.t.Fatalf("%s %s %s: status %d: %s", method, path, body, status, text)
	}
	return gjson.Parse(text)
}

func (c *caller) submit(path string, form url.Values) {
	c.w.t.Helper()
	if status, text := c.send("POST", path, form.Encode(), "Content-Type", "application/x-www-form-urlencoded"); status != http.StatusOK {
		c.w.t.Fatalf("POST %s: status %d: %.500s", path, status, text)
	}
}

// pick returns a random item that matches, or the zero value.
func pick[T any](w *world, items []T, matches func(T) bool) (item T) {
	for _, i := range w.random.Perm(len(items)) {
		if matches(items[i]) {
			return items[i]
		}
	}
	return item
}

func oneOf[T any](w *world, items ...T) T { return items[w.random.IntN(len(items))] }
