package operator_test

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// installation is a server with its own database and master key.
type installation struct {
	t        *testing.T
	config   string
	api      *client.Client
	url      string
	database string
}

func startInstallation(t *testing.T, dir, name string) *installation {
	t.Helper()
	key := make([]byte, 32)
	_, _ = rand.Read(key)
	keyFile := filepath.Join(dir, name+".key")
	i := &installation{t: t, config: filepath.Join(dir, name+".yaml"), database: pgserver.Database(t)}
	writeTestFile(t, keyFile, base64.StdEncoding.EncodeToString(key))
	writeTestFile(t, i.config, "database: "+i.database+"\nmaster-key-file: "+keyFile+"\n")
	s := clitest.Serve(t, t.TempDir(), []string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey}, "--config", i.config)
	t.Cleanup(func() { s.Stop(os.Interrupt) })
	i.url = s.URL
	var err error
	if i.api, err = client.New(s.URL, clitest.AdminKey); err != nil {
		t.Fatal(err)
	}
	return i
}

func writeTestFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (i *installation) run(args ...string) string {
	i.t.Helper()
	code, out, errs := clitest.Run(i.t, []string{"SUREHOOK_URL=" + i.url, "SUREHOOK_KEY=" + clitest.AdminKey}, "", args...)
	if code != kit.ExitOK {
		i.t.Fatalf("%v: exit %d\n%s%s", args, code, out, errs)
	}
	return out
}

func (i *installation) create(in client.WebhookInput) client.Webhook {
	i.t.Helper()
	in.TenantID = "acme"
	w, err := i.api.CreateWebhook(i.t.Context(), in)
	if err != nil {
		i.t.Fatal(err)
	}
	return w
}

func (i *installation) copyTo(target *installation, tenant string) (result app.TenantCopy, code int, message string) {
	code, out, message := clitest.Run(i.t, nil, "", "tenants", "copy", tenant, "--json", "--config", i.config, "--to", target.config)
	_ = json.Unmarshal([]byte(out), &result) // empty after an error
	return result, code, message + out
}

const sharedConfiguration = `event_types:
  - name: order.paid
profiles:
  - name: acme-v1
    envelope: payload
    signatures:
      - {header: X-Acme-Signature, content: "{body}", value: "{signature}"}
endpoints:
  - uid: accounting
    platform: true
    url: RECEIVER/accounting
    secret_env: ACCOUNTING_SECRET
    limits: {waits_ms: [1000, 5000, 5000, 10000, 10000]}
`

func TestMovingATenantAsTheManualSays(t *testing.T) {
	u := clitest.NewTutorial(t)
	a, b := startInstallation(t, u.Dir, "a"), startInstallation(t, u.Dir, "b")
	var up atomic.Bool
	r := receivertest.New(t, func(_ int, req receivertest.Request) receivertest.Answer {
		if strings.Contains(string(req.Body), "A-17") && !up.Load() {
			return receivertest.Answer{Status: http.StatusInternalServerError}
		}
		return receivertest.Answer{}
	})
	writeTestFile(t, filepath.Join(u.Dir, "surehook.yaml"), strings.ReplaceAll(sharedConfiguration, "RECEIVER", r.URL))
	u.Exports = "export A=" + a.url + " B=" + b.url + " SUREHOOK_KEY=" + clitest.AdminKey + " ACCOUNTING_SECRET=" + movedSecret + "\n"
	u.RunBlocks(clitest.ExampleBlock.FindAllStringSubmatch(u.Read("docs/installations.md#keep-the-configuration-alike"), -1))

	limits := &client.Limits{WaitsMS: slices.Repeat([]int{1000}, 20)}
	a.run("tenants", "put", "acme", "--name", "Acme")
	rotated := a.create(client.WebhookInput{URL: r.URL + "/rotated?token=t0ken", Secret: movedSecret, Limits: limits,
		Headers: map[string]string{"X-Token": "h3ader"}, BasicAuth: &client.BasicAuth{Username: "u", Password: "p"}})
	a.run("endpoints", "rotate-secret", rotated.ID, "--overlap", "1h")
	a.create(client.WebhookInput{URL: r.URL + "/custom", Profile: "acme-v1", Secret: "old secret", Limits: limits})
	asymmetric := a.create(client.WebhookInput{URL: r.URL + "/asymmetric", Signature: "v1a", Limits: limits})
	a.run("events", "publish", "--tenant", "acme", "--type", "order.paid", "--data", `{"order": "A-17"}`)

	steps := clitest.ExampleBlock.FindAllStringSubmatch(u.Read("docs/installations.md#move-a-tenant"), -1)
	u.RunBlocks(steps[:1])
	moved := awaitOrder(t, r, "A-18")
	up.Store(true)
	testkit.WaitFor(t, time.Minute, "the backlog", func() bool {
		return !strings.Contains(a.run("events", "list", "--tenant", "acme", "--status", "pending"), "evt_")
	})
	u.RunBlocks(steps[1:])

	verifyRequest(t, moved["/accounting"], movedSecret)
	verifyRequest(t, moved["/rotated?token=t0ken"], movedSecret)
	verifyRequest(t, moved["/asymmetric"], asymmetric.Secret)
	if req := moved["/rotated?token=t0ken"]; req.Get("X-Token") != "h3ader" || req.Get("Authorization") != "Basic dTpw" {
		t.Errorf("the credentials have changed: %q", req.Header)
	}
	mac := hmac.New(sha256.New, []byte("old secret"))
	mac.Write(moved["/custom"].Body)
	if got := moved["/custom"].Get("X-Acme-Signature"); got != hex.EncodeToString(mac.Sum(nil)) {
		t.Errorf("the custom signature is %q", got)
	}
	if !strings.Contains(b.run("tenants", "get", "acme"), "Acme") || !strings.Contains(b.run("endpoints", "get", rotated.ID), "/rotated") {
		t.Error("the tenant's entry or an endpoint's ID was lost")
	}
}

var movedSecret = "whsec_" + base64.StdEncoding.EncodeToString([]byte("a secret of thirty-two characters"))

// awaitOrder returns the four endpoints' requests with an order, by path.
func awaitOrder(t *testing.T, r *receivertest.Receiver, order string) map[string]receivertest.Request {
	t.Helper()
	byPath := map[string]receivertest.Request{}
	testkit.WaitFor(t, time.Minute, order, func() bool {
		for _, req := range r.Requests() {
			if strings.Contains(string(req.Body), order) {
				byPath[strings.Fields(req.Line)[1]] = req
			}
		}
		return len(byPath) == 4
	})
	return byPath
}

func verifyRequest(t *testing.T, req receivertest.Request, key string) {
	t.Helper()
	code, out, errs := clitest.Run(t, nil, string(req.Body), "verify", "--secret", key, "--id", req.ID(),
		"--timestamp", req.Get("webhook-timestamp"), "--signature", req.Get("webhook-signature"))
	if code != kit.ExitOK {
		t.Errorf("%s: exit %d\n%s%s", req.Line, code, out, errs)
	}
}

func TestCopyingATenantChangesNothingThatTheTargetHas(t *testing.T) {
	dir := t.TempDir()
	a, b := startInstallation(t, dir, "a"), startInstallation(t, dir, "b")
	profile := filepath.Join(dir, "profile.yaml")
	writeTestFile(t, profile, "envelope: payload\n")
	a.run("profiles", "put", "acme-v1", "-f", profile)
	first := a.create(client.WebhookInput{Target: "pull"})
	second := a.create(client.WebhookInput{URL: "https://example.com/", Profile: "acme-v1"})
	refused := func(tenant string, wantCode int, want string) {
		t.Helper()
		if _, code, message := a.copyTo(b, tenant); code != wantCode || !strings.Contains(message, want) {
			t.Errorf("exit %d, want %d and %q: %s", code, wantCode, want, message)
		}
	}
	refused("globex", kit.ExitNotFound, "no such tenant")
	refused("acme", kit.ExitFailed, "the target has no profile acme-v1")
	b.run("profiles", "put", "acme-v1", "-f", profile)
	if result, _, message := a.copyTo(b, "acme"); !slices.Equal(result.Copied, []string{first.ID, second.ID}) {
		t.Fatal(message)
	}
	b.run("endpoints", "update", second.ID, "--description", "edited")
	if result, _, message := a.copyTo(b, "acme"); len(result.Copied) != 0 || len(result.Existing) != 2 {
		t.Error(message)
	}
	if !strings.Contains(b.run("endpoints", "get", second.ID), "edited") {
		t.Error("a repeated copy has undone a change")
	}
	writeTestFile(t, filepath.Join(dir, "b.key"), base64.StdEncoding.EncodeToString(make([]byte, 32)))
	refused("acme", kit.ExitFailed, "the target: the master key does not match")
}

func TestCopyingATenantToItsOwnDatabaseIsRefused(t *testing.T) {
	a := startInstallation(t, t.TempDir(), "a")
	a.create(client.WebhookInput{URL: "https://example.com/"})
	if _, code, message := a.copyTo(a, "acme"); code != kit.ExitUsage || !strings.Contains(message, "the same database") {
		t.Errorf("exit %d: %s", code, message)
	}
}

func TestCopyingATenantToItsOwnDataDirectoryIsRefused(t *testing.T) {
	dir := t.TempDir()
	target := filepath.Join(dir, "b.yaml")
	writeTestFile(t, target, "data: "+dir+"\n")
	code, _, message := clitest.Run(t, nil, "", "tenants", "copy", "acme", "--data", dir+"/", "--to", target)
	if code != kit.ExitUsage || !strings.Contains(message, "the same database") {
		t.Errorf("exit %d: %s", code, message)
	}
}

func TestCopyingATenantLiftsNoSuspension(t *testing.T) {
	dir := t.TempDir()
	a, b := startInstallation(t, dir, "a"), startInstallation(t, dir, "b")
	a.run("partners", "put", "reseller")
	a.run("tenants", "put", "acme", "--partner", "reseller")
	a.create(client.WebhookInput{URL: "https://example.com/"})
	a.run("tenants", "put", "acme", "--status", "suspended")
	a.run("partners", "put", "reseller", "--status", "suspended")
	b.run("tenants", "put", "acme")
	for _, step := range []struct{ refusal, remedy string }{
		{"the target has no partner reseller", "partners put reseller"},
		{"the partner reseller is suspended", "partners put reseller --status suspended"},
		{"with another partner", "tenants put acme --partner reseller"},
		{"the tenant is suspended", "tenants put acme --status suspended"},
	} {
		if _, code, message := a.copyTo(b, "acme"); code != kit.ExitFailed || !strings.Contains(message, step.refusal) {
			t.Fatalf("exit %d, want %q: %s", code, step.refusal, message)
		}
		b.run(strings.Fields(step.remedy)...)
	}
	if result, _, message := a.copyTo(b, "acme"); len(result.Copied) != 1 {
		t.Error(message)
	}
}

func TestCopyingATenantMigratesNoStore(t *testing.T) {
	dir := t.TempDir()
	a, b := startInstallation(t, dir, "a"), startInstallation(t, dir, "b")
	a.run("tenants", "put", "acme")
	conn, err := pgx.Connect(t.Context(), b.database)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	if _, err := conn.Exec(t.Context(), `DELETE FROM surehook.schema_versions WHERE version_id > 26`); err != nil {
		t.Fatal(err)
	}
	if _, code, message := a.copyTo(b, "acme"); code != kit.ExitFailed || !strings.Contains(message, "upgrade that installation first") {
		t.Errorf("exit %d: %s", code, message)
	}
}

// svix calls the Svix-compatible API, and returns the body of a successful response.
func (i *installation) svix(method, path, body string) gjson.Result {
	i.t.Helper()
	req, err := http.NewRequestWithContext(i.t.Context(), method, i.url+"/api/v1"+path, strings.NewReader(body))
	if err != nil {
		i.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+clitest.AdminKey)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		i.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= http.StatusMultipleChoices {
		i.t.Fatalf("%s %s: %s, %v: %s", method, path, resp.Status, err, text)
	}
	return gjson.ParseBytes(text)
}

func TestCopyingASvixApplicationKeepsItsUIDs(t *testing.T) {
	dir := t.TempDir()
	a, b := startInstallation(t, dir, "a"), startInstallation(t, dir, "b")
	a.svix(http.MethodPost, "/app", `{"name": "Acme", "uid": "customer-17", "rateLimit": 40, "metadata": {"plan": "pro"}}`)
	a.svix(http.MethodPost, "/app/customer-17/endpoint", `{"url": "https://example.com/", "uid": "main", "channels": ["eu"], "metadata": {"team": "ops"}}`)
	if result, _, message := a.copyTo(b, "customer-17"); len(result.Copied) != 1 {
		t.Fatal(message)
	}
	for path, fields := range map[string]string{
		"/app/customer-17":                      "[id,uid,name,rateLimit,metadata]",
		"/app/customer-17/endpoint/main":        "[id,uid,url,channels,metadata]",
		"/app/customer-17/endpoint/main/secret": "[key]",
	} {
		got, want := b.svix(http.MethodGet, path, "").Get(fields), a.svix(http.MethodGet, path, "").Get(fields)
		if got.Raw != want.Raw || len(want.Array()) != strings.Count(fields, ",")+1 {
			t.Errorf("%s: got %s, want %s", path, got.Raw, want.Raw)
		}
	}
}
