package receiving_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/apptest"
	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const oldProfile = `{"envelope":"payload","headers":{"User-Agent":"Old/1","Accept":"","X-Id":"{id}","X-Account":"{tenant}"},
"signatures":[{"header":"X-Signature","content":"{timestamp}.{body}","value":"t={timestamp},v1={signature}","separator":",v1="}]}`

func oldSignature(secret, body string, at time.Time) string {
	seconds := strconv.FormatInt(at.Unix(), 10)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(seconds + "." + body))
	return "t=" + seconds + ",v1=" + hex.EncodeToString(mac.Sum(nil))
}

// oldRecord returns a line of a recording, with a request of oldProfile and further headers in pairs.
func oldRecord(t *testing.T, tenant, host, path, secret string, headers ...string) string {
	t.Helper()
	const body = `{"n": 1}`
	r := receiving.Received{Time: time.Now().Add(-48 * time.Hour), Method: http.MethodPost, Host: host, Path: path, Body: body}
	r.Header = http.Header{"user-agent": {"Old/1"}, "content-type": {"application/json"}, "x-id": {"e1"}, "x-account": {tenant}, "x-signature": {oldSignature(secret, body, r.Time)}}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	line, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(line) + "\n"
}

func tempFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// migration is a server with the profile old.
type migration struct {
	*testing.T
	api     *client.Client
	environ []string
}

func startMigration(t *testing.T, database string) *migration {
	cfg := config.Default()
	cfg.AdminKey = clitest.AdminKey
	cfg.AllowNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	if database != "" {
		cfg.Database = database
	}
	url := "http://" + apptest.Start(t, cfg, app.Options{}).Addr.String()
	api, err := client.New(url, clitest.AdminKey)
	if err != nil {
		t.Fatal(err)
	}
	m := &migration{T: t, api: api, environ: []string{"SUREHOOK_URL=" + url, "SUREHOOK_KEY=" + clitest.AdminKey}}
	m.expect(oldProfile, "profiles put old -f -", kit.ExitOK)
	return m
}

func (m *migration) endpoint(in client.WebhookInput) string {
	m.Helper()
	in.Platform = in.TenantID == "" && in.PartnerID == ""
	created, err := m.api.CreateWebhook(m.Context(), in)
	if err != nil {
		m.Fatal(err)
	}
	return created.ID
}

// expect runs a command, and checks its exit code and parts of its output.
func (m *migration) expect(stdin, command string, want int, parts ...string) (stdout string) {
	m.Helper()
	code, stdout, stderr := clitest.Run(m.T, m.environ, stdin, strings.Fields(command)...)
	for _, part := range parts {
		if !strings.Contains(stdout+stderr, part) {
			m.Errorf("%s: no %q in:\n%s%s", command, part, stdout, stderr)
		}
	}
	if code != want || strings.Contains(stdout+stderr, "secret-") {
		m.Errorf("%s: exit code %d, want %d and no secret:\n%s%s", command, code, want, stdout, stderr)
	}
	return stdout
}

func TestCompareFindsEachRequestsEndpoint(t *testing.T) {
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) { findEachEndpoint(startMigration(t, dsn)) })
}

func findEachEndpoint(m *migration) {
	const listener = "127.0.0.1:9000"
	first := m.endpoint(client.WebhookInput{Profile: "old", TenantID: "a", UID: "one", URL: "http://127.0.0.1:2001/hook", Secret: "secret-a1"})
	m.endpoint(client.WebhookInput{Profile: "old", TenantID: "a", UID: "two", URL: "http://127.0.0.1:2002/hook", Secret: "secret-a2", Enabled: new(false)})
	m.endpoint(client.WebhookInput{Profile: "old", TenantID: "b", UID: "one", URL: "http://127.0.0.1:2001/hook", Secret: "secret-b1"})
	m.endpoint(client.WebhookInput{Profile: "old", URL: "http://127.0.0.1:2003", Secret: "secret-all"})
	good := oldRecord(m.T, "b", listener, "/hook", "secret-b1") + oldRecord(m.T, "a", "127.0.0.1:2002", "/hook", "secret-a2") + oldRecord(m.T, "c", listener, "/", "secret-all")
	m.expect(strings.Repeat(good, 400), "profiles compare -", kit.ExitOK, "1200 requests to 3 endpoints: 1200 matching, 0 different")

	ambiguous := oldRecord(m.T, "a", listener, "/hook", "secret-a1")
	m.expect(ambiguous, "profiles compare - --json", kit.ExitOK, first, "tenant and path and signature")
	m.expect(oldRecord(m.T, "a", listener, "/hook", "secret-b1"), "profiles compare -", kit.ExitFailed, "several endpoints have this tenant and path")
	m.expect(ambiguous, "profiles compare - --endpoint "+first, kit.ExitOK)
	m.expect(ambiguous, "profiles compare - --tenant a --uid one", kit.ExitOK)
	m.expect(ambiguous, "profiles compare - --tenant a --uid two", kit.ExitFailed, "the signature in X-Signature does not match")
	m.expect(ambiguous, "profiles compare - --tenant a --uid three", kit.ExitFailed, "no endpoint that receives webhooks has this tenant and uid")
	m.expect(ambiguous, "profiles compare - --endpoint whk_none", kit.ExitNotFound)
	m.expect(oldRecord(m.T, "c", listener, "/other", "secret-c"), "profiles compare -", kit.ExitFailed, "no endpoint that receives webhooks has this path")
}

func TestCompareReportsEveryLine(t *testing.T) {
	t.Parallel()
	m := startMigration(t, "")
	m.endpoint(client.WebhookInput{Profile: "old", TenantID: "a", URL: "http://127.0.0.1:2001/hook", Secret: "secret-a", BasicAuth: &client.BasicAuth{Username: "u", Password: "p"}})
	withShop := oldRecord(t, "a", "", "/hook", "secret-a", "X-Shop", "secret-shop", "Authorization", "Basic dTpw")
	m.expect(withShop+withShop, "profiles compare -", kit.ExitFailed, "publish it in the event's headers", "(2 requests, first in line 1)")
	m.expect(withShop, "profiles compare - --event-header x-shop", kit.ExitOK)
	m.expect(withShop, "profiles compare - --event-header Authorization", kit.ExitUsage, "is not a header that an event can have")
	m.expect(oldRecord(t, "a", "", "/hook", "secret-a", "Authorization", "Basic secret-other"), "profiles compare -", kit.ExitFailed, "Authorization differs")
	m.expect("\n \n", "profiles compare -", kit.ExitFailed, "the file has no requests")

	tooLarge := `{"method":"POST","header":{},"body":"` + strings.Repeat("a", 2<<20+1) + "\"}\n"
	out := m.expect(`{"secret-cut`+"\n\n"+tooLarge+withShop, "profiles compare - --json --ignore-header X-Shop", kit.ExitFailed)
	got := gjson.Get(out, `[..#.line,..#.matches,..3.bad_lines]`).Raw
	if want := `[[1,3,4],[false,false,true],2]`; got != want {
		t.Errorf("got %s, want %s in:\n%s", got, want, out)
	}

	for _, in := range []client.KeyInput{{TenantID: "a", Permissions: []string{"webhooks:manage", "read"}}, {Permissions: []string{"read"}}} {
		in.Platform = in.TenantID == "" && in.PartnerID == ""
		key, err := m.api.CreateKey(t.Context(), in)
		if err != nil {
			t.Fatal(err)
		}
		m.environ[1] = "SUREHOOK_KEY=" + key.Key
		m.expect(withShop, "profiles compare -", kit.ExitRefused)
	}
}

func TestCompareUsesTheSecretAsADraftWouldGetIt(t *testing.T) {
	t.Parallel()
	m := startMigration(t, "")
	id := m.endpoint(client.WebhookInput{TenantID: "a", URL: "http://127.0.0.1:2001/hook", Secret: receiving.ListenSecret})
	record := oldRecord(t, "a", "", "/hook", receiving.ListenSecret)
	m.expect(record, "profiles compare -", kit.ExitFailed, "the endpoint has a built-in profile")
	m.expect(record, "profiles compare - --profile old", kit.ExitOK)
	m.expect(record, "profiles compare - --profile "+tempFile(t, "draft.json", oldProfile), kit.ExitOK)
	m.expect(record, "profiles compare - --profile "+tempFile(t, "draft.json", strings.Replace(oldProfile, "Old/1", "Old/2", 1)), kit.ExitFailed, `recorded "Old/1", expected "Old/2"`)
	m.expect(record, "profiles compare - --profile "+tempFile(t, "draft.json", `{"headers":{"A":"{nope}"}}`), kit.ExitUsage, "unknown placeholder")
	if stored, err := m.api.Webhook(t.Context(), id); err != nil || stored.Profile != "standard" {
		t.Errorf("the endpoint has changed: %+v, %v", stored, err)
	}
}

// Surehook's own deliveries are the reference for the envelopes and for an endpoint's settings.
func TestSurehooksOwnRequestsMatch(t *testing.T) {
	t.Parallel()
	m := startMigration(t, "")
	recording, err := os.Create(filepath.Join(t.TempDir(), "got.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = recording.Close() })
	url := receiving.StartRecording(t, recording)
	envelopes := []surehook.Envelope{"standard", "payload", "thin", "cloudevents", "pylota"}
	for _, envelope := range envelopes {
		d := surehook.ProfileDefinition{Envelope: envelope, Headers: map[string]string{"X-All": "{endpoint} {type}.{id} {attempt_id} {timestamp_rfc3339} {retry}", "X-Token": "{secret}"},
			Signatures: []surehook.ProfileSignature{{Header: "X-Signature", Content: "{method}{url}{body}", Encoding: "base64"}}, BodyTimestamp: &surehook.BodyTimestamp{Field: "sent"}}
		if _, err := m.api.Profiles().Put(t.Context(), "as-"+string(envelope), client.ProfileInput{ProfileDefinition: d}); err != nil {
			t.Fatal(err)
		}
		m.endpoint(client.WebhookInput{Profile: "as-" + string(envelope), TenantID: "a", URL: url + "/a%2Fb?c=é", Method: http.MethodPut, Headers: map[string]string{"X-Own": "1"},
			SecondarySignature: &client.SecondarySignature{Format: "stripe", Secret: "secret-2"}})
	}
	builtIn := []string{"standard", "svix", "pylota", "sentinel", "purple-wolf"}
	for _, name := range builtIn {
		m.endpoint(client.WebhookInput{Profile: name, TenantID: "a", URL: url + "/built-in"})
	}
	m.endpoint(client.WebhookInput{Signature: "v1a", URL: url + "/built-in"})
	m.expect("", `events publish --type order.paid --tenant a --data {"n":1}`, kit.ExitOK)
	var lines []byte
	testkit.WaitFor(t, time.Minute, "the deliveries", func() bool {
		lines, err = os.ReadFile(recording.Name())
		return err == nil && bytes.Count(lines, []byte("\n")) == len(envelopes)+len(builtIn)+1
	})
	m.expect(string(lines), "profiles compare -", kit.ExitOK, "11 requests to 11 endpoints: 11 matching")
}

func TestVerifyChecksACustomProfile(t *testing.T) {
	t.Parallel()
	m := startMigration(t, "")
	const secret = "whsec_taken as text"
	m.environ = append(m.environ, "SUREHOOK_SECRET="+secret)
	request := func(signature, body string) string {
		return "POST /hook HTTP/1.1\nX-Signature: " + signature + "\n\n" + body
	}
	now := time.Now()
	verify := fmt.Sprintf("verify --now %d --profile ", now.Unix())
	file := tempFile(t, "old.json", oldProfile)
	good := oldSignature(secret, "{}", now)
	m.expect(request(good, "{}"), verify+file, kit.ExitOK)
	m.expect(request(good, "{}"), verify+"old", kit.ExitOK)
	m.expect(request(good, "{}"), verify+"other", kit.ExitNotFound)
	_, signature, _ := strings.Cut(good, ",")
	m.expect(request(oldSignature("newer", "{}", now)+","+signature, "{}"), verify+file, kit.ExitOK)
	m.expect(request(oldSignature("other", "{}", now), "{}"), verify+file, kit.ExitRefused, "does not match")
	m.expect(request(good, "{}\n"), verify+file, kit.ExitRefused, "a trailing newline was added")
	m.expect(request("sha1=00", "{}"), verify+file, kit.ExitRefused, "does not have the form t={timestamp},v1={signature}")
	old := request(oldSignature(secret, "{}", now.Add(-time.Hour)), "{}")
	m.expect(old, verify+file, kit.ExitRefused, "is 1h0m0s old")
	m.expect(old, verify+file+" --tolerance 0", kit.ExitOK)

	// The signature covers the body's time, and not that in X-Time.
	inBody := tempFile(t, "body.json", `{"envelope":"payload","headers":{"X-Time":"{timestamp}"},"body_timestamp":{"field":"t"},
		"signatures":[{"header":"X-Signature","content":"{url}{body}"}]}`)
	signed := func(at time.Time) string {
		body := fmt.Sprintf(`{"t":%d}`, at.Unix())
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte("https://a.example/hook" + body))
		return request(fmt.Sprintf("%x\nX-Time: %d", mac.Sum(nil), now.Unix()), body)
	}
	m.expect(signed(now), verify+inBody, kit.ExitRefused, "--url")
	m.expect(strings.Replace(signed(now), "\n", "\nHost: a.example\n", 1), verify+inBody, kit.ExitOK)
	m.expect(signed(now), verify+inBody+" --url https://a.example/hook", kit.ExitOK)
	m.expect(signed(now.Add(-time.Hour)), verify+inBody+" --url https://a.example/hook", kit.ExitRefused, "too old")
	m.expect(signed(now), verify+tempFile(t, "none.json", `{"envelope":"payload"}`), kit.ExitUsage, "has no signature")
}

func TestListenChecksRecordsAndSignsACustomProfile(t *testing.T) {
	t.Parallel()
	const secret = "secret-token"
	file := tempFile(t, "old.json", strings.Replace(oldProfile, `"Accept":""`, `"X-Token":"{secret}"`, 1))
	m := &migration{T: t, environ: []string{"SUREHOOK_SECRET=" + secret}}
	recording := tempFile(t, "got.jsonl", "")
	addr := testkit.FreeAddr(t)
	var out testkit.Buffer
	done := make(chan int)
	go func() {
		done <- cli.Main(t.Context(), cli.Env{Args: []string{"listen", "--profile", file, "--addr", addr, "--record", recording, "--count", "2", "--full"}, Environ: m.environ, Stdout: &out, Stderr: &out})
	}()
	testkit.WaitFor(t, time.Minute, "the listener", func() bool { return strings.Contains(out.String(), "listening on") })
	stale := oldRecord(t, "a", "", "/", secret, "X-Token", secret)
	m.expect(stale, "listen --profile "+file+" --replay "+tempFile(t, "stale.jsonl", stale), kit.ExitOK, "valid signature", "X-Token: [hidden]")
	replay := "listen --profile " + file + " --replay " + tempFile(t, "stale.jsonl", stale) + " --forward http://" + addr + "/hook"
	m.expect("", replay, kit.ExitFailed, "responded 401")
	m.expect("", replay+" --sign-again --json", kit.ExitOK, `"signature":"valid"`)
	if code := <-done; code != kit.ExitOK || strings.Contains(out.String(), secret) || !strings.Contains(out.String(), "the timestamp is too old") {
		t.Errorf("exit code %d:\n%s", code, out.String())
	}
	lines, err := os.ReadFile(recording)
	if err != nil {
		t.Fatal(err)
	}
	if got := receiving.Records(t, lines, 2)[1]; got.Host != addr || got.ID != "e1" || got.Header.Get("X-Token") != secret {
		t.Errorf("recorded %+v", got)
	}

	if err := os.Chmod(recording, 0o644); err != nil {
		t.Fatal(err)
	}
	m.expect("", "listen --profile "+file+" --addr "+addr+" --record "+recording, kit.ExitUsage, "other users can read this file")
}
