package forward_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/receiving/forward"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/profile"
)

var acmeProfile = surehook.ProfileDefinition{
	Envelope: surehook.EnvelopePayload,
	Headers: map[string]string{"user-agent": "Acme/2", "Accept": "", "X-Event": "{type} {id}", "X-Tenant": "{tenant}", "X-Retry": "{retry}",
		"X-Attempt": "{attempt_id}", "X-Time": "{timestamp_ms}"},
	Signatures:    []surehook.ProfileSignature{{Header: "X-Signature", Content: "{method}{url}{timestamp_ms}{body}", Value: "v1={signature}"}},
	BodyTimestamp: &surehook.BodyTimestamp{Field: "sent", Value: "{timestamp_ms}"},
}

func hexMAC(secret, content string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(content))
	return hex.EncodeToString(mac.Sum(nil))
}

// acmeRequest verifies a request of acmeProfile, and returns it without the values that always vary.
func acmeRequest(t *testing.T, a *application, secret string) string {
	t.Helper()
	r := a.next()
	at := r.header.Get("X-Time")
	equal(t, gjson.Get(r.body, "sent").Raw, at)
	equal(t, r.header.Get("X-Signature"), "v1="+hexMAC(secret, r.method+a.url+at+r.body))
	equal(t, regexp.MustCompile(`^[0-9a-f-]{36}$`).MatchString(r.header.Get("X-Attempt")), true)
	r.header.Del("X-Attempt")
	r.header.Del("X-Signature")
	return strings.ReplaceAll(fmt.Sprintln(r.method, r.header, r.body), at, "varies")
}

func TestCustomProfilesMatchProduction(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "acme.json")
	definition, err := json.Marshal(acmeProfile)
	check(t, err)
	check(t, os.WriteFile(file, definition, 0o600))
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		t.Parallel()
		cfg := serverConfig(dsn)
		s := startServer(t, cfg)
		_, err := s.admin.Profiles().Put(t.Context(), "acme", client.ProfileInput{ProfileDefinition: acmeProfile})
		check(t, err)
		production := startApplication(t, anyPort, nil)
		endpoint, err := s.admin.CreateWebhook(t.Context(), client.WebhookInput{URL: production.url, TenantID: tenant, Profile: "acme"})
		check(t, err)
		locals := map[*application]string{}
		start := func(key string, flags ...string) {
			local := startApplication(t, anyPort, nil)
			s.forward(key, local.url, flags...)
			locals[local] = forward.Secret(key)
		}
		start(s.key, "--profile", file)
		start(s.key, "--like", endpoint.ID)
		start(adminKey, "--like", endpoint.ID)
		start(adminKey, "--profile", "acme")
		_, err = s.admin.Profiles().Put(t.Context(), "acme", client.ProfileInput{Default: new(true), ProfileDefinition: acmeProfile})
		check(t, err)
		start(s.key)
		s.publish("e1", "order.paid")
		want := acmeRequest(t, production, endpoint.Secret)
		for local, secret := range locals {
			equal(t, acmeRequest(t, local, secret), want)
		}
	})
}

func TestLikeCopiesAnEndpointsFormatAndEvents(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	secret := forward.Secret(adminKey)
	production := startApplication(t, anyPort, nil)
	endpoint, err := s.admin.CreateWebhook(t.Context(), client.WebhookInput{URL: production.url, TenantID: tenant, Method: http.MethodDelete, EventTypes: []string{"order.*"},
		Transform: `{"kind": event.type}`, Headers: map[string]string{"X-Version": "7"}, SecondarySignature: &client.SecondarySignature{Format: "github", Secret: secret}})
	check(t, err)
	local := startApplication(t, anyPort, nil)
	s.forward(adminKey, local.url, "--like", endpoint.ID)
	_, err = s.admin.Publish(t.Context(), client.Event{Type: "order.paid", TenantID: "other", Data: []byte(`1`)})
	check(t, err)
	s.publish("e0", "user.created")
	s.publish("e1", "order.paid")
	got := local.next()
	equal(t, got.method, http.MethodDelete)
	equal(t, got.header.Get("X-Hub-Signature-256"), "sha256="+hexMAC(secret, `{"kind":"order.paid"}`))
	equal(t, got.normalized(profile.Standard), production.next().normalized(profile.Standard))

	batched, err := s.admin.CreateWebhook(t.Context(), client.WebhookInput{URL: production.url, TenantID: "other", Batch: &client.Batch{}})
	check(t, err)
	refused := s.start(adminKey, local.url, "--like", batched.ID)
	equal(t, refused.exitCode(), 2)
	refused.await("sends batches", 1)
}

func (s *server) svixPost(path, body string) gjson.Result {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url+"/api/v1/app"+path, strings.NewReader(body))
	check(s.t, err)
	req.Header.Set("Authorization", "Bearer "+adminKey)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	check(s.t, err)
	defer func() { check(s.t, res.Body.Close()) }()
	text, err := io.ReadAll(res.Body)
	check(s.t, err)
	if res.StatusCode >= http.StatusMultipleChoices {
		s.t.Fatalf("%s: %s", path, text)
	}
	return gjson.ParseBytes(text)
}

func TestASvixApplicationGetsSvixRequests(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	app := s.svixPost("", `{"name":"Shop"}`).Get("id").Str
	production := startApplication(t, anyPort, nil)
	s.svixPost("/"+app+"/endpoint", `{"url":"`+production.url+`"}`)
	key, err := s.admin.CreateKey(t.Context(), client.KeyInput{TenantID: app, Permissions: []string{"events:pull", "webhooks:manage"}})
	check(t, err)
	local := startApplication(t, anyPort, nil)
	s.forward(key.Key, local.url).await("with the svix profile", 1)
	for _, message := range []string{
		`"payload":{"n" : 1}`,
		`"payload":{},"transformationsParams":{"rawPayload":"a,\"b\"\r\nŁ,}\n","headers":{"content-type":"text/csv"}}`,
	} {
		s.svixPost("/"+app+"/msg", `{"eventType":"order.paid",`+message+`}`)
		equal(t, local.next().normalized(profile.Svix), production.next().normalized(profile.Svix))
	}
}

func TestSubdomainsOfLocalhostNeedNoNameServer(t *testing.T) {
	t.Parallel()
	s := startServer(t, serverConfig(""))
	local := startApplication(t, anyPort, nil)
	s.forward(s.key, strings.Replace(local.url, "127.0.0.1", "shop.localhost", 1))
	s.publish("e1", "a.b")
	local.expect("e1")
}

func TestEventsWaitWhileNoHandshakeSucceeds(t *testing.T) {
	t.Parallel()
	untrusted := httptest.NewUnstartedServer(http.NotFoundHandler())
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	t.Cleanup(untrusted.Close)
	silent, err := net.Listen("tcp", anyPort) // never accepts, so the handshake times out
	check(t, err)
	t.Cleanup(func() { check(t, silent.Close()) })
	s := startServer(t, serverConfig(""))
	commands := []*command{s.forward(s.key, untrusted.URL), s.forward(s.key, "https://"+silent.Addr().String(), "--timeout", "100ms")}
	s.publish("e1", "a.b")
	for _, c := range commands {
		c.await("e1 and later events wait", 1)
		c.stop()
		c.await("Stopped before all events were forwarded", 1)
		equal(t, strings.Contains(c.output(), "  ERR  "), false)
	}
}
