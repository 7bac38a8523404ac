package svix_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestEventTypeLifecycle(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const schemas = `{"1":{"examples":[{"n":1}]},"2":{}}`
		const body = `{"name":"a.b","description":"d","featureFlag":"beta","unknown":1,"schemas":` + schemas + `}`
		s.has(s.call(201, "POST", "event-type/", body), "schemas", schemas, "featureFlags", `["beta"]`, "deprecated", "false")
		s.has(s.call(409, "POST", "event-type", body), "code", `"event_type_exists"`)
		s.has(s.call(200, "GET", "/v1/event-types/a.b", ""), "example", `{"n":1}`)
		s.has(s.call(200, "PATCH", "event-type/a.b", `{"deprecated":true,"featureFlags":[]}`), "schemas", schemas, "featureFlag", "null")
		s.call(204, "DELETE", "event-type/a.b", "")
		s.has(s.call(200, "GET", "event-type", ""), "data", "[]", "iterator", "null", "done", "true")
		s.has(s.call(200, "GET", "event-type?include_archived=true", ""), "data.0.archived", "true", "data.0.schemas", "null")
		s.has(s.call(201, "POST", "event-type", body), "archived", "false", "deprecated", "false")
		s.has(s.call(200, "PUT", "event-type/a.b", `{"description":""}`), "schemas", "null")
		s.call(404, "PATCH", "event-type/absent", `{}`)

		long := "event-type/a.." + strings.Repeat("b", 253)
		s.call(201, "PUT", long, `{"description":"d"}`)
		s.call(204, "DELETE", long+"?expunge=true", "")
		s.call(404, "GET", long, "")
	})
}

func TestEachAPIKeepsTheOthersEventTypeSettings(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.call(201, "PUT", "event-type/a", `{"description":"d","groupName":"g"}`)
		s.call(200, "PUT", "/v1/event-types/a", `{"schema":{"type":"object"},"validate":true,"requires":"mail:read"}`)
		s.has(s.call(200, "PATCH", "event-type/a", `{"description":"e"}`), "groupName", `"g"`, "schemas.1.type", `"object"`)
		s.call(422, "PATCH", "event-type/a", `{"schemas":null}`)
		s.has(s.call(200, "GET", "/v1/event-types/a", ""), "validate", "true", "requires", `"mail:read"`)
	})
}

func TestEventTypesPageInBothDirections(t *testing.T) {
	s := newSite(t, "")
	for _, name := range []string{"c", "a", "d", "b"} {
		s.call(201, "PUT", "event-type/"+name, `{"description":""}`)
	}
	for query, want := range map[string]string{
		"":                            `[["a","b"],"b","-a",false]`,
		"iterator=b":                  `[["c","d"],"d","-c",true]`,
		"iterator=-d":                 `[["b","c"],"c","-b",false]`,
		"order=descending&iterator=b": `[["a"],"a","-a",true]`,
	} {
		s.has(s.call(200, "GET", "event-type?limit=2&"+query, ""), "[data.#.name,iterator,prevIterator,done]", want)
	}
}
