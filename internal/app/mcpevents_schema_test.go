package app_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

const schemaChanged = `"data":{"feature":"payloadSchema","reason":"schema_changed"}`

func schemaWith(properties string) string {
	return `{"type":"object","required":["id"],"additionalProperties":false,"properties":{` + properties + `}}`
}

// schemaRoutes save a type's schema.
var schemaRoutes = map[string]func(s *mcpSite, name, schema string){
	"put": func(s *mcpSite, name, schema string) { s.putType(client.EventType{Name: name, Schema: []byte(schema)}) },
	"import": func(s *mcpSite, name, schema string) {
		types := []client.ImportedEventType{{Name: name, Schema: []byte(schema)}}
		s.check(s.ImportEventTypes(s.t.Context(), client.EventTypeImport{EventTypes: types, AllowBreaking: true}))
	},
	"svix": func(s *mcpSite, name, schema string) {
		s.request(watcherKey, "PATCH", "/api/v1/event-type/"+name, `{"schemas":{"1":`+schema+`}}`, http.StatusOK)
	},
}

func TestOnlyABreakingSchemaChangeEndsMCPSubscriptions(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn)
		editor := s
		if dsn != "" {
			editor = newMCPSite(t, dsn)
		}
		newAgent(t, s.Client, "acme", "bystander").subscribe(nil)
		for name, save := range schemaRoutes {
			editor.putType(client.EventType{Name: name, Schema: []byte(schemaWith(`"id":{"type":"string"}`))})
			a := newAgent(t, s.Client, "acme", name)
			for round, id := range []struct{ was, now string }{{"string", "integer"}, {"integer", "boolean"}} {
				a.subscribe(object{"name": name})
				sentinel := s.sentinelsOf(name)[0].ID
				for _, added := range []string{`"note":{}`, `"note":{},"cost":{"type":"string","x-internal":true}`, `"note":{},"cost":{"type":"number","x-internal":true}`} {
					save(editor, name, schemaWith(`"id":{"type":"`+id.was+`"},`+added))
					a.subscribe(object{"name": name, "ttlMs": 1_800_000}) // a renewal
				}
				enginetest.RunJob(t, s.app.Engine, "subscription access")
				if left := s.sentinelsOf(name); len(left) != 1 || left[0].ID != sentinel {
					t.Fatalf("%s: compatible changes left %+v, want %s", name, left, sentinel)
				}

				save(editor, name, schemaWith(`"id":{"type":"`+id.now+`"}`))
				s.publish(client.Event{Type: name, TenantID: "acme"}, 0)
				body := string(a.received(round+1, `"type":"terminated"`)[round].Body)
				if !strings.Contains(body, `"code":-32026`) || !strings.Contains(body, schemaChanged) {
					t.Errorf("%s: got %s, want -32026 with %s", name, body, schemaChanged)
				}
			}
		}
		s.publish(client.Event{TenantID: "acme"}, 1)
	})
}

func TestARenewalDoesNotHideABreakingChangeAfterACrash(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newMCPSite(t, dsn)
		a := newAgent(t, s.Client, "acme", "ann")
		a.subscribe(nil)
		// The node that commits the change stops before it ends the subscriptions.
		change := storage.EventTypeWrite{Type: &surehook.EventType{Name: "order.paid"}, NewSchemaRevision: true}
		s.check(nil, engineparts.Of(s.app.Engine).Store.WriteEventTypes(t.Context(), []storage.EventTypeWrite{change}))
		a.secret = nextAgentSecret
		a.call("subscribe", nil)
		enginetest.RunJob(t, s.app.Engine, "subscription access")
		a.received(1, schemaChanged)
	})
}

func TestMCPListsTheSchemaOfWrappedData(t *testing.T) {
	s := newMCPSite(t, "")
	s.putType(client.EventType{Name: "order.paid", Schema: []byte(`{"enum":["on","off"]}`)})
	a := newAgent(t, s.Client, "acme", "ann")
	a.subscribe(nil)
	listed := a.call("list", nil).Events[0].PayloadSchema
	s.putType(client.EventType{Name: "as.listed", Schema: listed, Validate: true})
	s.publish(client.Event{TenantID: "acme", Data: []byte(`"on"`)}, 1)
	delivered := gjson.GetBytes(a.received(1, "eventId")[0].Body, "data").Raw
	if _, err := s.Publish(t.Context(), client.Event{Type: "as.listed", Data: []byte(delivered)}); err != nil {
		t.Errorf("%s refuses the delivered data %s, want it to be valid: %v", listed, delivered, err)
	}
}
