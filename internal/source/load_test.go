package source

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/core/text/yamlfile"
)

// planted is in every secret of these tests, and must not be in any error.
const planted = "hunter2"

func lookup(name string) (string, bool) {
	value, ok := map[string]string{
		"SECRET": planted + "\n", "BLANK": " ", "AMQP": "amqp://u:" + planted + "@mq/shop", "AMQPS": "amqps://u:" + planted + "@mq",
		"HASH": "amqp://u:" + planted + "#@mq", "SLASH": "amqp://u:12/" + planted + "@mq", "HTTP": "http://u:" + planted + "@mq",
	}[name]
	return value, ok
}

// directory contains a secret, and a certificate with its key.
func directory(t *testing.T) string {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write(t, dir, "secret", "\ufeffold-"+planted+"\r\n")
	write(t, dir, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	write(t, dir, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	return dir
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const everyType = `sources:
  - {name: pay, type: webhook, provider: Stripe, secret_env: SECRET, previous_secret_file: secret, tenant: acme}
  - name: orders
    type: kafka
    brokers: ["a:9092, b:9092", "[::1]:9092"]
    topic: orders
    group: surehook
    dead_letter_topic: orders-bad
    transform: '{"type": "order", "data": body}'
    tls: {ca_file: cert.pem, cert_file: cert.pem, key_file: key.pem, server_name: kafka.internal}
    sasl: {mechanism: SCRAM-SHA-512, username: u, password_env: SECRET}
  - {name: late, type: kafka, brokers: "a:9092", topic: t, group: g, start: latest, tls: false}
  - {name: jobs, type: rabbitmq, url_env: AMQPS, queue: events, tls: true}
  - {name: q, type: sqs, queue_url: "https://sqs.eu-west-1.amazonaws.com/123456789012/q"}
`

func TestLoadReadsEveryType(t *testing.T) {
	got, err := Load(write(t, directory(t), "sources.yaml", everyType), lookup)
	if err != nil {
		t.Fatal(err)
	}
	pay := got[0]
	if pay.Tenant != "acme" || pay.Webhook.Provider != "stripe" || !slices.Equal(pay.Webhook.Secrets, []Secret{planted, "old-" + planted}) {
		t.Errorf("pay: %+v", pay.Webhook)
	}
	k := got[1].Kafka
	if !slices.Equal(k.Brokers, []string{"a:9092", "b:9092", "[::1]:9092"}) || k.Start != "" || k.DeadLetterTopic != "orders-bad" || got[1].Transform == nil {
		t.Errorf("orders: %+v", k)
	}
	if *k.SASL != (SASL{"scram-sha-512", "u", planted}) || k.TLS.RootCAs == nil || len(k.TLS.Certificates) != 1 || k.TLS.ServerName != "kafka.internal" {
		t.Errorf("orders: %+v, %+v", k.SASL, k.TLS)
	}
	if late := got[2].Kafka; late.Start != "latest" || late.TLS != nil || late.SASL != nil {
		t.Errorf("late: %+v", late)
	}
	if jobs := got[3].RabbitMQ; jobs.Queue != "events" || jobs.TLS == nil || jobs.URL != "amqps://u:"+planted+"@mq" {
		t.Errorf("jobs: %+v", jobs)
	}
	if got[4].SQS.Region != "eu-west-1" {
		t.Errorf("q: %+v", got[4].SQS)
	}
}

const (
	hook   = "type: webhook, provider: github, "
	hmac   = "type: webhook, provider: hmac, secret_env: SECRET, "
	kafka  = "type: kafka, brokers: [a:1], topic: t, group: g, "
	rabbit = "type: rabbitmq, queue: q, "
	sqs    = "type: sqs, queue_url: 'https://sqs.us-east-1.amazonaws.com/1/q', "
)

var mistakes = []struct{ entry, want string }{
	{"type: nats", "type: must be webhook or kafka"},
	{"type: ", "type: is required: webhook or"},
	{hook + "secret: " + planted, "secret: cannot be written in this file"},
	{hook + "secret:" + planted, "secret: cannot be written in this file"},
	{hook + "secret_env: " + planted, "secret_env: names an environment variable that is not set"},
	{hook + "secret_file: " + planted, "secret_file: names a file that cannot be read"},
	{hook + "secret_env: BLANK", "secret_env: names a value that contains only white space"},
	{hook + "secret_env: SECRET, secret_file: secret", "secret_file: conflicts with secret_env"},
	{hook + "secret_env: SECRET, transform: 'body.'", "transform: "},
	{hook + "secret_env: SECRET, forward_headers: X-A", "forward_headers: must be a list"},
	{hook + "secret_env: SECRET, forward_headers: ['*']", "forward_headers[0]: must be a header's name"},
	{hook + "secret_env: SECRET, forward_headers: [X-A, 'X-*-B']", "forward_headers[1]: must be a header's name"},
	{hook + "secret_env: SECRET, forward_headers: [Stripe-Signature]", "forward_headers[0]: is a credential or a signature"},
	{hook + "secret_env: SECRET, forward_headers: [Authorization]", "forward_headers[0]: is a credential or a signature"},
	{hook + "secret_env: SECRET, forward_headers: ['webhook-*']", "forward_headers[0]: cannot be forwarded"},
	{kafka + "forward_headers: [X-A]", "forward_headers: is not a known field"},
	{hook + "tenant: acme", "secret: secret_env or secret_file is required"},
	{"type: webhook, secret_env: SECRET", "provider: is required: standard or"},
	{"type: webhook, provider: standard, secret_env: SECRET", "secret_env: does not name a Standard Webhooks secret: it must begin with whsec_; add that prefix to a secret in base64"},
	{"type: webhook, provider: standard, secret_env: SECRET, endpoint_id: ep_1", "secret_env: does not name a Standard Webhooks public key"},
	{"type: webhook, provider: standard, secret_env: SECRET, endpoint_id: a.b", "endpoint_id: must be at most 200"},
	{hook + "secret_env: SECRET, endpoint_id: ep_1", "endpoint_id: can only be set with the provider standard"},
	{hook + "secret_env: SECRET, prefix: v1=", "prefix: can only be set with the provider hmac"},
	{hmac + "encoding: hex", "header: is required"},
	{hmac + "header: a b", "header: must be a header name"},
	{hmac + "header: S, algorithm: md5", "algorithm: must be sha256"},
	{hmac + "header: S, encoding: base32", "encoding: must be hex or base64"},
	{hmac + "header: S, content: '{id}.{body}'", "content: has {id}, which requires id_header"},
	{hmac + "header: S, content: '{tenant}.{body}'", "content: has {tenant}, which requires an entry in headers"},
	{hmac + "header: S, content: '{nonce}.{body}'", "content: has the unknown placeholder"},
	{hmac + "header: S, content: '{timestamp_ms}{body}', value: '{timestamp},{signature}'", "content: has {timestamp_ms}, which requires"},
	{hmac + "header: S, value: v1", "value: must contain {signature} exactly once"},
	{hmac + "header: S, value: '{signature}', prefix: v1", "prefix: conflicts with value"},
	{hmac + "header: S, headers: {T: '{secret}'}", "headers.T: cannot have {secret}"},
	{hmac + "header: S, headers: {s: '{id}'}", "headers.s: must differ"},
	{hmac + "header: S, headers: {T: '{id}'}, timestamp_header: t", "timestamp_header: names a header that already has"},
	{hmac + "header: S, key: base32", "key: must be text, base64 or hex"},
	{hmac + "header: S, key: hex", "secret_env: the secret must be an even number of hex digits"},
	{"type: webhook, provider: token, secret_env: SECRET", "header: is required"},
	{"type: webhook, provider: token, secret_env: SECRET, header: T, id_header: t", "id_header: must differ from the credential's header"},
	{"type: webhook, provider: token, secret_env: SECRET, header: T, forward_headers: [t]", "forward_headers[0]: is a credential"},
	{"type: webhook, provider: basic, secret_env: SECRET", "username: is required"},
	{"type: webhook, provider: basic, secret_env: SECRET, username: 'a:b'", "username: cannot contain a colon"},
	{hmac + "header: S, content: '{timestamp}.{body}'", "content: has {timestamp}, which requires timestamp_header"},
	{hmac + "header: S, content: '{body}', timestamp_header: T", "content: must contain {timestamp}"},
	{hmac + "header: S, timestamp_header: s", "timestamp_header: must differ"},
	{hmac + "header: S, tolerance: 1m", "tolerance: requires timestamp_header"},
	{hmac + "header: S, timestamp_header: T, tolerance: 2d", "tolerance: must be from 1s to 24h"},
	{hmac + "header: S, id_header: I, id_field: id", "id_field: conflicts with id_header"},
	{hmac + "header: S, type_header: a b", "type_header: must be a header name"},
	{hmac + "header: S, type_field: a..b", "type_field: must be up to 8 names"},
	{kafka + "tenant: ''", "tenant: is empty"},
	{kafka + "tenant: a b", "tenant: must be at most 200"},
	{kafka + "tenant: acme, platform: true", "platform: cannot be combined with tenant"},
	{kafka + "tls: ", "tls: has no value"},
	{kafka + "tls: maybe", "tls: must be true, false"},
	{kafka + "tls: {ca_file: secret}", "ca_file: names a file that contains no PEM"},
	{kafka + "tls: {cert_file: cert.pem}", "tls: needs both"},
	{kafka + "tls: {cert_file: cert.pem, key_file: secret}", "cert_file: and key_file must name"},
	{kafka + "starts: latest", "did you mean start?"},
	{kafka + "start: now", "start: must be earliest or latest"},
	{kafka + "dead_letter_topic: t", "dead_letter_topic: must differ"},
	{kafka + "transform: 'body.'", "transform: "},
	{kafka + "sasl: {mechanism: plain, username: u, password: " + planted + "}", "sasl.password: cannot be written"},
	{"type: kafka, brokers: [], topic: t, group: g", "brokers: must list 1 to 100"},
	{"type: kafka, brokers: ['SSL://a:1'], topic: t, group: g", "brokers[0]: must be host:port"},
	{"type: kafka, brokers: [a:1], topic: 'a,b', group: g", "topic: must be one topic"},
	{"type: kafka, brokers: [a:1], topic: t", "group: is required"},
	{rabbit + "url: 'amqp://u:" + planted + "@mq'", "url: cannot be written"},
	{rabbit + "url_env: HASH", "url_env: must name a URL"},
	{rabbit + "url_env: SLASH", "url_env: must name a URL"},
	{rabbit + "url_env: HTTP", "url_env: must name a URL"},
	{rabbit + "url_env: AMQP, tls: true", "tls: needs a URL that starts with amqps"},
	{rabbit + "url_env: AMQPS, tls: false", "tls: cannot be false"},
	{sqs + "region: eu-west-1", "region: differs"},
	{"type: sqs, queue_url: 'arn:aws:sqs:us-east-1:1:q'", "queue_url: must be a queue's URL"},
	{"type: sqs, queue_url: 'http://127.0.0.1:4566/1/q'", "region: is required"},
	{sqs + "name: a.b", "name: must be at most 40"},
	{sqs + "name: s1", "name: is already used by the source at line 3"},
}

func TestLoadReportsEveryMistakeWithItsLine(t *testing.T) {
	text := "sources:\n"
	for i, m := range mistakes {
		if !strings.Contains(m.entry, " name: ") {
			m.entry = fmt.Sprintf("name: s%d, %s", i, m.entry)
		}
		text += "  - {" + m.entry + "}\n"
	}
	_, err := Load(write(t, directory(t), "sources.yaml", text), lookup)
	problems, ok := errors.AsType[*yamlfile.Problems](err)
	if !ok || len(problems.List) != len(mistakes) || strings.Contains(err.Error(), planted) {
		t.Fatalf("want %d problems and no secret, got %v", len(mistakes), err)
	}
	for i, p := range problems.List {
		if p.Line != i+2 || !strings.Contains(p.Path+": "+p.Message, mistakes[i].want) {
			t.Errorf("%s: got %+v, want %q", mistakes[i].entry, p, mistakes[i].want)
		}
	}
}

func TestLoadNeedsAListOfSources(t *testing.T) {
	dir := t.TempDir()
	for text, want := range map[string]string{
		"":                        `must start with "sources:"`,
		"- {name: a}":             `line 1: must start with "sources:"`,
		"sources:\n\t- a":         "line 2: is not valid YAML: found character that cannot start any token; indent with spaces",
		"sources: a ? b : c":      "line 1: is not valid YAML: mapping values are not allowed in this context; check",
		"sources: [{type: nats}]": "name: is required",
		"sources:":                "sources: is required",
		"sources: {name: a}":      "sources: must be a list",
		"sources:\n  - [\n":       "is not valid YAML",
		"sources: [" + strings.Repeat("a,", MaxSources+1) + "]": "has more than 200 entries",
	} {
		if _, err := Load(write(t, dir, "sources.yaml", text), lookup); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.30q: got %v, want %q", text, err, want)
		}
	}
	if got, err := Load(write(t, dir, "sources.yaml", "sources: []"), lookup); len(got) != 0 || err != nil {
		t.Errorf("an empty list: %v, %v", got, err)
	}
}

func TestDamagedFilesNeverRevealASecret(t *testing.T) {
	dir := directory(t)
	random := rand.New(rand.NewPCG(1, 34))
	pieces := []string{"", ":", " ", "\n", "[", "]", "{", "}", ",", "~", "&a ", "*a", "#", "- ", "'", "\t"}
	for range 1000 {
		at := random.IntN(len(everyType) - 8)
		text := everyType[:at] + pieces[random.IntN(len(pieces))] + everyType[at+random.IntN(8):]
		got, err := Load(write(t, dir, "sources.yaml", text), lookup)
		if (err == nil) == (got == nil) || strings.Contains(fmt.Sprint(err), planted) {
			t.Fatalf("%s\ngot %v, %v", text, got, err)
		}
	}
}
