package inbound

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const (
	publicURL = "https://example.com/hooks"
	maxBytes  = 64 << 10
	formType  = "application/x-www-form-urlencoded"
)

// The secrets are valid for every provider. Only standard decodes them.
var (
	current  = "whsec_" + base64.StdEncoding.EncodeToString([]byte("the current secret of a test"))
	previous = "whsec_" + base64.StdEncoding.EncodeToString([]byte("the previous secret of a test"))
	unknown  = "whsec_" + base64.StdEncoding.EncodeToString([]byte("a secret that no source has"))
	v2aSeed  = []byte("the 32-byte seed of a signer key")

	providers = []string{"standard", "stripe", "github", "shopify", "slack", "twilio", "hmac"}
)

const sourcesFile = `sources:
  - {name: standard, provider: standard, COMMON}
  - {name: stripe, provider: stripe, tenant: acme, COMMON}
  - {name: github, provider: github, COMMON}
  - {name: shopify, provider: shopify, COMMON}
  - {name: slack, provider: slack, COMMON}
  - {name: twilio, provider: twilio, COMMON}
  - {name: hmac, provider: hmac, header: X-Sig, prefix: "v1 ", timestamp_header: X-Time, content: "{timestamp}.{body}", tolerance: 10m, id_field: data.id, COMMON}
  - {name: plain, provider: hmac, header: X-Sig, algorithm: sha512, encoding: base64, id_header: X-Id, type_header: X-Type, COMMON}
  - {name: zoom, provider: zoom, COMMON}
  - {name: meta, provider: meta, handshake: {token_env: TOKEN}, COMMON}
  - {name: dropbox, provider: dropbox, COMMON}
  - {name: graph, provider: standard, handshake: {method: POST, signed: false, challenge: query.validationToken}, COMMON}
  - {name: okta, provider: hmac, header: X-Sig, handshake: {challenge: header.X-Okta-Verification-Challenge, echo_field: verification}, COMMON}
  - {name: crc, provider: hmac, header: X-Sig, encoding: base64, handshake: {challenge: query.crc_token, hmac_field: response_token, hmac_prefix: sha256=}, COMMON}
  - {name: joined, provider: hmac, header: X-Sig, timestamp_header: X-Time, content: "{timestamp}{body}", handshake: {challenge: query.crc_token, hmac_field: response_token}, COMMON}
  - {name: flag, provider: hmac, header: X-Sig, forward_headers: [X-*], transform: "has(body.list) ? body.list : {'data': headers}", COMMON,
     handshake: {method: POST, signed: false, challenge: body.code, when: {body.verify: true}, token_in: header.X-Check, token_env: TOKEN}}
  - {name: v2a, type: webhook, provider: standard, endpoint_id: ep_1, secret_env: PUBLIC_KEY}
`

// watchedStore records the events that a real store has committed, and can be made to fail.
type watchedStore struct {
	storage.Store
	failing atomic.Bool

	mu  sync.Mutex
	ids [][2]string // tenant and ID
}

func (s *watchedStore) Append(ctx context.Context, r storage.AppendRequest) ([]storage.Appended, error) {
	if s.failing.Load() {
		return nil, surehook.Errorf(surehook.Unavailable, "the disk is full")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	results, err := s.Store.Append(ctx, r)
	if err != nil {
		return nil, err
	}
	for _, item := range r.Items {
		if id := [2]string{item.Event.Tenant, item.Event.ID}; !slices.Contains(s.ids, id) {
			s.ids = append(s.ids, id)
		}
	}
	return results, nil
}

// site is a handler with a real engine and store behind a loopback server.
type site struct {
	t       *testing.T
	engine  *engine.Engine
	handler *Handler
	server  *httptest.Server
	store   *watchedStore
	tracker *source.Tracker
	log     *testkit.Buffer
	seen    int // events that newEvents has returned
}

func open(t *testing.T) *site {
	t.Helper()
	return openSources(t, sourcesFile)
}

func openSources(t *testing.T, file string) *site {
	t.Helper()
	s := &site{t: t, store: &watchedStore{Store: enginetest.SQLite(t)}, log: &testkit.Buffer{}}
	path := filepath.Join(t.TempDir(), "sources.yaml")
	text := strings.ReplaceAll(file, "COMMON", "type: webhook, secret_env: CURRENT, previous_secret_env: PREVIOUS")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	publicKey := "whpk_" + base64.StdEncoding.EncodeToString(ed25519.NewKeyFromSeed(v2aSeed)[ed25519.SeedSize:])
	sources, err := source.Load(path, func(name string) (string, bool) {
		return map[string]string{"CURRENT": current, "PREVIOUS": previous, "PUBLIC_KEY": publicKey, "TOKEN": verifyToken, "DIGITS": digits}[name], true
	})
	check(t, err)
	s.tracker = source.NewTracker(source.TrackerOptions{Sources: sources, Store: s.store})
	public, err := url.Parse(publicURL)
	check(t, err)
	s.engine = enginetest.Start(t, engine.Options{Store: s.store, MaxEventBytes: maxBytes})
	svc := service.New(service.Options{Engine: s.engine})
	t.Cleanup(func() { svc.Close(context.Background()) })
	s.handler, err = New(Options{Sources: sources, Statuses: s.tracker.Statuses(), Intake: svc.Intake, PublicURL: public, MaxBytes: maxBytes,
		Logger: slog.New(slog.NewTextHandler(s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	check(t, err)
	s.server = httptest.NewServer(s.handler.Before(http.NotFoundHandler()))
	t.Cleanup(s.server.Close)
	return s
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// delivery is a request to /inbound/ and its target.
type delivery struct {
	target string
	header map[string]string
	body   string
}

// with returns a copy with other headers. An empty value removes one.
func (d delivery) with(pairs ...string) delivery {
	header := map[string]string{}
	maps.Copy(header, d.header)
	for pair := range slices.Chunk(pairs, 2) {
		header[pair[0]] = pair[1]
	}
	d.header = header
	return d
}

type response struct {
	status int
	header http.Header
	body   string
}

func (s *site) do(method string, d delivery, body io.Reader) (response, error) {
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.server.URL+pathPrefix+d.target, body)
	if err != nil {
		return response{}, err
	}
	for name, value := range d.header {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	res, err := s.server.Client().Do(req)
	if err != nil {
		return response{}, err
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	return response{res.StatusCode, res.Header, string(text)}, err
}

// post sends a delivery, and requires a status.
func (s *site) post(d delivery, status int) response {
	s.t.Helper()
	res, err := s.do(http.MethodPost, d, strings.NewReader(d.body))
	check(s.t, err)
	if res.status != status {
		s.t.Fatalf("%s %v %.200q: got %d %s, want %d", d.target, d.header, d.body, res.status, res.body, status)
	}
	return res
}

// newEvents reads from the store the events added since the last call, and requires their number.
func (s *site) newEvents(want int) []*surehook.Event {
	s.t.Helper()
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	var events []*surehook.Event
	for _, id := range s.store.ids[s.seen:] {
		ev, err := s.store.Event(s.t.Context(), &id[0], id[1])
		check(s.t, err)
		events = append(events, ev)
	}
	s.seen = len(s.store.ids)
	if len(events) != want {
		s.t.Fatalf("%d new events, want %d", len(events), want)
	}
	return events
}

// status is what the operator sees of a source.
type status struct {
	state     source.State
	counts    source.Counts
	listed    int
	lastError string // a part of it
}

func (s *site) wantStatus(name string, want status) {
	s.t.Helper()
	all, err := s.tracker.List(s.t.Context())
	check(s.t, err)
	refusals, err := s.tracker.Refusals(s.t.Context(), name, surehook.Page{Limit: 100})
	check(s.t, err)
	summary := all[slices.IndexFunc(all, func(summary *source.Summary) bool { return summary.Name == name })]
	got := status{summary.State, summary.Counts, len(refusals), summary.LastError}
	if want.lastError != "" && strings.Contains(got.lastError, want.lastError) {
		got.lastError = want.lastError
	}
	if got != want {
		s.t.Errorf("%s: got %+v, want %+v", name, got, want)
	}
}

func mac(key, text string) []byte {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return h.Sum(nil)
}

// signed returns a delivery as a provider would send it. id is used by those that put it in a header.
func signed(provider, secret, id, body string, at time.Time) delivery {
	d := delivery{target: provider, body: body}.with("Content-Type", formType)
	if strings.HasPrefix(body, "{") || strings.HasPrefix(body, "[") {
		d = d.with("Content-Type", "application/json")
	}
	ts, b64 := strconv.FormatInt(at.Unix(), 10), base64.StdEncoding.EncodeToString
	switch provider {
	case "standard":
		key, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
		return d.with("Webhook-Id", id, "Webhook-Timestamp", ts, "Webhook-Signature", "v1,"+b64(mac(string(key), id+"."+ts+"."+body)))
	case "stripe":
		return d.with("Stripe-Signature", fmt.Sprintf("t=%s,v1=%x", ts, mac(secret, ts+"."+body)))
	case "github":
		return d.with("X-GitHub-Delivery", id, "X-GitHub-Event", "push", "X-Hub-Signature-256", "sha256="+hex.EncodeToString(mac(secret, body)))
	case "shopify":
		return d.with("X-Shopify-Webhook-Id", id, "X-Shopify-Topic", "orders/create", "X-Shopify-Shop-Domain", "a.myshopify.com", "X-Shopify-Hmac-Sha256", b64(mac(secret, body)))
	case "slack":
		return d.with("X-Slack-Request-Timestamp", ts, "X-Slack-Signature", "v0="+hex.EncodeToString(mac(secret, "v0:"+ts+":"+body)))
	case "twilio":
		text := publicURL + "/inbound/twilio"
		if d.header["Content-Type"] == formType { // the callers' fields are sorted and need no escaping
			text += strings.NewReplacer("=", "", "&", "").Replace(body)
		} else {
			query := fmt.Sprintf("?bodySHA256=%x", sha256.Sum256([]byte(body)))
			text += query
			d.target += query
		}
		return d.with("I-Twilio-Idempotency-Token", id, "X-Twilio-Webhooks-Signature-Settings", "key=k,algorithm=HMAC_SHA256", "X-Twilio-Signature", b64(mac(secret, text)))
	}
	return d.with("X-Time", ts, "X-Sig", fmt.Sprintf("v1 %X", mac(secret, ts+"."+body)))
}

// now signs with the current secret and time.
func now(provider, id, body string) delivery { return signed(provider, current, id, body, time.Now()) }

// sample is a body with an ID wherever a provider expects one.
func sample(id string) string {
	return fmt.Sprintf(`{"id":%[1]q, "event_id":%[1]q, "data":{"id":%[1]q}, "type":"invoice.paid"}`+"\n", id)
}
