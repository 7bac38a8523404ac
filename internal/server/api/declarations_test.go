package api_test

import (
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
)

func TestImportRefusesBreakingChangesUnlessAllowed(t *testing.T) {
	s := open(t)
	const before = `{"name":"a","schema":{"properties":{"n":{"type":"integer"}}}}`
	const after = `{"name":"b"},{"name":"a","schema":{"properties":{"n":{"type":"string"}}}}`
	s.admin("POST", "/v1/event-types/import", `{"event_types":[`+before+`]}`)
	s.admin("POST", "/v1/event-types/import", `{"event_types":[`+after+`]}`).refused(409, surehook.Conflict, "")
	s.admin("GET", "/v1/event-types/b", "").refused(404, surehook.NotFound, "")
	if a := s.admin("POST", "/v1/event-types/import", `{"allow_breaking":true,"event_types":[`+after+`]}`); a.field("breaking") != true {
		t.Errorf("%s", a.Raw)
	}
	if a := s.admin("GET", "/v1/event-types/a", ""); gjson.GetBytes(a.Raw, "schema.properties.n.type").Str != "string" {
		t.Errorf("%s", a.Raw)
	}
}

// A schema can test any value in the data, so the report would let the key read events.
func TestImportValidatesRecentEventsOnlyForReaders(t *testing.T) {
	s := open(t)
	s.publish(`{"type":"a","data":1}`)
	const body = `{"dry_run":true,"event_types":[{"name":"a","validate":true,"schema":{"const":2}}]}`
	for permissions, want := range map[string]string{`"catalog:write"`: "[0,true]", `"catalog:write","read"`: "[1]"} {
		key := s.admin("POST", "/v1/keys", `{"platform":true,"permissions":[`+permissions+`]}`).field("key").(string)
		a := s.do(key, "POST", "/v1/event-types/import", body)
		if got := gjson.GetBytes(a.Raw, "items.0.recent_events.[refused,forbidden]").Raw; a.Status != 200 || got != want {
			t.Errorf("%s: %d %s", permissions, a.Status, a.Raw)
		}
	}
}

func TestImportValidatesEventsOfARestrictedTypeOnlyWithItsPermission(t *testing.T) {
	s := open(t)
	s.admin("PUT", "/v1/event-types/mail", `{"requires":"mail:read"}`)
	s.publish(`{"type":"mail","tenant_id":"acme","data":1}`)
	s.publish(`{"type":"open","tenant_id":"acme","data":1}`)
	const schema = `"validate":true,"schema":{"const":2}`
	const body = `{"dry_run":true,"event_types":[{"name":"mail","requires":"",` + schema + `},{"name":"open",` + schema + `}]}`
	for permission, want := range map[string]string{"other:read": "[[0,true],[1]]", "mail:read": "[[1],[1]]"} {
		a := s.do(s.key("", "catalog:write", "read", permission), "POST", "/v1/event-types/import", body)
		if got := gjson.GetBytes(a.Raw, "items.#.recent_events.[refused,forbidden]").Raw; got != want {
			t.Errorf("with %s: got %s, want %s: %s", permission, got, want, a.Raw)
		}
	}
}

func TestPutKeepsTheLabelsThatItOmits(t *testing.T) {
	s := open(t)
	s.admin("PUT", "/v1/event-types/a", `{"description":"d","group":"G","tags":["t"],"deprecated":true}`)
	a := s.admin("PUT", "/v1/event-types/a", `{"tags":[]}`)
	if got := gjson.GetBytes(a.Raw, "[description,group,tags,deprecated]").Raw; got != `["d","G",true]` {
		t.Errorf("%s", a.Raw)
	}
}

func TestALongDescriptionSurvivesAClientThatSeesOnlyItsStart(t *testing.T) {
	s := open(t)
	start := strings.Repeat("é", 4000)
	s.admin("POST", "/v1/event-types/import", `{"event_types":[{"name":"a","description":"`+start+`end"}]}`)
	a := s.admin("PUT", "/v1/event-types/a", `{"description":"`+start+`"}`)
	if a.field("description") != start || a.field("full_description") != start+"end" {
		t.Errorf("%.100s", a.Raw)
	}
	if a = s.admin("PUT", "/v1/event-types/a", `{"description":"short"}`); a.field("full_description") != nil {
		t.Errorf("%.100s", a.Raw)
	}
}
