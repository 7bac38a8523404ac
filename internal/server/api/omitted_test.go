package api_test

import (
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// shows checks that a response succeeded, and has the JSON values at some paths. "" means absent.
func (a answer) shows(pairs ...string) {
	a.t.Helper()
	if a.Status >= 300 {
		a.t.Fatalf("got %d, want success: %s", a.Status, a.Raw)
	}
	for i := 0; i < len(pairs); i += 2 {
		if got := gjson.Get(string(a.Raw), pairs[i]).Raw; got != pairs[i+1] {
			a.t.Errorf("%s is %q, want %q", pairs[i], got, pairs[i+1])
		}
	}
}

func TestAnUpdateOfATenantKeepsWhatItDoesNotName(t *testing.T) {
	s := open(t)
	const path = "/v1/tenants/acme"
	s.admin("PUT", path, `{"name":"Acme","partner_id":"hub","events_days":365,"text_bytes":9,"quota":{"events_per_day":5,"bytes_per_day":7}}`).shows()
	for _, body := range []string{`{}`, `{"name":null,"partner_id":null,"events_days":null,"text_bytes":null,"quota":{}}`} {
		s.admin("PUT", path, body).shows("name", `"Acme"`, "partner_id", `"hub"`, "events_days", "365", "text_bytes", "9", "quota.events_per_day", "5")
	}
	for _, field := range []string{"events_days", "text_bytes"} {
		s.admin("PATCH", path, `{"`+field+`":null}`).refused(400, surehook.InvalidRequest, field)
	}
	s.admin("PATCH", path, `{"quota":{"events_per_day":6}}`).shows("quota", `{"events_per_day":6,"bytes_per_day":7}`, "events_days", "365")
	s.admin("PATCH", path, `{"quota":{"events_per_day":null}}`).shows("quota", `{"bytes_per_day":7}`)
	s.admin("PUT", path, `{"name":"","partner_id":"","events_days":0,"text_bytes":0,"quota":null}`).shows("name", `""`, "partner_id", "null", "events_days", "0", "text_bytes", "", "quota", "")
	s.admin("PATCH", path, `{"events_days":null}`).shows("events_days", "0")
}

func TestAnUpdateOfAnEventTypeKeepsWhatItDoesNotName(t *testing.T) {
	s := open(t)
	const path = "/v1/event-types/mail.received"
	s.admin("PUT", path, `{"description":"A mail","example":{},"schema":{"type":"object"},"validate":true,"requires":"mail:read","feature_flags":["beta"]}`).shows()
	for _, body := range []string{`{}`, `{"description":null,"validate":null,"requires":null,"feature_flags":null}`} {
		s.admin("PUT", path, body).shows("description", `"A mail"`, "example", "{}", "schema.type", `"object"`, "validate", "true", "requires", `"mail:read"`, "feature_flags", `["beta"]`)
	}
	s.admin("PUT", path, `{"schema":null}`).refused(400, surehook.InvalidRequest, "validate")
	s.admin("PUT", path, `{"description":"","example":null,"schema":null,"validate":false,"requires":""}`).shows("description", "", "example", "", "schema", "", "validate", "", "requires", "")
}

func TestAnUpdateOfAProfileKeepsWhatItDoesNotName(t *testing.T) {
	s := open(t)
	const path = "/v1/profiles/legacy"
	s.admin("PUT", path, `{"envelope":"payload","headers":{"X-Id":"{id}"},"limits":{"attempts":2,"timeout_ms":900},"success_statuses":[409],"disable":{}}`).shows()
	s.admin("PUT", path, `{"limits":{"attempts":3}}`).shows("envelope", `"payload"`, "headers", `{"X-Id":"{id}"}`, "limits", `{"attempts":3,"timeout_ms":900}`, "success_statuses", "[409]", "disable", "{}")
	s.admin("PUT", path, `{"limits":{"attempts":0},"success_statuses":null,"disable":null}`).shows("limits", `{"timeout_ms":900}`, "success_statuses", "", "disable", "")
}

// endpointWith creates an endpoint of acme with further fields, and returns its path.
func (s *site) endpointWith(fields string) string {
	s.t.Helper()
	created := s.admin("POST", "/v1/webhooks", `{"url":"http://127.0.0.1:9001/in","tenant_id":"acme"`+fields+`}`)
	created.shows()
	return "/v1/webhooks/" + created.field("id").(string)
}

func TestNullDoesNotWidenAnEndpoint(t *testing.T) {
	s := open(t)
	for field, value := range map[string]string{"event_types": `["a.b"]`, "subjects": `["eu"]`, "identity_ids": `["u1"]`, "filter": `"false"`, "transform": `"event.id"`} {
		path := s.endpointWith(`,"` + field + `":` + value)
		s.admin("PATCH", path, `{"`+field+`":null}`).refused(400, surehook.InvalidRequest, field)
		s.admin("GET", path, "").shows(field, value)
		cleared := map[string]string{"event_types": `["*"]`}[field]
		s.admin("PATCH", path, `{"clear":["`+field+`"]}`).shows(field, cleared)
		s.admin("PATCH", path, `{"`+field+`":null}`).shows(field, cleared)
	}
	s.admin("PATCH", s.endpointWith(""), `{"clear":["url"]}`).refused(400, surehook.InvalidRequest, "clear[0]")
}

func TestAnUpdateKeepsTheOmittedMembersOfAnObject(t *testing.T) {
	s := open(t)
	path := s.endpointWith(`,"limits":{"rate_per_second":2,"concurrency":9,"initial_concurrency":8,"waits_ms":[5]},"batch":{"max_events":3,"max_wait_ms":4},
		"oauth2":{"token_url":"http://127.0.0.1:9002/token","client_id":"a","client_secret":"planted","scopes":["read"],"audience":"shop"},
		"secondary_signature":{"format":"hmac","header":"X-Signature","prefix":"v=","secret":"planted"}`)
	const client = `"token_url":"http://127.0.0.1:9002/token","client_id":"b"`
	s.admin("PATCH", path, `{"limits":{"timeout_ms":900,"rate_per_second":null},"batch":{"max_events":5},"oauth2":{`+client+`,"scopes":null},"secondary_signature":{"format":"hmac","secret":"other"}}`).shows(
		"limits", `{"waits_ms":[5],"timeout_ms":900,"rate_per_second":2,"concurrency":9,"initial_concurrency":8}`, "batch", `{"max_events":5,"max_wait_ms":4}`,
		"oauth2.client_id", `"b"`, "oauth2.scopes", `["read"]`, "oauth2.audience", `"shop"`, "secondary_signature.prefix", `"v="`)
	s.admin("PATCH", path, `{"limits":{"rate_per_second":0,"waits_ms":[],"concurrency":4}}`).shows("limits", `{"timeout_ms":900,"concurrency":4,"initial_concurrency":4}`)
	s.admin("PATCH", path, `{"clear":["limits","oauth2"],"limits":{"attempts":2},"oauth2":{`+client+`},"secondary_signature":{"format":"github"}}`).shows(
		"limits", `{"attempts":2}`, "oauth2.audience", "", "secondary_signature.prefix", "")
}

func TestARotationOverlapsByDefault(t *testing.T) {
	s := open(t)
	for _, c := range []struct {
		profile, body string
		overlaps      bool
	}{
		{"standard", `{}`, true}, {"standard", `{"overlap_hours":null}`, true}, {"standard", `{"overlap_hours":0}`, false},
		{"pylota", `{}`, true}, {"sentinel", `{}`, true}, {"purple-wolf", `{}`, false},
	} {
		rotated := s.admin("POST", s.endpointWith(`,"profile":"`+c.profile+`"`)+"/rotate-secret", c.body)
		rotated.shows()
		if overlaps := rotated.field("previous_secret_until") != nil; overlaps != c.overlaps {
			t.Errorf("%s with %q: got an overlap %t, want %t", c.profile, c.body, overlaps, c.overlaps)
		}
	}
}

func TestCredentialsDoNotFollowAURLToAnotherServer(t *testing.T) {
	s := open(t)
	const moved = `{"url":"http://127.0.0.1:9003/in"`
	for secret, setting := range map[string]string{
		"headers":              `"headers":{"X-Token":"planted"}`,
		"basic_auth.password":  `"basic_auth":{"username":"a","password":"planted"}`,
		"oauth2.client_secret": `"oauth2":{"token_url":"http://127.0.0.1:9002/token","client_id":"a","client_secret":"planted"}`,
	} {
		name, _, _ := strings.Cut(secret, ".")
		path := s.endpointWith("," + setting)
		s.admin("PATCH", path, moved+`}`).refused(400, surehook.InvalidRequest, secret)
		s.admin("PATCH", path, `{"url":"http://127.0.0.1:9001/other"}`).shows()
		s.admin("PATCH", path, moved+`,`+setting+`}`).shows()
		s.admin("PATCH", s.endpointWith(","+setting), moved+`,"clear":["`+name+`"]}`).shows(name, "")
	}
	apply := func(port, token string) answer {
		return s.admin("POST", "/v1/webhooks/apply", `{"endpoints":[{"uid":"e","tenant_id":"acme","url":"http://127.0.0.1:`+port+`/in","headers":{"X-Token":"`+token+`"}}]}`)
	}
	apply("9001", "planted").shows()
	apply("9003", "[hidden]").refused(400, surehook.InvalidRequest, "endpoints[0].headers.X-Token")
	apply("9003", "planted").shows("items.0.action", `"update"`)
}

func TestATestDoesNotEnableAnEndpointThatWasDisabledByHand(t *testing.T) {
	s := open(t)
	url := `"url":"` + receivertest.New(t, nil).URL + `"`
	for created, patch := range map[string]string{`,"enabled":false`: `{` + url + `}`, ``: `{` + url + `,"enabled":false}`} {
		path := s.endpointWith(created)
		s.admin("PATCH", path, patch).shows()
		s.admin("POST", path+"/test", "").shows("status", `"succeeded"`)
		s.admin("GET", path, "").shows("enabled", "false", "disabled_reason", `"manual"`)
	}
}

func TestAnEventWithNullWebhookIDsIsRefused(t *testing.T) {
	s := open(t)
	s.endpointWith("")
	const event = `{"type":"a.b","tenant_id":"acme","data":1,"webhook_ids":null}`
	s.admin("POST", "/v1/events", event).refused(400, surehook.InvalidRequest, "webhook_ids")
	s.admin("POST", "/v1/events/batch", `{"events":[`+event+`]}`).shows("results.0.error.code", `"invalid_request"`)
}

func TestAnImportRefusesANewEndpointWithEmptyEventTypes(t *testing.T) {
	s := open(t)
	const row = `"endpoints":[{"uid":"e","tenant_id":"acme","url":"http://127.0.0.1:9001/in",`
	for _, empty := range []string{`"empty":["event_types"]`, `"event_types":null`} {
		s.admin("POST", "/v1/webhooks/import", `{`+row+empty+`}]}`).shows("items.0.action", `"refuse"`)
		s.admin("POST", "/v1/webhooks/import", `{"dry_run":true,"empty_event_types":"all",`+row+empty+`}]}`).shows("items.0.action", `"create"`)
	}
}

func TestARestrictedTypeIsDeletedOnlyAfterItsRestrictionIsLifted(t *testing.T) {
	s := open(t)
	s.admin("POST", "/v1/event-types/import", `{"managed":true,"event_types":[{"name":"mail.in","requires":"mail:read"}]}`)
	s.admin("DELETE", "/v1/event-types/mail.in", "").refused(409, surehook.Conflict, "")
	s.admin("POST", "/v1/event-types/import", `{"managed":true,"prune":true,"event_types":[]}`).refused(409, surehook.Conflict, "")
	s.admin("PUT", "/v1/event-types/mail.in", `{"requires":""}`)
	if a := s.admin("DELETE", "/v1/event-types/mail.in", ""); a.Status != 204 {
		t.Errorf("got %d %s, want 204", a.Status, a.Raw)
	}
}
