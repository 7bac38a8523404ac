package console_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEndpointFormSavesMethodAndBatch(t *testing.T) {
	s, target := lite(t), receivertest.New(t, nil).URL+"/in"
	b := s.signIn(adminKey)
	create := func(fields ...string) []string { return append(fields, "scope", "platform", "url", target) }
	b.sees(b.post("/console/endpoints", create("batch_max_events", "many")...), 400, "must be a whole number")
	b.sees(b.post("/console/endpoints", create("batch_max_events", "1001")...), 400, "1000")
	b.sees(b.post("/console/endpoints", create("batch_max_wait_ms", "5")...), 400, "is required with a wait time")
	b.sees(b.post("/console/endpoints", create("batch_max_events", "5", "profile", "pylota")...), 400, "one JSON POST")
	b.sees(b.post("/console/endpoints", create("batch_max_events", "5", "http_method", "PUT")...), 200, "PUT", "Up to 5 per request, waiting up to 500 ms")

	page := "/console/endpoints/" + s.hook(`{"url":"`+target+`","method":"PATCH","batch":{"max_events":7,"max_wait_ms":0}}`)
	b.sees(b.post(page, "url", target, "http_method", "POST", "old_http_method", "POST"), 200, "PATCH", "Up to 7 per request, waiting up to 0 ms")
	b.sees(b.editEndpoint(page).submit("batch_max_events", ""), 200, "PATCH")
	b.omits("Up to 7")
}
