package svix_test

import (
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestErrorsHaveSvixFormat(t *testing.T) {
	s := newSite(t, "")
	s.has(s.as("wrong").call(401, "GET", "event-type", ""), "code", `"authentication_failed"`)
	s.has(s.call(501, "GET", "stream", ""), "code", `"not_implemented"`)
	s.has(s.call(422, "GET", "event-type?limit=251", ""), "detail.0.loc", `["query","limit"]`)
	s.call(422, "GET", "event-type?iterator=%00", "")
	s.call(404, "GET", "event-type/%00", "")
	s.call(404, "DELETE", "event-type//a", "")
	for body, loc := range map[string]string{
		`{`:                                   `["body"]`,
		`[]`:                                  `["body"]`,
		`{"name":1}`:                          `["body","name"]`,
		`{"name":"a b","description":""}`:     `["body","name"]`,
		`{"name":"a"}`:                        `["body","description"]`,
		`{"name":"a","description":"\u0000"}`: `["body","description"]`,
	} {
		s.has(s.call(422, "POST", "event-type", body), "detail.0.loc", loc)
	}
}

func TestOnlyTheSvixAPIAllowsOtherOrigins(t *testing.T) {
	s := newSite(t, "").as("")
	for path, want := range map[string]string{"app": "*authorization", "/v1/webhooks": "", "/console/": ""} {
		_, h, _ := s.send("OPTIONS", path, "", "Origin", "https://example.com", "Access-Control-Request-Headers", "authorization")
		if got := h.Get("Access-Control-Allow-Origin") + h.Get("Access-Control-Allow-Headers"); got != want {
			t.Errorf("%s allows %q", path, got)
		}
	}
}

func TestTheSvixAPICanBeDisabled(t *testing.T) {
	on := newSite(t, "").as("")
	on.call(200, "HEAD", "health/", "")
	on.call(204, "GET", "health/ping", "")
	newSite(t, "", func(c *config.Config) { c.SvixAPI = false }).call(404, "GET", "health", "")
}

func TestARepeatedPostGetsTheFirstSuccess(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.call(422, "POST", "event-type", `{}`, "Idempotency-Key", "k")
		for _, name := range []string{"first", "second"} {
			s.has(s.call(201, "POST", "event-type", `{"description":"","name":"`+name+`"}`, "Idempotency-Key", "k"), "name", `"first"`)
		}
	})
}
