package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// revealsNoSecret checks the status, and that the secret of these tests is absent.
func (a answer) revealsNoSecret(status int) answer {
	a.t.Helper()
	if a.Status != status || strings.Contains(string(a.Raw), "hunter2") {
		a.t.Errorf("want %d without secrets: %d %s", status, a.Status, a.Raw)
	}
	return a
}

func TestReceiverSettingsAreKeptUntilRemoved(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		target := receivertest.New(t, nil).URL
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+target+`","filter":"true","transform":"[1]","success_statuses":[302],"metadata":{"a":""},
			"oauth2":{"token_url":"`+target+`","client_id":"c","client_secret":"hunter2"},"secondary_signature":{"format":"github","secret":"hunter2"}}`)
		for _, bad := range []string{`"filter":""`, `"filter":"1 +"`, `"tls":{}`, `"oauth2":{}`, `"basic_auth":{"username":""}`, `"secondary_signature":{}`,
			`"tls":{"private_key":"hunter2"}`, `"oauth2":{"client_secret":"hunter2"}`, `"basic_auth":"a:hunter2"`, `"metadata":{"a":1}`, `"metadata":{"":"a"}`, `"success_statuses":[99]`} {
			s.admin("PATCH", hook, "{"+bad+"}").revealsNoSecret(400)
		}
		for _, name := range []string{"filter", "transform", "success_statuses", "metadata", "oauth2", "secondary_signature"} {
			if s.admin("GET", hook, "").revealsNoSecret(200).field(name) == nil {
				t.Errorf("%s was lost", name)
			}
			if s.admin("PATCH", hook, `{"clear":["`+name+`"]}`).revealsNoSecret(200).field(name) != nil {
				t.Errorf("%s was not removed", name)
			}
		}
		s.admin("PATCH", hook, `{"basic_auth":{"username":"[hidden]"}}`).refused(400, surehook.InvalidRequest, "basic_auth.username")
		s.admin("PUT", "/v1/tenants/t", `{"metadata":{"a":"b"}}`).succeeded()
		if s.admin("PUT", "/v1/tenants/t", `{"name":"T"}`).field("metadata") == nil || s.admin("PATCH", "/v1/tenants/t", `{"metadata":null}`).field("metadata") != nil {
			t.Error("a tenant's metadata must survive a PUT, and null must remove it")
		}
	})
}

func TestRotationAcceptsASuppliedSecret(t *testing.T) {
	s, secret := open(t), "whsec_"+strings.Repeat("A", 32)
	rotate := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`) + "/rotate-secret"
	for _, bad := range []string{"", "hunter2", strings.Repeat("hunter2", 40)} {
		s.admin("POST", rotate, `{"secret":"`+bad+`"}`).revealsNoSecret(400).refused(400, surehook.InvalidRequest, "secret")
	}
	if a := s.admin("POST", rotate, `{"overlap_hours":1,"secret":"`+secret+`"}`); a.field("secret") != secret {
		t.Errorf("%s", a.Raw)
	}
}

// 409.0 is an integer to the schema, so the error comes from encoding/json.
func TestDecodingErrorsNameTheSettingAsTheAPIDoes(t *testing.T) {
	s := open(t)
	const body = `{"url":"https://example.com/in","success_statuses":[409.0]}`
	s.admin("POST", "/v1/webhooks", testkit.Scoped(body)).refused(400, surehook.InvalidRequest, "success_statuses")
	endpoint := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	s.admin("PATCH", endpoint, `{"success_statuses":[409.0]}`).refused(400, surehook.InvalidRequest, "success_statuses")
	s.admin("PATCH", endpoint, `{"limits":{"attempts":1.0}}`).refused(400, surehook.InvalidRequest, "limits.attempts")
}

// Nodes of different releases compare hashes of this encoding.
func TestUnusedFieldsDoNotChangeIdempotencyHashes(t *testing.T) {
	got, err := json.Marshal([]any{endpoints.WebhookInput{}, endpoints.RotateSecretRequest{}.Body})
	if err != nil || string(got) != `[{"event_types":{"Set":false,"Null":false,"Value":null}},{}]` {
		t.Errorf("%s, %v", got, err)
	}
}

func TestReadOnlyKeysDoNotSeeTokensInTransforms(t *testing.T) {
	s := open(t)
	r := receivertest.New(t, func(_ int, r receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Body: string(r.Body)}
	})
	id, reader := s.hook(`{"url":"`+r.URL+`","transform":"{'routing_key':'hunter2'}"}`), s.key("", "read")
	hook, event := "/v1/webhooks/"+id, s.publish(`{"type":"a","data":1}`)
	s.status(event, "succeeded")
	if a := s.admin("GET", s.latestAttempt(id), ""); a.field("http_request").(map[string]any)["body"] != `{"routing_key":"hunter2"}` {
		t.Errorf("%s", a.Raw)
	}
	for _, patch := range []string{`{"oauth2":{"token_url":"` + r.URL + `/hunter2","client_id":"c","client_secret":"s"}}`, `{"clear":["transform"]}`} {
		s.admin("PATCH", hook, patch).succeeded()
		for _, path := range []string{hook, "/v1/webhooks", hook + "/attempts", hook + "/history", "/v1/events/" + event + "/attempts", s.latestAttempt(id)} {
			s.do(reader, "GET", path, "").revealsNoSecret(200)
		}
		s.do(reader, "POST", "/v1/preview", `{"webhook_id":"`+id+`","event_id":"`+event+`"}`).revealsNoSecret(200)
	}
}

func TestPreviewEvaluatesExpressionsWithinTheKeysAccess(t *testing.T) {
	s := open(t)
	s.admin("PUT", "/v1/event-types/mail", `{"example":{"n":7},"requires":"mail:read"}`).succeeded()
	key, hook := s.key("acme", "read", "webhooks:manage"), s.hook(`{"tenant_id":"acme","url":"`+receivertest.New(t, nil).URL+`","filter":"false"}`)
	event, saved := s.publish(`{"tenant_id":"acme","type":"mail","data":1}`), `"event":{"type":"mail"},"webhook_id":"`+hook+`"`
	for body, want := range map[string]string{
		saved:                     `"matched":false`,
		saved + `,"filter":null`:  `"matched":true`,
		`"event":{"type":"mail"}`: `\"data\":{\"n\":7}`,
		`"event":{"type":"surehook:endpoint.created"}`:                                            `"matched":true`,
		`"event":{"type":"a","data":9007199254740993},"transform":"[event.data,event.tenant_id]"`: `[9007199254740993,\"acme\"]`,
		`"event":{"type":"a","data":{"a":"","b":[]}},"filter":"event.data.x == 1"`:                `x","filter_error":""`,
		`"event":{"type":"mail"},"filter":"1 +"`:                                                  `line 1, column 4`,
		`"event":{"type":"a"}`:                                                                    `"path":"event.data"`,
		`"event":{"type":"a b","data":1}`:                                                         `"path":"event.type"`,
		`"event":{"type":"mail"},"event_id":"x"`:                                                  `cannot be combined`,
		`"event":{"type":"mail"},"tenant_id":"other"`:                                             `"status":403`,
		`"event_id":"` + event + `"`:                                                              `mail:read`,
		``:                                                                                        `is required`,
	} {
		if a := s.do(key, "POST", "/v1/preview", "{"+body+"}"); !strings.Contains(string(a.Raw), want) {
			t.Errorf("%s: want %s in %s", body, want, a.Raw)
		}
	}
	for _, widening := range []string{`{"clear":["filter"]}`, `{"transform":"event.data"}`, `{"request_transform":"event.data"}`} {
		s.do(key, "PATCH", "/v1/webhooks/"+hook, widening).refused(403, surehook.Forbidden, "")
	}
	s.admin("PUT", "/v1/event-types/surehook:endpoint.created", `{}`).refused(400, surehook.InvalidRequest, "name")
}
