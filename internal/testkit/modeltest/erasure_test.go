package modeltest

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/mail"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// fieldMarker is in every field that a tenant or its provider fills, followed by the field's name.
var fieldMarker = regexp.MustCompile(`(?i)marked-([a-z]+)`)

// The fields that each table may keep, as docs/erasure.md lists them.
var (
	keptAfterDeletion = map[string]string{
		"audit_log":     "appuid eventid session",
		"events":        "eventid type", // in the platform's operational events
		"idempotency":   "idempotencykey",
		"pull_sessions": "session",
		"settings":      "appuid",
		"source_totals": "appuid",
	}
	keptAfterErasure = map[string]string{
		"tenants":      "appuid name metadata contact",
		"events":       "tag messageuid",
		"owners":       "identity owner",
		"event_keys":   "eventid",
		"message_keys": "messageuid",
	}
)

func TestErasureLeavesOnlyTheDocumentedFields(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		w := newWorld(t, dsn, *firstSeed)
		w.enableEmail()
		other := w.tenants[0]
		w.publish(other)
		s := newSeeder(w)
		s.seedRefusals()
		s.seedEndpoints()
		s.seedDestinations()
		s.seedTLS()
		s.seedAccess()
		s.seedEvents()
		s.seedReplays()
		for _, field := range strings.Fields("url description data response eventheader keyname label contact earlierfilter refusal bucket") {
			if !slices.ContainsFunc(slices.Collect(maps.Values(w.markedFields())), func(found []string) bool { return slices.Contains(found, field) }) {
				t.Errorf("the dump does not show the field %s", field)
			}
		}

		w.admin.call("POST", "/v1/tenants/marked-appuid/offboard", "")
		w.settle() // a response that arrives after the erasure would remain
		w.admin.call("POST", "/v1/erasures", `{"tenant_id":"marked-appuid"}`)
		w.checkKept("erasure", keptAfterDeletion, keptAfterErasure)

		w.checkHistory(s.app)

		w.admin.call("DELETE", "/v1/tenants/"+s.app, "")
		w.checkKept("deletion", keptAfterDeletion)

		w.restart(nil) // which reads every endpoint again
		if got := w.admin.call("GET", w.endpoints[0].path(), ""); got.Get("url").Str == "" {
			t.Errorf("another tenant's endpoint was erased: %s", got.Raw)
		}
	})
}

// enableEmail names a mail server that is down, so that messages stay in the queue.
func (w *world) enableEmail() {
	var err error
	w.cfg.SMTP, err = mail.ParseServer("smtp://" + testkit.FreeAddr(w.t))
	w.check(err)
	w.cfg.SMTPFrom, err = mail.ParseSender("hooks@example.com")
	w.check(err)
	w.restart(nil)
}

// markedFields returns the names of the marked fields in each table.
func (w *world) markedFields() map[string][]string {
	found := map[string][]string{}
	for table, cells := range w.dump() {
		for _, marker := range fieldMarker.FindAllStringSubmatch(strings.Join(cells, "\n"), -1) {
			if field := strings.ToLower(marker[1]); !slices.Contains(found[table], field) {
				found[table] = append(found[table], field)
			}
		}
	}
	return found
}

func (w *world) checkKept(after string, lists ...map[string]string) {
	for table, fields := range w.markedFields() {
		for _, list := range lists {
			fields = slices.DeleteFunc(fields, func(field string) bool { return slices.Contains(strings.Fields(list[table]), field) })
		}
		if len(fields) > 0 {
			w.t.Errorf("after the %s, the table %s still has %v", after, table, fields)
		}
	}
}

// checkHistory reads what remains of an erased tenant, which must not fail.
func (w *world) checkHistory(tenant string) {
	w.admin.call("GET", "/v1/dead-letters?tenant_id="+tenant, "")
	w.admin.call("GET", "/v1/replays", "")
	w.admin.call("GET", "/api/v1/background-task", "")
	attempts := w.admin.call("GET", "/v1/events/marked-eventid-1/attempts", "").Get("items.#.id").Array()
	for _, id := range attempts {
		w.admin.call("GET", "/v1/events/marked-eventid-1/attempts/"+id.Str, "")
	}
}

// seeder fills one tenant with markers.
type seeder struct {
	*world
	app          string
	target       string // responds with the status in its path, or 400
	svixEndpoint string
	failing      string
}

func newSeeder(w *world) *seeder {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/marked-location")
		w.Header().Set("X-Reply", "marked-responseheader")
		status, err := strconv.Atoi(strings.Split(r.URL.Path, "/")[1])
		if err != nil {
			status = http.StatusBadRequest
		}
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, "marked-response")
	}))
	w.t.Cleanup(server.Close)
	s := &seeder{world: w, target: server.URL}
	s.app = w.admin.call("POST", "/api/v1/app", `{"name":"marked-name","uid":"marked-appuid","metadata":{"k":"marked-metadata"}}`).Get("id").Str
	w.admin.call("PATCH", "/v1/tenants/"+s.app, `{"contact_emails":["marked-contact@example.com"],"quota":{"events_per_day":1000}}`)
	return s
}

// create makes an endpoint of the tenant with some more fields, and returns its path.
func (s *seeder) create(status int, fields string) string {
	body := fmt.Sprintf(`{"tenant_id":%q,"url":"%s/%d/marked-url?k=marked-query","description":"marked-description","limits":{"attempts":1},
		"headers":{"X-Marked-Headername":"marked-header"}%s}`, s.app, s.target, status, fields)
	status, text := s.admin.send("POST", "/v1/webhooks", testkit.Scoped(body), "Idempotency-Key", fmt.Sprint("marked-idempotencykey-", s.random.Int()))
	if status != http.StatusCreated {
		s.t.Fatalf("%s: status %d: %s", body, status, text)
	}
	return "/v1/webhooks/" + gjson.Get(text, "id").Str
}

// failingExpression has a value of the event in its error.
const failingExpression = `{"a": 1}[event.data.text] == 1`

func (s *seeder) seedEndpoints() {
	s.failing = s.create(500, `,"uid":"marked-endpointuid","basic_auth":{"username":"marked-user","password":"marked-password"},
		"secondary_signature":{"format":"hmac","header":"X-Marked-Signatureheader","secret":"marked-secret-0123456789","prefix":"marked-prefix"}`)
	s.create(410, `,"event_types":["marked-type.*","marked-pattern"],"subjects":["marked-subject"],"identity_ids":["marked-identity"]`)
	s.create(302, `,"transform":"{'k':'marked-transform'}","request_transform":"{'query':{'q':'marked-requesttransform'}}"`)
	s.create(200, `,"batch":{"max_events":2,"max_wait_ms":10}`)
	s.create(200, fmt.Sprintf(`,"oauth2":{"token_url":"%s/400/marked-tokenurl","client_id":"marked-client","client_secret":"marked-secret","scopes":["marked-scope"]}`, s.target))
	s.admin.call("PATCH", s.create(200, `,"filter":"event.type != 'marked-earlierfilter'"`), `{"filter":"event.type != 'marked-filter'","paused":true}`)
	deleted := s.create(200, "")
	s.admin.call("POST", deleted+"/test", `{"data":{"text":"marked-testdata"}}`)
	s.admin.call("DELETE", deleted, "")

	s.svixEndpoint = "/api/v1/app/" + s.app + "/endpoint/marked-svixuid"
	s.admin.call("POST", "/api/v1/app/"+s.app+"/endpoint",
		`{"url":"%s/200/marked-url","uid":"marked-svixuid","channels":["marked-channel"],"metadata":{"k":"marked-endpointmetadata"}}`, s.target)
	s.admin.call("POST", "/v1/webhooks", `{"tenant_id":%q,"target":"pull","description":"marked-description"}`, s.app)

	// The platform's endpoints stay, and their attempts must lose what came from the events.
	for _, fields := range []string{``, fmt.Sprintf(`,"transform":%q`, failingExpression), `,"filter":"timestamp(event.data.text) > timestamp(0)"`} {
		s.admin.call("POST", "/v1/webhooks", `{"platform":true,"url":"%s/302/platform","limits":{"attempts":1}%s}`, s.target, fields)
	}
	s.admin.call("POST", "/v1/webhooks", `{"platform":true,"url":"%s/0","event_types":["surehook:endpoint.deleted","surehook:delivery.exhausted"]}`, s.receiver.url)
}

// seedDestinations uses the test's own server in place of AWS.
func (s *seeder) seedDestinations() {
	for path, fields := range map[string]string{
		"/400/marked-queue": `"type":"sqs"`,
		"/marked-bucket":    `"type":"s3"`,
		"":                  `"type":"eventbridge","event_bus":"marked-bus","source":"marked-eventsource"`,
	} {
		s.admin.call("POST", "/v1/webhooks", `{"tenant_id":%q,"url":"%s%s","limits":{"attempts":1},
			"destination":{%s,"region":"eu-west-1","access_key_id":"AKIAIOSFODNN7EXAMPLE","secret_access_key":"marked-awssecret"}}`, s.app, s.target, path, fields)
	}
}

func (s *seeder) seedTLS() {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	s.t.Cleanup(server.Close)
	public, private, err := ed25519.GenerateKey(nil)
	s.check(err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "marked-certificate"}, NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	s.check(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	s.check(err)
	encode := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	s.admin.call("POST", "/v1/webhooks", `{"tenant_id":%q,"url":"%s/marked-url","limits":{"attempts":1},"tls":{"certificate":%q,"private_key":%q,"ca":%q}}`,
		s.app, server.URL, encode("CERTIFICATE", certificate), encode("PRIVATE KEY", key), encode("CERTIFICATE", server.Certificate().Raw))
}

// seedRefusals adds a source of the tenant, and sends it a webhook that its transform refuses.
func (s *seeder) seedRefusals() {
	const body = `{"text":"marked-refusal"}`
	transform, err := expr.CompileMapping("body.missing")
	s.check(err)
	s.cfg.Sources = append(s.cfg.Sources, source.Config{Name: "code", Type: source.TypeWebhook, Tenant: "marked-appuid", Transform: transform,
		Webhook: &source.Webhook{Provider: "github", Secrets: []source.Secret{"secret"}}})
	s.restart(nil)
	mac := hmac.New(sha256.New, []byte("secret"))
	mac.Write([]byte(body))
	s.bearer("").send("POST", "/inbound/code", body, "X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)),
		"X-GitHub-Event", "marked-refusaltype", "X-GitHub-Delivery", "marked-refusalid")
	s.restart(nil) // which stores the source's status
}

func (s *seeder) seedAccess() {
	key := s.admin.call("POST", "/v1/keys", `{"tenant_id":%q,"name":"marked-keyname","permissions":["read","webhooks:manage","events:pull","mail:read"]}`, s.app).Get("key").Str
	s.bearer(key).call("PUT", "/v1/sessions/marked-session", `{}`)
	s.bearer(key).call("POST", "/v1/webhooks", `{"target":"pull","session_id":"marked-session"}`)
	s.admin.call("POST", "/sentinels", `{"tenant_id":%q,"match":[{"subject":"marked-subject:1"}],"until":{"kind":"subject_terminal"},"label":"marked-label","group":"marked-group",
		"target":{"kind":"session","sessionId":"marked-session"}}`, s.app)
	s.admin.call("POST", "/v1/portal-links", `{"tenant_id":%q,"return_url":"https://example.com/marked-returnurl"}`, s.app)
	s.admin.call("POST", "/api/v1/auth/app-portal-access/"+s.app, `{"sessionId":"marked-portalsession"}`)
}

func (s *seeder) seedEvents() {
	compressible := strings.Repeat("a", 4096)
	for i, fields := range []string{`"owner":"marked-owner"`, `"subjects":["marked-subject","marked-subject:1"]`, fmt.Sprintf(`"deliver_at":%q`, time.Now().Add(distant).Format(time.RFC3339))} {
		s.admin.call("POST", "/v1/events", `{"id":"marked-eventid-%d","tenant_id":%q,"type":"marked-type.a","identity_id":"marked-identity",
			"headers":{"X-Marked-Eventheadername":"marked-eventheader"},"data":{"filler":%q,"text":"marked-data"},%s}`, i, s.app, compressible, fields)
	}
	s.admin.call("POST", "/v1/events/marked-eventid-2/cancel", "")
	s.admin.send("POST", "/api/v1/app/"+s.app+"/msg", `{"eventType":"a.b","eventId":"marked-messageuid","channels":["marked-channel"],"tags":["marked-tag"],
		"payload":{"text":"marked-payload"}}`, "Idempotency-Key", "marked-idempotencykey")
	s.admin.call("POST", s.svixEndpoint+"/send-example", `{"eventType":"a.b","payload":{"text":"marked-example"}}`)
	s.settle()
	testkit.WaitFor(s.t, time.Minute, "an email about the disabled endpoint", func() bool { return len(s.dump()["mail_messages"]) > 0 })
}

func (s *seeder) seedReplays() {
	since := time.Now().Add(-time.Hour).Format(time.RFC3339)
	s.admin.call("POST", s.failing+"/replay", `{"since":%q,"background":true}`, since)
	s.admin.call("POST", s.svixEndpoint+"/bulk-replay", `{"since":%q,"channel":"marked-channel","tag":"marked-tag","eventTypes":["marked-type.a"]}`, since)
	s.awaitTasks()
	s.admin.call("POST", "/v1/erasures", `{"tenant_id":%q,"identity_id":"marked-identity-2"}`, s.app)
}
