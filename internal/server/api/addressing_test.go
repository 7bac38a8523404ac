package api_test

import (
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestPublishingToNamedEndpoints(t *testing.T) {
	s := open(t)
	r := receivertest.New(t, nil)
	named := s.hook(`{"tenant_id":"acme","uid":"jobs","url":"` + r.URL + `"}`)
	other := s.hook(`{"tenant_id":"acme","url":"` + r.URL + `/other"}`)
	key := s.key("acme", surehook.PermEventsWrite)
	publish := func(names string) answer {
		return s.do(key, "POST", "/v1/events", `{"id":"e","type":"a.b","data":1,"webhook_ids":`+names+`}`)
	}
	for names, path := range map[string]string{`[]`: "webhook_ids", `"jobs"`: "webhook_ids", `[null]`: "webhook_ids[0]", `[""]`: "webhook_ids[0]", `["jobs","job"]`: "webhook_ids[1]"} {
		publish(names).refused(400, surehook.InvalidRequest, path)
	}
	if got := publish(`["jobs"]`).Raw; gjson.GetBytes(got, "deliveries").Int() != 1 {
		t.Errorf("the receipt is %s, want one delivery", got)
	}
	if got := s.admin("GET", "/v1/events/e", "").Raw; gjson.GetBytes(got, "webhook_ids").Raw != `["`+named+`"]` {
		t.Errorf("the event is %s, want %s in webhook_ids", got, named)
	}
	got := s.admin("GET", "/v1/events/e/endpoints", "").Raw
	if gjson.GetBytes(got, `items.#(webhook_id=="`+other+`").reason`).Str != "not_addressed" {
		t.Errorf("the event's endpoints are %s, want %s not_addressed", got, other)
	}
}

func TestACloudEventThatNamesEndpointsIsRefused(t *testing.T) {
	s := open(t)
	for member, path := range map[string]string{`"webhookids":"a"`: "webhookids", `"webhookIds":"a"`: "webhookids", `"webhook_ids":["a"]`: "webhook_ids"} {
		event := `{"specversion":"1.0","id":"e","source":"/s","type":"a",` + member + `}`
		s.admin("POST", "/v1/events", event, "Content-Type", "application/cloudevents+json").refused(400, surehook.InvalidRequest, path)
	}
	s.admin("POST", "/v1/events", "{}", "Ce-Specversion", "1.0", "Ce-Id", "e", "Ce-Source", "/s", "Ce-Type", "a", "Ce-Webhookids", "a").
		refused(400, surehook.InvalidRequest, "webhookids")
}
