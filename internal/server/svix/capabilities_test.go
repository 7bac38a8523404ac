package svix_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/config"
)

func TestInvalidCapabilitiesAreRefused(t *testing.T) {
	s := newSite(t, "")
	for list, want := range map[string]string{
		`["ViewBase","viewEndpointSecret"]`: "must be ViewBase, ViewEndpointSecret",
		`["ViewBase","Publish"]`:            "must be ViewBase, ViewEndpointSecret",
		`["CreateAttempts"]`:                "must include ViewBase",
		`[]`:                                "capabilities",
		`["ViewBase",null]`:                 "capabilities",
		`"ViewBase"`:                        "capabilities",
	} {
		got := s.call(422, "POST", "auth/app-portal-access/a", `{"application":{"name":"A","uid":"a"},"capabilities":`+list+`}`).Raw
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", list, got, want)
		}
	}
	s.call(404, "GET", "app/a", "")
	s.asAppToken("a", `{"application":{"name":"A","uid":"a"},"capabilities":["ManageEndpoint","CreateAttempts","Publish"]}`).call(401, "GET", "/v1/webhooks", "")
}

func TestAppTokensSendOnlyTheCatalogsExamples(t *testing.T) {
	const send = "app/a/endpoint/e/send-example"
	m := newMailer(newSite(t, ""))
	m.addEndpoint(`"uid":"other"`)
	m.call(201, "POST", "/v1/webhooks", `{"platform":true,"url":"`+m.receiver.URL+`"}`)
	m.call(200, "PUT", "/v1/event-types/open", `{"example":{"n":1}}`)
	m.call(200, "PUT", "/v1/event-types/restricted", `{"example":{"n":2},"requires":"mail:read"}`)
	m.call(200, "PUT", "/v1/event-types/flagged", `{"example":{"n":3},"feature_flags":["beta"]}`)
	for _, options := range []string{`{}`, `{"capabilities":["ViewBase","CreateAttempts"]}`} {
		user := m.asAppToken("a", options)
		sent := user.call(200, "POST", send, `{"eventType":"open"}`)
		m.has(sent, "payload", `{"n":1}`)
		m.await("/v1/events/"+sent.Get("id").Str+"/deliveries", "items.#.status", `["succeeded"]`)
		user.call(403, "POST", send, `{"eventType":"open","payload":{"n":4}}`)
		user.call(403, "POST", send, `{"eventType":"restricted"}`)
		user.call(404, "POST", send, `{"eventType":"flagged"}`)
		user.call(403, "POST", "app/a/msg", `{"eventType":"open","payload":{}}`)
	}
	refusal := m.asAppJWT(m.call(200, "GET", "app/a", "").Get("id").Str, time.Hour).call(403, "POST", send, `{"eventType":"open"}`)
	m.has(refusal, "detail", `"the app token is missing the required capability CreateAttempts"`)
}

func TestOnlyAppTokensExamplesCountAsTests(t *testing.T) {
	const send, ping = "app/a/endpoint/e/send-example", `{"eventType":"svix.ping"}`
	m := newMailer(newSite(t, "", func(c *config.Config) { c.TestRate = 1 }))
	for range 3 {
		m.call(200, "POST", send, ping)
	}
	for range 100 {
		if status, _, _ := m.asAppToken("a", "").send("POST", send, ping); status == 429 {
			return
		}
	}
	t.Error("100 examples were accepted, want a 429")
}
