package console_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (s *site) hasSettings(hook string, pairs ...string) {
	s.t.Helper()
	got := s.rest("GET", "/v1/webhooks/"+hook, "")
	for i := 0; i < len(pairs); i += 2 {
		if value := fmt.Sprint(got[pairs[i]]); value != pairs[i+1] {
			s.t.Errorf("%s is %q, want %q", pairs[i], value, pairs[i+1])
		}
	}
}

func TestBrowserEditsExpressionsAndKeepsOtherSettings(t *testing.T) {
	t.Parallel()
	s := lite(t)
	hook := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `","filter":"\nevent.data.total > 100 &&\r\nevent.id != '\u202e'",
		"event_types":["*","surehook:endpoint.deleted"],"metadata":{"a":"1\r\n<2>"},"success_statuses":[302],"basic_auth":{"username":"ann","password":"hunter2"}}`)
	b := s.tab(t)
	b.bring()
	b.signIn(adminKey)
	b.open("/console/endpoints/" + hook + "/expressions")
	b.fill("#transform", "\n{'a': nope}")
	b.press("Save")
	b.wait(`/line 2, column 7/.test(document.querySelector("#transform-error")?.textContent)`)
	b.accessible("invalid expression", allRules)
	b.press("Slack")
	b.see("The event matches.")
	b.looks("preview", "preview", false)
	s.hasSettings(hook, "transform", "<nil>")
	b.press("Save")
	b.told("Changes saved.")
	b.looks("settings", "settings", false)
	b.look("/console/endpoints/"+hook+"/authentication", "authentication", false)
	b.look("/console/endpoints/"+hook+"/edit", "edit", false)
	b.press("Save")
	b.told("Changes saved.")
	s.hasSettings(hook, "transform", "slack(event)", "filter", "\nevent.data.total > 100 &&\r\nevent.id != '\u202e'", "metadata", "map[a:1\r\n<2>]",
		"success_statuses", "[302]", "basic_auth", "map[username:ann]", "event_types", "[* surehook:endpoint.deleted]")
}

func TestPortalExplainsAndPreviewsAFilter(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"tenant_id":"acme","url":"` + receivertest.New(t, nil).URL + `","filter":"event.data.total > 100"}`)
	b, page := s.portal("acme", "read", "webhooks:manage"), "/portal/endpoints/"+hook+"/expressions"
	for data, reason := range map[string]string{`{"total":1}`: "filter does not match.", `{}`: "has no field"} {
		event := s.publish(`{"tenant_id":"acme","type":"a","data":` + data + `}`)
		b.sees(b.get("/portal/events/"+event), 200, reason)
		b.sees(b.post(page, "event", "event_id="+event, "transform", `["<i>"]`), 200, "The event does not match")
		b.omits("<i>")
	}
	b.sees(b.post(page, "type", "a", "data", "{"), 400, "must be valid JSON")
	b.sees(b.post(page, "type", "a", "data", `{"total":"x"}`), 200, "The filter failed")
	b.sees(b.post(page, "save", "yes", "old_filter", "event.data.total > 100", "filter", " ", "transform", "[1,\r\n2]"), 200, "Changes saved")
	s.hasSettings(hook, "filter", "<nil>", "transform", "[1,\n2]")
}

func TestCredentialFormsNeverShowSecrets(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	der, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	cert := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	s := lite(t)
	hook := s.hook(`{"tenant_id":"acme","url":"` + server.URL + `"}`)
	b, page := s.portal("acme", "read", "webhooks:manage"), "/portal/endpoints/"+hook
	submit := func(status int, text string, form ...string) {
		t.Helper()
		b.get(page + "/authentication")
		b.omits("hunter2", "-----BEGIN")
		b.sees(b.post(page+"/authentication", append([]string{"setting"}, form...)...), status, text)
		b.omits("hunter2", "-----BEGIN")
	}
	submit(400, `value="shop"`, "oauth2", "token_url", "nonsense", "client_id", "shop", "client_secret", "hunter2")
	submit(200, "client shop", "oauth2", "token_url", server.URL, "client_id", "shop", "client_secret", "hunter2")
	submit(200, "client shop", "oauth2", "token_url", server.URL, "client_id", "shop")
	submit(200, "client shop", "oauth2", "token_url", server.URL, "client_id", "shop", "scopes", "a b", "client_secret", "hunter2")
	submit(400, "was not saved", "basic_auth", "username", "ann", "password", "hunter2")
	submit(400, "to confirm", "oauth2", "remove", "yes")
	submit(200, "Changes saved", "oauth2", "remove", "yes", "sure", "yes")
	submit(200, "Basic", "basic_auth", "username", "hunter2")
	submit(200, "Basic", "basic_auth", "username", "ann", "password", "hunter2")
	submit(400, "Enter this again", "basic_auth", "username", "bob")
	submit(400, "was not saved", "tls", "private_key", key)
	submit(200, "O=Acme Co", "tls", "certificate", cert, "private_key", key)
	submit(400, "Enter this again", "tls", "ca", cert)
	submit(200, "Custom CA", "tls", "certificate", cert, "ca", cert)
	submit(200, "github", "secondary_signature", "format", "github", "secret", "hunter2", "algorithm", "sha1")
	b.sees(b.get(page+"/authentication"), 200, `name="header" spellcheck="false" value=""`)
	s.hasSettings(hook, "oauth2", "<nil>", "basic_auth", "map[username:ann]")
	for secret, status := range map[string]int{"hunter2": 400, "whsec_" + strings.Repeat("hunter2A", 4): 200} {
		b.sees(b.post(page+"/rotate", "overlap_hours", "1", "new_secret", secret), status)
		b.omits("hunter2", "Your new signing secret")
	}
}

func TestFormsSaveMetadataAndSuccessStatuses(t *testing.T) {
	s, target := lite(t), receivertest.New(t, nil).URL
	b := s.signIn(adminKey)
	b.sees(b.post("/console/endpoints", "scope", "platform", "url", target, "metadata", `{"a":1}`), 400, "must be a JSON object")
	b.sees(b.post("/console/endpoints", "scope", "platform", "url", target, "success_statuses", "3xx"), 400, "must be status codes")
	b.sees(b.post("/console/endpoints", "scope", "platform", "url", target, "success_statuses", "302 409", "metadata", `{"a":"b"}`, "preset", "teams"), 200, "2xx, 302, 409", "a: b", "Built by a")
	b.post("/console/tenants", "id", "t", "metadata", `{"plan":"gold"}`)
	b.post("/console/tenants/t", "name", "T", "metadata", "")
	b.sees(b.get("/console/tenants/t"), 200, "gold")
	b.formIn(b.get("/console/tenants/t"), "metadata").submit("metadata", "")
	b.get("/console/tenants/t")
	b.omits("gold")
}

func TestCurlScriptReproducesSecondarySignatures(t *testing.T) {
	testkit.Program(t, "curl")
	testkit.Program(t, "openssl")
	s := lite(t)
	b := s.signIn(adminKey)
	for header, format := range map[string]string{"X-Hub-Signature-256": `"github"`, "Stripe-Signature": `"stripe"`, "X-Shopify-Hmac-Sha256": `"shopify"`,
		"X-Digest": `"hmac","header":"X-Digest","algorithm":"sha512","encoding":"base64","prefix":"'$x="`,
		"X-Timed":  `"hmac","header":"X-Timed","timestamp_header":"X-Time","content":"'$x%s\\{timestamp}:{body} é{timestamp}"`} {
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `","method":"PATCH","headers":{"Content-Type":"text/plain"},"transform":"b'a\\x00\\xff'","secondary_signature":{"secret":"hunter2","format":` + format + `}}`)
		s.rest("POST", "/v1/webhooks/"+hook+"/test", "")
		sent := r.Wait(t, 1)[0]
		script := "date() { echo " + sent.Get("webhook-timestamp") + "; }\n" + b.get("/console"+s.latestAttempt(hook)+"/curl").Body
		cmd := exec.CommandContext(t.Context(), "sh")
		cmd.Stdin, cmd.Env = strings.NewReader(script), []string{"PATH=" + os.Getenv("PATH"), "WEBHOOK_SECRET=whsec_AAAA", "SECONDARY_SECRET=hunter2"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		repeated := r.Wait(t, 2)[1]
		if sent.Get(header) == "" || repeated.Line != sent.Line || string(repeated.Body) != "a\x00\xff" {
			t.Errorf("%s: %s %q", header, repeated.Line, repeated.Body)
		}
		for _, name := range []string{header, "X-Time", "Content-Type", "Surehook-Event-Type"} {
			if got := repeated.Get(name); got != sent.Get(name) {
				t.Errorf("%s is %q, want %q", name, got, sent.Get(name))
			}
		}
	}
}

func TestEndpointFormReportsConflictsAndKeepsItsSubscription(t *testing.T) {
	s, target := lite(t), receivertest.New(t, nil).URL+"/in"
	b, hook := s.signIn(adminKey), s.hook(`{"url":"`+target+`","transform":"[1]"}`)
	b.sees(b.post("/console/endpoints/"+hook, "url", target, "envelope", "cloudevents"), 400, "cannot be combined")
	b.sees(b.post("/console/endpoints/"+hook, "url", target, "types", "surehook:endpoint.deleted"), 200, "*, surehook:endpoint.deleted")
	b.sees(b.post("/console/endpoints/"+hook+"/test", "type", "surehook:endpoint.deleted"), 200, "Test succeeded")
}

func TestARequestTransformIsEditedPreviewedAndReproduced(t *testing.T) {
	testkit.Program(t, "curl")
	testkit.Program(t, "openssl")
	s, r := lite(t), receivertest.New(t, nil)
	b, hook := s.signIn(adminKey), s.hook(`{"url":"`+r.URL+`","method":"DELETE"}`)
	page := "/console/endpoints/" + hook
	const source = `{"path": ["a b", event.type], "query": {"q": "'$x"}, "headers": {"X-Type": event.type}}`
	b.sees(b.get(page+"/edit"), 200, `<option selected>DELETE`)
	b.sees(b.post(page+"/expressions", "type", "t", "data", "1", "request_transform", source), 200, "/a%20b/t?q=%27%24x")
	b.sees(b.post(page+"/expressions", "save", "yes", "request_transform", "1"), 400, "must be a map")
	b.sees(b.post(page+"/expressions", "save", "yes", "request_transform", source), 200, "Changes saved")

	s.rest("POST", "/v1/webhooks/"+hook+"/test", "")
	attempt := "/console" + s.latestAttempt(hook)
	cmd := exec.CommandContext(t.Context(), "sh")
	cmd.Stdin = strings.NewReader(b.get(attempt + "/curl").Body)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "WEBHOOK_SECRET=whsec_AAAA"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got := r.Wait(t, 2); got[1].Line != got[0].Line || got[1].Get("X-Type") != "webhook.test" {
		t.Errorf("sent %s, and repeated %s with %q", got[0].Line, got[1].Line, got[1].Header)
	}

	s.rest("PATCH", "/v1/webhooks/"+hook, `{"request_transform":null}`)
	b.sees(b.get(attempt), 200, "the expression has changed")
	b.omits("Copy as curl")
}
