package svix_test

import (
	"strings"
	"testing"
)

func TestBreakingChangesSucceedWithAWarning(t *testing.T) {
	const (
		schema   = `{"type":"object","required":["id"],"properties":{"id":{"type":"string"}}}`
		changed  = `{"type":"object","required":["id"],"properties":{"id":{"type":"number"}}}`
		broken   = "The change to pet.old can break receivers (1 subscribed endpoint): data.id was string, is now number."
		removed  = "The change to pet.old can break receivers (1 subscribed endpoint): the type is removed."
		archived = "Archiving pet.old can break receivers (1 subscribed endpoint)."
		document = `{"openapi":"3.1.0","webhooks":{"pet.old":{"post":{"requestBody":{"content":{"application/json":{"schema":` + changed + `}}}}}}}`
	)
	s := newSite(t, "")
	s.call(201, "POST", "/v1/webhooks", `{"platform":true,"url":"http://127.0.0.1:1/","event_types":["pet.old"]}`)
	for _, c := range []struct {
		status                   int
		method, path, body, want string
	}{
		{200, "PATCH", "event-type/pet.old", `{"description":"e"}`, ""},
		{200, "PATCH", "event-type/pet.old", `{"schemas":{"1":` + changed + `}}`, broken},
		{200, "PUT", "event-type/pet.old", `{"description":"d","schemas":{"1":` + changed + `}}`, broken},
		{200, "POST", "event-type/import/openapi", `{"spec":` + document + `}`, broken},
		{200, "POST", "event-type/import/openapi", `{"replaceAll":true,"spec":` + webhooksSpec + `}`, archived},
		{204, "DELETE", "event-type/pet.old", "", archived},
		{204, "DELETE", "event-type/pet.old?expunge=true", "", removed},
		{204, "DELETE", "/v1/event-types/pet.old", "", removed},
		{204, "DELETE", "/v1/event-types/pet.new", "", ""},
	} {
		s.call(200, "PUT", "/v1/event-types/pet.old", `{"archived":false,"schema":`+schema+`}`)
		status, header, _ := s.send(c.method, c.path, c.body)
		if got := strings.Join(header.Values("Surehook-Warning"), "\n"); status != c.status || got != c.want {
			t.Errorf("%s %s %s: %d, %q", c.method, c.path, c.body, status, got)
		}
	}
	s.has(s.call(200, "PUT", "/v1/event-types/pet.old", `{"schema":`+changed+`}`), "warnings", `["`+broken+`"]`)
}
