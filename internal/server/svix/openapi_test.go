package svix_test

import (
	"strconv"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const webhooksSpec = `{"openapi":"3.0.3","x-webhooks":{"pet.new":{"post":{"description":"<p>A new pet</p>","x-svix-group-name":"Pets","requestBody":{"content":{"application/json":
	{"schema":{"$ref":"#/components/schemas/Pet"},"example":{"name":"Rex"}}}}}}},"components":{"schemas":{"Pet":{"type":"object","properties":{"name":{"type":"string"}}}}}}`

func TestImportOpenAPI(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const path = "event-type/import/openapi"
		planned := s.call(200, "POST", path, `{"dryRun":true,"spec":`+webhooksSpec+`}`)
		s.has(planned, "data.modified", `["pet.new"]`, "data.to_modify.0.description", `"A new pet"`, "data.to_modify.0.groupName", `"Pets"`)
		s.call(404, "GET", "event-type/pet.new", "")

		s.call(201, "POST", "event-type", `{"name":"pet.new","description":"old","archived":true,"schemas":{"1":{"required":["id"]},"2":{}}}`)
		s.call(201, "POST", "event-type", `{"name":"pet..other","description":"a name that only Svix accepts"}`)
		s.has(s.call(200, "POST", path, `{"replaceAll":true,"specRaw":`+strconv.Quote(webhooksSpec)+`}`), "data", `{"modified":["pet.new"]}`)
		s.has(s.call(200, "GET", "event-type/pet.new", ""), "archived", "false", "description", `"A new pet"`, "schemas.1.properties.name.type", `"string"`, "schemas.2", "{}")
		s.has(s.call(200, "GET", "event-type/pet..other", ""), "archived", "true")

		remote := `{"openapi":"3.1.0","webhooks":{"a":{"post":{"requestBody":{"content":{"application/json":{"schema":{"$ref":"other.json"}}}}}}}}`
		for _, body := range []string{`{}`, `[]`, `{"spec":{},"specRaw":"a: b"}`, `{"specRaw":"a: ["}`, `{"spec":` + remote + `}`} {
			s.call(422, "POST", path, body)
		}
		s.call(404, "GET", "event-type/a", "")
	})
}
