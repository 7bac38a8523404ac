package receiving_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/clitest"
)

const (
	// topicProfile sends neither the tenant nor the type in a header.
	topicProfile = `{"envelope":"payload","headers":{"User-Agent":"","Accept":""},"signatures":[{"header":"X-Signature","content":"{body}","value":"v={signature}","separator":","}]}`
	paidBody     = `{"meta":{"topic":"order.paid"},"n":1}`
	compareTopic = "profiles compare - --type-field meta.topic"
	unusedOrigin = "http://127.0.0.1:2001"
)

func startTopicMigration(t *testing.T) *migration {
	m := startMigration(t, "")
	m.expect(topicProfile, "profiles put topic -f - --default", kit.ExitOK)
	return m
}

func (m *migration) record(path, body string, header http.Header) string {
	m.Helper()
	header.Set("Content-Type", "application/json")
	line, err := json.Marshal(receiving.Received{Time: time.Now(), Method: http.MethodPost, Path: path, Body: body, Header: header})
	if err != nil {
		m.Fatal(err)
	}
	return string(line) + "\n"
}

func recordedMAC(key, content string) []byte {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(content))
	return mac.Sum(nil)
}

func (m *migration) topicRecord(path, body string, secrets ...string) string {
	var signatures []string
	for _, secret := range secrets {
		signatures = append(signatures, fmt.Sprintf("%x", recordedMAC(secret, body)))
	}
	return m.record(path, body, http.Header{"X-Signature": {"v=" + strings.Join(signatures, ",")}})
}

// hook creates an endpoint with secret-1, whose path is its tenant.
func (m *migration) hook(tenant string, in client.WebhookInput) string {
	in.TenantID = tenant
	in.URL = unusedOrigin + "/" + tenant + in.URL
	in.Secret = "secret-1"
	return m.endpoint(in)
}

func TestATenantIsReadyOnlyIfItsEventsWouldArrive(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	m.expect("", `event-types put order.paid --validate --schema {"required":["n"]}`, kit.ExitOK)
	m.expect("", "event-types put order.sent", kit.ExitOK)
	cases := map[string]struct {
		in   client.WebhookInput
		want string
	}{
		"good":      {client.WebhookInput{EventTypes: []string{"order.paid", "order.sent"}, Filter: "event.data.n == 1"}, "ready: 2 endpoints; caution: no recorded request has the type order.sent"},
		"typo":      {client.WebhookInput{EventTypes: []string{"ORDER_PAID"}}, "not ready: the endpoint does not subscribe to order.paid"},
		"rare-typo": {client.WebhookInput{EventTypes: []string{"order.paid", "ORDER_SENT"}}, "not ready: no type in the catalog or the recording matches ORDER_SENT"},
		"disabled":  {client.WebhookInput{Enabled: new(false)}, "not ready: the endpoint is disabled"},
		"filtered":  {client.WebhookInput{Filter: "event.data.n == 2"}, "not ready: the endpoint's filter rejects order.paid"},
		"failing":   {client.WebhookInput{Filter: "int(event.data.meta.topic) == 1"}, "not ready: the endpoint's filter or request transform fails"},
		"subjects":  {client.WebhookInput{Subjects: []string{"a"}}, "not ready: the endpoint selects subjects"},
		"reshaped":  {client.WebhookInput{Transform: "event.data"}, "not ready: the body cannot be rebuilt"},
		"suspended": {want: "not ready: the tenant or its partner is suspended"},
		"invalid":   {want: "not ready: publishing order.paid would be refused: the request is invalid: data.n"},
		"untyped":   {want: "not ready: the event's type is unknown"},
		"partly":    {want: "not ready: no request was recorded (endpoint quiet)"},
	}
	recording := m.topicRecord("/invalid", `{"meta":{"topic":"order.paid"}}`, "secret-1") + m.topicRecord("/untyped", `{}`, "secret-1")
	want := []string{"14 matching, 0 different", "1 of 13 tenants can switch", "silent is not ready: no request was recorded", "; disabled and not recorded: off"}
	for tenant, c := range cases {
		m.hook(tenant, c.in)
		recording += m.topicRecord("/"+tenant, paidBody, "secret-1")
		want = append(want, "  "+tenant+" is "+c.want)
	}
	m.hook("good", client.WebhookInput{UID: "off", URL: "/2", Enabled: new(false)})
	m.hook("partly", client.WebhookInput{UID: "quiet", URL: "/2"})
	m.hook("silent", client.WebhookInput{})
	m.expect("", "tenants put suspended --status suspended", kit.ExitOK)
	m.expect(recording, compareTopic, kit.ExitOK, want...)
	m.expect(recording, compareTopic+" --require-ready", kit.ExitFailed)

	good := m.topicRecord("/good", paidBody, "secret-1")
	m.expect(good, compareTopic+" --require-ready --tenant good", kit.ExitOK, "1 of 1 tenant can")
	m.expect(good, "profiles compare - --type order.paid --require-ready --tenant good --profile topic", kit.ExitOK)
	m.expect(good, compareTopic+" --tenant nobody", kit.ExitFailed, "nobody is not ready")
	draft := tempFile(t, "draft.json", strings.Replace(topicProfile, `"separator":","`, `"separator":";"`, 1))
	m.expect(good, compareTopic+" --profile "+draft, kit.ExitOK, "good is not ready: the endpoint does not have the compared profile")
}

func TestALineOfAnUnknownTenantKeepsAllFromSwitching(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	m.hook("a", client.WebhookInput{EventTypes: []string{"order.*"}})
	m.hook("b", client.WebhookInput{})
	a := m.topicRecord("/a", paidBody, "secret-1")
	both := a + m.topicRecord("/b", paidBody, "secret-1")
	otherSecret := m.topicRecord("/b", paidBody, "secret-2")
	m.expect(both, compareTopic+" --require-ready", kit.ExitOK)
	m.expect(both+"{\n", compareTopic, kit.ExitFailed, "a is not ready: an unreadable line may be this tenant's (line 3)")
	m.expect(both+m.topicRecord("/c", paidBody, "secret-1"), compareTopic, kit.ExitFailed, "a is not ready: a failed request")
	m.expect(both+otherSecret, compareTopic, kit.ExitFailed, "a is not ready: a failed request")
	m.expect(a+otherSecret, compareTopic, kit.ExitFailed, "a is ready", "b is not ready: the signature")
	m.expect(both+oldRecord(t, "c", "", "/c", "secret-1"), compareTopic, kit.ExitFailed, "a is ready", "c is not ready: no endpoint")

	named := strings.Replace(topicProfile, `"Accept":""`, `"Accept":"","X-Hook":"{endpoint}"`, 1)
	m.expect(named, "profiles put named -f -", kit.ExitOK)
	m.hook("d", client.WebhookInput{UID: "imported", Profile: "named"})
	m.expect(both+m.record("/d", paidBody, http.Header{"X-Hook": {"forgotten"}}), compareTopic, kit.ExitFailed, "a is not ready: a failed request")
}

func TestOneTenantIsCheckedWithARecordingOfAll(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	for _, tenant := range []string{"a", "b", "unrecorded"} {
		m.hook(tenant, client.WebhookInput{})
	}
	all := m.topicRecord("/a", paidBody, "secret-1") + m.topicRecord("/b", paidBody, "secret-2")
	const command = compareTopic + " --require-ready --only-tenant "
	m.expect(all, command+"a", kit.ExitOK, "1 request to 1 endpoint: 1 matching, 0 different; 1 of other tenants skipped", "1 of 1 tenant can")
	m.expect(all, command+"b", kit.ExitFailed, "b is not ready: the signature")
	m.expect(all, command+"unrecorded", kit.ExitFailed, "no request of the tenant unrecorded")
	m.expect(all+m.topicRecord("/c", paidBody, "secret-1"), command+"a", kit.ExitFailed, "a is not ready: a failed request")
	m.expect(all+m.topicRecord("/b", paidBody, "secret-1"), command+"a", kit.ExitFailed, "a is not ready: a failed request")
}

func TestARequestProvesEachEndpointThatWouldSendItToItsURL(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	m.hook("ci", client.WebhookInput{UID: "one", Filter: "event.data.n == 1"})
	m.hook("ci", client.WebhookInput{UID: "two", Filter: "event.data.n == 2"})
	m.hook("ci", client.WebhookInput{UID: "low", Filter: "event.data.n < 3"})
	record := func(n string) string { return m.topicRecord("/ci", strings.Replace(paidBody, "1", n, 1), "secret-1") }
	m.expect(record("1"), compareTopic, kit.ExitOK, "ci is not ready: no request was recorded (endpoint two)\n")
	m.expect(record("1")+record("2"), compareTopic+" --require-ready", kit.ExitOK, "2 requests to 3 endpoints")
	m.expect(record("1")+record("2")+record("3"), compareTopic, kit.ExitOK, "ci is not ready: the endpoint's filter rejects")
	m.expect(m.topicRecord("/ci", paidBody, "secret-2"), compareTopic, kit.ExitFailed, "ci is not ready: the signature")

	// Another origin is another receiver, which this request does not prove.
	m.endpoint(client.WebhookInput{TenantID: "ci", URL: "http://127.0.0.1:2002/ci", Secret: "secret-1"})
	m.hook("other", client.WebhookInput{})
	m.expect(record("1")+m.topicRecord("/other", paidBody, "secret-1"), compareTopic, kit.ExitFailed, "ci is not ready: several endpoints", "other is ready")
}

func TestCompareNotesAnEventThatOtherEndpointsWouldGet(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	const note = "other endpoints for this type would get the event too"
	m.hook("a", client.WebhookInput{})
	m.hook("a", client.WebhookInput{URL: "/filtered", Filter: "event.data.n == 2"})
	m.hook("a", client.WebhookInput{URL: "/unsubscribed", EventTypes: []string{"user.*"}})
	m.hook("b", client.WebhookInput{})
	record := m.topicRecord("/a", paidBody, "secret-1")
	if out := m.expect(record, compareTopic, kit.ExitOK); strings.Contains(out, note) {
		t.Errorf("want no note while no other endpoint would get the event:\n%s", out)
	}
	m.hook("a", client.WebhookInput{URL: "/wide"})
	m.expect(record, compareTopic, kit.ExitOK, note)
}

func TestReadinessCoversEverySecretOfTheOldSender(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	id := m.hook("a", client.WebhookInput{})
	const command = compareTopic + " --require-ready"
	signed := func(secrets ...string) string { return m.topicRecord("/a", paidBody, secrets...) }
	m.expect(signed(), command, kit.ExitFailed, "the request is unsigned", "--accept-unsigned")
	m.expect(signed(), command+" --accept-unsigned", kit.ExitOK)
	m.expect(m.record("/a", paidBody, http.Header{}), command+" --accept-unsigned", kit.ExitOK)
	m.expect(signed("secret-2"), command+" --accept-unsigned", kit.ExitFailed, "does not match")
	m.expect(signed("secret-1", "secret-2"), command, kit.ExitFailed, "1 matching", "a secret that Surehook lacks")

	code, out, stderr := clitest.Run(t, m.environ, "", "endpoints", "rotate-secret", id, "--json")
	if code != kit.ExitOK {
		t.Fatalf("exit code %d, want a rotation: %s", code, stderr)
	}
	current := gjson.Get(out, "secret").Str
	m.expect(signed("secret-1", current), command, kit.ExitOK, "a is ready: 1 endpoint; caution: the previous secret stops signing at 2")
	m.expect(signed("secret-3", current), command, kit.ExitFailed, "a secret that Surehook lacks")
	m.expect(signed("secret-1"), command, kit.ExitFailed, "only with the endpoint's previous secret")
}

func TestCompareNotesABodyThatNamesItsEndpoint(t *testing.T) {
	t.Parallel()
	m := startTopicMigration(t)
	m.hook("a", client.WebhookInput{UID: "0b9f1a527c3e4d1b8a6f2e5d9c4b7a10"})
	m.hook("b", client.WebhookInput{UID: "1"})
	m.expect(m.topicRecord("/a", `{"u":"0b9f1a52-7c3e-4d1b-8a6f-2e5d9c4b7a10"}`, "secret-1"), compareTopic, kit.ExitOK, "webhook_ids")
	m.expect(m.topicRecord("/b", `{"hook_id": 1}`, "secret-1"), compareTopic, kit.ExitOK, "webhook_ids")
	if out := m.expect(m.topicRecord("/b", paidBody, "secret-1"), compareTopic, kit.ExitOK); strings.Contains(out, "webhook_ids") {
		t.Errorf("want no note for a number that only equals the uid:\n%s", out)
	}
}

// The endpoints take two pages, and the search among them more than one call.
func TestTheSignatureDecidesAmongManyEndpoints(t *testing.T) {
	testkit.Slow(t)
	testkit.SkipUnderRace(t, "it only hashes")
	t.Parallel()
	m := startTopicMigration(t)
	rows := []string{"uid,tenant_id,url,secret"}
	for i := range 2001 {
		rows = append(rows, fmt.Sprintf("u,t%d,%s/webhook,secret-%d", i, unusedOrigin, i))
	}
	m.expect("", "endpoints import "+tempFile(t, "all.csv", strings.Join(rows, "\n")), kit.ExitOK)
	large := `{"meta":{"topic":"order.paid"},"text":"` + strings.Repeat("a", 250<<10) + `"}`
	recording := m.topicRecord("/webhook", large, "secret-7") + m.topicRecord("/webhook", paidBody, "secret-2000")
	out := m.expect(recording, compareTopic+" --json", kit.ExitOK)
	got := gjson.Get(out, `[..1.found_by,..2.ready,..2.tenants.#,..2.tenants.#(ready==true)#.tenant_id]`).Raw
	if want := `["path and signature",false,2001,["t2000","t7"]]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCompareTakesBuiltInProfiles(t *testing.T) {
	t.Parallel()
	m := startMigration(t, "")
	key := func(name string) string { return fmt.Sprintf("%32s", name) }
	for _, name := range []string{"standard", "svix"} {
		m.endpoint(client.WebhookInput{Profile: name, TenantID: name, URL: unusedOrigin + "/in", Secret: "whsec_" + base64.StdEncoding.EncodeToString([]byte(key(name)))})
	}
	now := time.Now()
	seconds := strconv.FormatInt(now.Unix(), 10)
	signed := func(prefix, body string, keys ...string) string {
		var signatures []string
		for _, name := range keys {
			signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(recordedMAC(key(name), "msg_1."+seconds+"."+body)))
		}
		return m.record("/in", body, http.Header{"User-Agent": {"Old/1"}, prefix + "-id": {"msg_1"}, prefix + "-timestamp": {seconds}, prefix + "-signature": {strings.Join(signatures, " ")}})
	}
	enveloped := `{"id":"msg_1","type":"order.paid","timestamp":"` + now.Format(time.RFC3339) + `","data":{}}`
	m.expect(signed("webhook", enveloped, "standard")+signed("svix", paidBody, "svix")+signed("webhook", paidBody, "svix"), compareTopic+" --require-ready", kit.ExitOK, "3 matching")
	m.expect(signed("webhook", paidBody, "standard"), compareTopic, kit.ExitFailed, "set the endpoint's envelope to payload")
	m.expect(signed("webhook", paidBody, "standard"), compareTopic+" --profile svix", kit.ExitOK, "does not have the compared profile")
	m.expect(signed("svix", enveloped, "svix"), compareTopic+" --profile standard --tenant svix", kit.ExitFailed, "the svix profile sends")
	m.expect(signed("svix", paidBody, "other"), compareTopic+" --tenant svix --ignore-header svix-signature", kit.ExitFailed, "does not match")
	m.expect(signed("svix", paidBody, "other", "svix"), compareTopic, kit.ExitOK, "a secret that Surehook lacks")
	m.expect(signed("svix", paidBody), compareTopic+" --tenant svix", kit.ExitFailed, "unsigned")
}

func TestANewDefaultEnvelopeWarnsOfTheCatalog(t *testing.T) {
	t.Parallel()
	m := startMigration(t, "")
	document := tempFile(t, "api.json", `{"openapi":"3.1.0","webhooks":{"order.paid":{"post":{"requestBody":{"content":{"application/json":{"schema":
		{"properties":{"type":{"type":"string"},"timestamp":{"type":"string"},"data":{"type":"object","properties":{"x":{}}}}}}}}}}}}`)
	m.expect("", "event-types import "+document, kit.ExitOK)
	m.expect("", `event-types put whole --example {"type":"whole","data":{}}`, kit.ExitOK)
	const warning = "documented body of order.paid: the default profile, topic, has the payload envelope"
	file := tempFile(t, "apply.json", `{"profiles":[{"name":"topic","default":true,`+topicProfile[1:]+`]}`)
	m.expect("", "apply --dry-run -f "+file, kit.ExitDrift, warning)
	m.expect(topicProfile, "profiles put topic -f - --default", kit.ExitOK, warning, "--data-path / ")
	m.expect("", "event-types import "+document, kit.ExitOK, "--data-path / ")
	if out := m.expect(topicProfile, "profiles put next -f - --default --json", kit.ExitOK); gjson.Get(out, "warnings").Exists() {
		t.Errorf("want no warning for the same envelope: %s", out)
	}
}
