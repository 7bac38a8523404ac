package api_test

import (
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestMethodAndBatchAreKeptUntilRemoved(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`","method":"PUT","batch":{}}`)
		for _, step := range [][2]string{
			{`"description":"a"`, `["PUT",{"max_events":100,"max_wait_ms":500}]`},
			{`"batch":{"max_wait_ms":0}`, `["PUT",{"max_events":100,"max_wait_ms":0}]`},
			{`"batch":{"max_events":1000,"max_wait_ms":60000},"method":"PATCH"`, `["PATCH",{"max_events":1000,"max_wait_ms":60000}]`},
			{`"batch":null,"method":null`, `["POST"]`},
		} {
			s.admin("PATCH", hook, "{"+step[0]+"}").succeeded()
			if got := gjson.GetBytes(s.admin("GET", hook, "").Raw, "[method,batch]").Raw; got != step[1] {
				t.Errorf("after %s: %s", step[0], got)
			}
		}
	})
}

func TestInvalidDeliveryOptionsNameTheirField(t *testing.T) {
	s := open(t)
	hook := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	const signature = `"secondary_signature":{"secret":"hunter2","format":"hmac","header":"X-S",`
	for settings, path := range map[string]string{
		`"method":"GET"`:                                              "method",
		`"method":"put"`:                                              "method",
		`"method":""`:                                                 "method",
		`"batch":{"max_events":0}`:                                    "batch.max_events",
		`"batch":{"max_events":0,"max_wait_ms":0}`:                    "batch.max_events",
		`"batch":{"max_events":1001}`:                                 "batch.max_events",
		`"batch":{"max_wait_ms":-1}`:                                  "batch.max_wait_ms",
		`"batch":{"max_wait_ms":18446744073710}`:                      "batch.max_wait_ms",
		`"batch":{},"headers":{"content-type":"text/plain"}`:          "batch",
		signature + `"content":"{timestamp}"}`:                        "secondary_signature.content",
		signature + `"content":"{id}.{body}"}`:                        "secondary_signature.content",
		signature + `"timestamp_header":"x-s"}`:                       "secondary_signature.timestamp_header",
		signature + `"timestamp_header":"webhook-id"}`:                "secondary_signature.timestamp_header",
		signature + `"timestamp_header":"X-T"},"headers":{"x-t":"1"}`: "secondary_signature.timestamp_header",
		`"secondary_signature":{"secret":"hunter2","format":"stripe","content":"{body}"}`: "secondary_signature.content",
	} {
		s.admin("PATCH", hook, "{"+settings+"}").refused(400, surehook.InvalidRequest, path)
	}
	for _, kind := range []string{`"target":"pull"`, `"url":"` + receivertest.New(t, nil).URL + `","profile":"purple-wolf"`} {
		s.admin("POST", "/v1/webhooks", `{"platform":true,`+kind+`,"method":"PUT"}`).refused(400, surehook.InvalidRequest, "method")
		s.admin("POST", "/v1/webhooks", `{"platform":true,`+kind+`,"batch":{}}`).refused(400, surehook.InvalidRequest, "batch")
	}
}

func TestABinaryBodyIsShownInBase64ToManagersOnly(t *testing.T) {
	s := open(t)
	id := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `","headers":{"Content-Type":"image/x"},"transform":"b'\\xff\\xfe\\xfd'"}`)
	s.admin("POST", "/v1/webhooks/"+id+"/test", "").succeeded()
	preview, reader := `{"webhook_id":"`+id+`","event":{"type":"a","data":1}}`, s.key("", "read")
	for _, request := range [][3]string{{"GET", s.latestAttempt(id), ""}, {"POST", "/v1/preview", preview}} {
		const want = `"body_base64":"//79"`
		if a := s.admin(request[0], request[1], request[2]); !strings.Contains(string(a.Raw), want) {
			t.Errorf("%s", a.Raw)
		}
		if a := s.do(reader, request[0], request[1], request[2]); a.Status != 200 || strings.Contains(string(a.Raw), want) {
			t.Errorf("%s", a.Raw)
		}
	}
}
