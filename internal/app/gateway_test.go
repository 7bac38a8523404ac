package app

import (
	"bufio"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const inboundTestdata = "../server/inbound/testdata"

// gateway is a server with webhook sources.
type gateway struct {
	t    *testing.T
	base string
	key  string
	api  *client.Client
}

func loadSources(t *testing.T, sourcesFile string) []source.Config {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sources.yaml")
	must(t, os.WriteFile(path, []byte(sourcesFile), 0o600))
	sources, err := source.Load(path, func(name string) (string, bool) {
		if strings.HasSuffix(name, "_TOKEN") {
			return "a verify token", true
		}
		return hookSecret, true
	})
	must(t, err)
	return sources
}

func startGateway(t *testing.T, dsn, sourcesFile string) *gateway {
	t.Helper()
	a, base := hooked(t, func(c *config.Config) {
		c.Database = dsn
		c.Sources = loadSources(t, sourcesFile)
		c.AllowNetworks = enginetest.Loopback()
	})
	api, err := client.New(base, a.AdminKey)
	must(t, err)
	return &gateway{t: t, base: base, key: a.AdminKey, api: api}
}

// post requires a status, and returns the ID in the response.
func (g *gateway) post(path, body string, header map[string]string, want int) string {
	g.t.Helper()
	req, err := http.NewRequestWithContext(g.t.Context(), http.MethodPost, g.base+path, strings.NewReader(body))
	must(g.t, err)
	req.Header.Set("Content-Type", "application/json")
	for name, value := range header {
		req.Header.Set(name, value)
	}
	status, response := ask(g.t, req)
	if status != want {
		g.t.Fatalf("%s %s: got %d %s, want %d", path, body, status, response, want)
	}
	var created struct{ ID string }
	must(g.t, json.Unmarshal([]byte(response), &created))
	return created.ID
}

func hookDigest(text string) []byte {
	mac := hmac.New(sha256.New, []byte(hookSecret))
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

// inboundManual returns the text of the manual's page that matches a pattern's group.
func inboundManual(t *testing.T, pattern string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/inbound.md")
	must(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(page)
	if match == nil {
		t.Fatalf("the manual has no %s", pattern)
	}
	return string(match[1])
}

// startHandler runs a program that prints its port. next returns its next line.
func startHandler(t *testing.T, command ...string) (url string, next func() string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "SECRET="+hookSecret, "PYTHONIOENCODING=utf-8")
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	lines := bufio.NewScanner(stdout)
	next = func() string {
		t.Helper()
		timeout := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
		defer timeout.Stop()
		if !lines.Scan() {
			t.Fatalf("%s printed nothing", command)
		}
		return lines.Text()
	}
	return "http://127.0.0.1:" + next() + "/hook", next
}

// subscribe creates the manual's endpoint for a provider's handler.
func (g *gateway) subscribe(provider, url string) {
	g.t.Helper()
	endpoint := inboundManual(g.t, `(\{"url": "https://app.example.com/`+provider+`"[^`+"`"+`]*?\}\})`)
	endpoint = strings.NewReplacer("https://app.example.com/"+provider, url, "SECRET", hookSecret).Replace(endpoint)
	g.post("/v1/webhooks", endpoint, map[string]string{"Authorization": "Bearer " + g.key}, http.StatusCreated)
}

func TestOfficialHandlersWorkBehindTheGateway(t *testing.T) {
	python := testkit.Venv(t, "inbound-python", inboundTestdata+"/python/requirements.txt")
	npm := testkit.Program(t, "npm")
	files, err := filepath.Glob(inboundTestdata + "/node/*.*")
	must(t, err)
	modules := testkit.Cached(t, "inbound-node", files, func(dir string) {
		must(t, os.CopyFS(dir, os.DirFS(inboundTestdata+"/node")))
		install := exec.CommandContext(t.Context(), npm, "ci", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund")
		if output, err := install.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	})
	gitHubURL, gitHubLine := startHandler(t, testkit.Program(t, "node"), filepath.Join(modules, "handler.mjs"))
	stripeURL, stripeLine := startHandler(t, python, inboundTestdata+"/python/handler.py")
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		g := startGateway(t, dsn, inboundManual(t, "```yaml\n([^`]*)"))
		g.subscribe("github", gitHubURL)
		g.subscribe("stripe", stripeURL)

		if status, body := postHook(t, g.base+"/inbound/code", hookSecret, "delivery-1", []byte(`{"action": "closed", "title": "\u00dcber <b>"}`)); status != http.StatusOK {
			t.Fatalf("%d %s", status, body)
		}
		if got := gitHubLine(); got != "delivery-1 Über <b>" {
			t.Errorf("GitHub's library got %q", got)
		}

		body := "{\n  \"id\": \"evt_1\", \"object\": \"event\", \"type\": \"invoice.paid\", \"data\": {\"object\": {\"description\": \"5 €\"}}\n}"
		at := time.Now().Unix()
		signature := fmt.Sprintf("t=%d,v1=%x", at, hookDigest(fmt.Sprintf("%d.%s", at, body)))
		g.post("/inbound/pay", body, map[string]string{"Stripe-Signature": signature}, http.StatusOK)
		if got := stripeLine(); got != "evt_1 5 €" {
			t.Errorf("Stripe's library got %q", got)
		}
	})
}

// shopify sends an order's webhook to a source.
func (g *gateway) shopify(name, topic, body string, want int) string {
	g.t.Helper()
	return g.post("/inbound/"+name, body, map[string]string{"X-Shopify-Topic": topic, "X-Shopify-Shop-Domain": "acme.myshopify.com",
		"X-Shopify-Webhook-Id": "1", "X-Shopify-Hmac-Sha256": base64.StdEncoding.EncodeToString(hookDigest(body)), "Authorization": "Basic c2VjcmV0"}, want)
}

func TestAWebhookTransformSetsFieldsAndKeepsTheOthers(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		g := startGateway(t, dsn, inboundManual(t, "(sources:\n  - name: shop\n[^`]*)")+`
  - {name: fixed, type: webhook, provider: shopify, secret_env: S, tenant: other, forward_headers: [], transform: body}
`)
		const order = `{"id": 9007199254740993, "test": false}`
		id := g.shopify("shop", "orders/paid", order, http.StatusOK)
		if again := g.shopify("shop", "orders/paid", order, http.StatusOK); again != id {
			t.Errorf("the retry of %s became %s", id, again)
		}
		ev := g.event(id)
		want := storedEvent{Type: "orders.paid", TenantID: "acme", Owner: "9007199254740993", Data: json.RawMessage(order), Subjects: []string{"shop:acme.myshopify.com"},
			Headers: map[string]string{"X-Shopify-Topic": "orders/paid", "X-Shopify-Shop-Domain": "acme.myshopify.com", "X-Shopify-Webhook-Id": "1"}}
		if ev.String() != want.String() {
			t.Errorf("got %s, want %s", ev, want)
		}
		if skipped := g.shopify("shop", "orders/paid", `{"id": 1, "test": true}`, http.StatusOK); skipped != "" {
			t.Errorf("a skipped webhook became %s", skipped)
		}

		redact := g.event(g.shopify("shop", "customers/redact", `{"shop_id": 1, "customer": {"id": 2}, "orders_to_redact": []}`, http.StatusOK))
		if redact.Type != "customers.redact" || redact.Owner != "" {
			t.Errorf("a topic without an ID became %s", redact)
		}

		for _, fields := range []string{`{"tenant_id": "acme"}`, `{"type": "not a type"}`, `{"unknown": 1}`, `[1]`, `[{"type": "no.data"}]`} {
			g.shopify("fixed", "t", fields, http.StatusBadRequest)
		}
		ev = g.event(g.shopify("fixed", "t", `{"id": "own", "data": 1, "subjects": ["a"]}`, http.StatusOK))
		want = storedEvent{Type: "fixed.t", TenantID: "other", Data: json.RawMessage("1"), Subjects: []string{"a"}}
		if ev.String() != want.String() {
			t.Errorf("got %s, want %s", ev, want)
		}
		g.shopify("fixed", "t", `{"id": "own", "data": 2}`, http.StatusBadRequest)
	})
}

// meta sends a batch to the source "social".
func (g *gateway) meta(body string, want int) {
	g.t.Helper()
	g.post("/inbound/social", body, map[string]string{"X-Hub-Signature-256": fmt.Sprintf("sha256=%x", hookDigest(body))}, want)
}

// wantEvents requires the number of a tenant's events.
func (g *gateway) wantEvents(tenant string, want int) {
	g.t.Helper()
	_, body := get(g.t, g.base+"/v1/events?tenant_id="+tenant, g.key)
	var page struct{ Items []json.RawMessage }
	must(g.t, json.Unmarshal([]byte(body), &page))
	if len(page.Items) != want {
		g.t.Errorf("%s has %d events, want %d: %s", tenant, len(page.Items), want, body)
	}
}

func TestEachTenantGetsItsOwnEntriesOfABatch(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		g := startGateway(t, dsn, inboundManual(t, "(sources:\n  - name: social\n[^`]*)"))
		const batch = `{"object":"page","entry":[{"id":"11","time":1},{"id":"22","time":2},{"id":"11","time":3}]}`
		g.meta(batch, http.StatusOK)
		g.meta(batch, http.StatusOK)
		g.meta(`{"object":"page","entry":[{"id":"11"},{"id":"not a tenant"}]}`, http.StatusBadRequest)
		g.wantEvents("11", 2)
		g.wantEvents("22", 1)

		preview, err := g.api.PreviewSource(t.Context(), client.SourcePreviewInput{Source: "social", Message: &client.SampleMessage{Body: batch}})
		must(t, err)
		if preview.Events == nil || len(*preview.Events) != 3 {
			t.Fatalf("%+v", preview)
		}
		if ev := (*preview.Events)[1]; *ev.TenantID != "22" || ev.Type != "social.page" || string(ev.Data) != `{"entry":[{"id":"22","time":2}],"object":"page"}` {
			t.Errorf("%+v with %s", ev, ev.Data)
		}
	})
}

type storedEvent struct {
	Type     string
	TenantID string `json:"tenant_id"`
	Owner    string
	Subjects []string
	Headers  map[string]string
	Data     json.RawMessage
}

func (e storedEvent) String() string {
	text, _ := json.Marshal(e)
	return string(text)
}

func (g *gateway) event(id string) (ev storedEvent) {
	g.t.Helper()
	_, body := get(g.t, g.base+"/v1/events/"+id, g.key)
	must(g.t, json.Unmarshal([]byte(body), &ev))
	return ev
}

func TestARefusedWebhookCanBePreviewedAndReprocessed(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		g := startGateway(t, dsn, "sources: [{name: shop, type: webhook, provider: shopify, secret_env: S}]")
		ctx := t.Context()
		admin := map[string]string{"Authorization": "Bearer " + g.key}
		setSchema := func(schema string) {
			req, err := http.NewRequestWithContext(ctx, http.MethodPut, g.base+"/v1/event-types/shop.paid", strings.NewReader(`{"validate": true, "schema": `+schema+`}`))
			must(t, err)
			req.Header.Set("Authorization", admin["Authorization"])
			req.Header.Set("Content-Type", "application/json")
			if status, body := ask(t, req); status >= 300 {
				t.Fatal(status, body)
			}
		}
		setSchema(`{"required": ["total"]}`)
		g.shopify("shop", "paid", `{"id": 7}`, http.StatusBadRequest)
		var refusalID string
		for refusal, err := range g.api.SourceRefusals(ctx, "shop", client.Page{}) {
			must(t, err)
			refusalID = refusal.ID
		}

		preview, err := g.api.PreviewSource(ctx, client.SourcePreviewInput{Source: "shop", RefusalID: refusalID, Transform: `{"type": "a.b", "data": headers}`})
		must(t, err)
		if preview.Event == nil || !strings.Contains(string(preview.Event.Data), `"x-shopify-topic":"paid"`) {
			t.Fatalf("%+v", preview)
		}
		if data := string(preview.Event.Data); strings.Contains(data, "hmac") || strings.Contains(data, "authorization") {
			t.Errorf("the refusal kept a secret header: %s", data)
		}
		sample, err := g.api.PreviewSource(ctx, client.SourcePreviewInput{Source: "shop", Message: &client.SampleMessage{Body: "{}", Headers: map[string]string{"x-shopify-topic": "new"}}})
		must(t, err)
		if ev := sample.Event; ev == nil || ev.Type != "shop.new" || ev.ID != nil {
			t.Errorf("%+v", sample)
		}

		setSchema(`{"required": ["id"]}`)
		g.post("/v1/sources/shop/reprocess", `{}`, admin, http.StatusOK)
		id := *preview.Event.ID
		if ev := g.event(id); ev.Type != "shop.paid" || !maps.Equal(ev.Headers, preview.Event.Headers) {
			t.Errorf("reprocessing stored %s", ev)
		}
		if retried := g.shopify("shop", "paid", `{"id": 7}`, http.StatusOK); retried != id {
			t.Errorf("the provider's retry of %s became %s", id, retried)
		}
	})
}

func TestRefusedWebhooksBecomeTheEventsThatIntakeWouldStore(t *testing.T) {
	const sources = `sources:
  - {name: shop, type: webhook, provider: shopify, secret_env: S, tenant: shop, transform: '%[1]s'}
  - {name: crm, type: webhook, provider: hmac, header: X-Sig, id_field: id, secret_env: S, tenant: crm, transform: '%[1]s'}`
	large := `{"note": "` + strings.Repeat("x", 100_000) + `"}`
	send := func(g *gateway, status int) {
		for _, topic := range []string{"orders/create", "orders/paid", "orders/updated", "orders/paid"} {
			g.shopify("shop", topic, large, status)
		}
		for _, body := range []string{`{"id": 7, "version": 1}`, `{"id": 7, "version": 2}`} {
			g.post("/inbound/crm", body, map[string]string{"X-Sig": fmt.Sprintf("%x", hookDigest(body))}, status)
		}
	}
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		data := t.TempDir()
		var key string // only the first start returns it
		start := func(t *testing.T, transform string) *gateway {
			a, base := hooked(t, func(c *config.Config) {
				c.Data = data
				c.Database = dsn
				c.Sources = loadSources(t, fmt.Sprintf(sources, transform))
			})
			key = cmp.Or(key, a.AdminKey)
			return &gateway{t: t, base: base, key: key}
		}
		t.Run("broken", func(t *testing.T) { send(start(t, "body.typo"), http.StatusBadRequest) })
		g := start(t, "{}")
		api, err := client.New(g.base, g.key)
		must(t, err)
		want := map[string]int{"shop": 3, "crm": 2}
		for name, events := range want {
			result, err := api.ReprocessRefusals(t.Context(), name)
			must(t, err)
			if result.Accepted != int64(events) || result.Duplicate != 0 || len(result.Remaining) != 0 {
				t.Errorf("%s: %+v", name, result)
			}
		}
		send(g, http.StatusOK)
		for name, events := range want {
			g.wantEvents(name, events)
		}
	})
}

func TestEverySourcesFileOfTheInboundPageLoads(t *testing.T) {
	files := regexp.MustCompile("```yaml\n([^`]*)").FindAllStringSubmatch(inboundManual(t, `(?s)(.*)`), -1)
	if len(files) == 0 {
		t.Fatal("the page has no examples")
	}
	for _, file := range files {
		loadSources(t, file[1])
	}
}
