package api_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
)

type inputSchema struct {
	Ref        string `json:"$ref"`
	Type       any
	Items      *inputSchema
	Properties map[string]inputSchema
}

// emptyBodies maps the path of each string and list in s to a body where it is empty.
func emptyBodies(named map[string]inputSchema, s inputSchema) map[string]string {
	if s.Ref != "" {
		s = named[strings.TrimPrefix(s.Ref, "#/components/schemas/")]
	}
	out := map[string]string{}
	if strings.Contains(fmt.Sprint(s.Type), "string") {
		out[""] = `""`
	}
	if s.Items != nil {
		out[""] = `[]`
		for path, body := range emptyBodies(named, *s.Items) {
			out["[0]"+path] = "[" + body + "]"
		}
	}
	for name, p := range s.Properties {
		for path, body := range emptyBodies(named, p) {
			out["."+name+path] = fmt.Sprintf("{%q:%s}", name, body)
		}
	}
	return out
}

func TestEveryChangingOperationRefusesEmptyInputs(t *testing.T) {
	const receiver = " success_statuses oauth2.scopes oauth2.scopes[0] basic_auth.username basic_auth.password secondary_signature.secret secondary_signature.prefix"
	const contacts = " contact_emails contact_emails[0]"                                       // an empty address has its own error
	const eventType = "description requires group tags tags[0] feature_flags feature_flags[0]" // an empty item has its own error
	allowed := map[string]string{
		"erase": "next", "bulkReplayDeadLetters": "cursor", "createKey": "name", "putPartner": "name",
		"putTenant": "name partner_id" + contacts, "updateTenant": "name" + contacts,
		"putEventType": eventType, "ackEvents": "cursor", "ackSession": "cursor", "checkURL": "url", "updateSentinel": "secret",
		"createWebhook": "url description urgency profile secret limits.waits_ms" + receiver, "updateWebhook": "url description profile limits.waits_ms" + receiver,
		"createSentinel": "subject prUrl sessionId provider group label urgency match match[0].subject target.url target.secret target.sessionId target.urgency target.routineId",
		"preview":        "event.subjects event.subjects[0]",
		"previewSource":  "message.body message.key",
		"publishEvent":   "type subjects subjects[0] occurred_at deliver_at webhook_ids webhook_ids[0] traceparent", // the missing type is reported first
	}
	allowed["compareRequests"] = "requests[0].host requests[0].headers requests[0].headers[0].name requests[0].headers[0].value" + // an empty name has its own error
		strings.ReplaceAll(" signatures signatures[0].separator signatures[0].value body_timestamp.value secret_prefix limits.waits_ms success_statuses", " ", " profile.")
	allowed["comparedEndpoints"] = "cursor"
	allowed["cancelDeliveries"] = "cursor"
	allowed["pause"] = "reason"
	allowed["importEventTypes"] = "event_types" + strings.ReplaceAll(" name "+eventType, " ", " event_types[0].")
	allowed["forwardMcp"] = "restricted_types restricted_types[0]" // grants nothing; an empty name has its own error
	allowed["putProfile"] = "signatures signatures[0].separator secret_prefix limits.waits_ms success_statuses"
	allowed["applyWebhooks"] = "endpoints" + strings.ReplaceAll(" "+allowed["createWebhook"], " ", " endpoints[0].") +
		" profiles" + strings.ReplaceAll(" name "+allowed["putProfile"], " ", " profiles[0].")
	var doc struct {
		Components struct{ Schemas map[string]inputSchema }
		Paths      map[string]map[string]struct {
			OperationID string
			Parameters  []struct{ Name, In string }
			RequestBody struct {
				Content map[string]struct{ Schema inputSchema }
			}
		}
	}
	s := open(t)
	s.admin("GET", "/openapi.json", "").into(&doc)
	tried := 0
	for path, methods := range doc.Paths {
		for method, o := range methods {
			if method == "get" || o.OperationID == "publishEvents" || o.OperationID == "importWebhooks" { // a batch reports its errors per item
				continue
			}
			try := func(input, query, body string) {
				tried++
				a := s.admin(strings.ToUpper(method), param.ReplaceAllString(path, "x")+query, body)
				refused := a.Status == 400 && strings.Contains(string(a.Raw), input+": must not be empty")
				if !refused && !slices.Contains(strings.Fields(allowed[o.OperationID]), input) {
					t.Errorf("%s, empty %s: %d %s", o.OperationID, input, a.Status, a.Raw)
				}
			}
			for _, p := range o.Parameters {
				if p.In == "query" {
					try(p.Name, "?"+p.Name+"=", "{}")
					try(p.Name, "?"+p.Name, "{}")
				}
			}
			for input, body := range emptyBodies(doc.Components.Schemas, o.RequestBody.Content["application/json"].Schema) {
				try(input[1:], "", body)
			}
		}
	}
	if tried < 90 {
		t.Errorf("only %d inputs were tried", tried)
	}
}

func TestEmptySelectorErasesNothing(t *testing.T) {
	s := open(t)
	id := s.publish(`{"type":"a","tenant_id":"a","data":1}`)
	for _, selector := range []string{`"ids":[]`, `"ids":null`, `"ids":[""]`, `"ids":[null]`, `"identity_id":""`, `"identity_id":null`, `"IDS":[]`, `"identity_id":"x","identity_id":""`} {
		s.admin("POST", "/v1/erasures", `{"tenant_id":"a",`+selector+`}`).refused(400, surehook.InvalidRequest, "")
	}
	if _, err := s.e.Erase(t.Context(), engine.EraseRequest{Tenant: "a", IDs: []string{}}, engine.Actor{}); surehook.CodeOf(err) != surehook.InvalidRequest {
		t.Errorf("engine: %v", err)
	}
	if a := s.admin("GET", "/v1/events/"+id+"?tenant_id=", ""); a.field("data") != 1.0 {
		t.Errorf("%s", a.Raw)
	}
	s.admin("GET", "/v1/sessions/x/events?tenant_id=", "").refused(400, surehook.InvalidRequest, "tenant_id")
	s.admin("DELETE", "/v1/sessions/x?tenant_id=%zz", "").refused(400, surehook.InvalidRequest, "tenant_id")
}

func TestBodyEncodings(t *testing.T) {
	s := open(t)
	for path, body := range map[string]string{"/v1/events": `{"type":"a","data":1}`, "/v1/events/batch": `{"events":[{"type":"a","data":1}]}`, "/v1/keys": `{"platform":true,"permissions":["read"]}`} {
		if a := s.admin("POST", path, "\xef\xbb\xbf"+body); a.Status >= 300 {
			t.Errorf("%s with a byte order mark: %s", path, a.Raw)
		}
		wide := strings.Join(strings.Split(body, ""), "\x00")
		for _, body := range []string{"\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide, wide + "\x00"} {
			if a := s.admin("POST", path, body); a.Status != 400 || !strings.Contains(string(a.Raw), "UTF-16") {
				t.Errorf("%s in UTF-16: %s", path, a.Raw)
			}
		}
	}
}

func TestCommonFormsOfTypedValues(t *testing.T) {
	s := open(t)
	id := s.publish(`{"type":"a","data":1,"occurred_at":"2020-01-02 10:00:00+01"}`)
	if got := s.admin("GET", "/v1/events/"+id, "").field("occurred_at"); got != "2020-01-02T09:00:00.000Z" {
		t.Errorf("occurred_at %v", got)
	}
	for query, want := range map[string]int{"since=2020-01-02": 1, "until=" + url.QueryEscape("2020-01-02T10:00:00+0000"): 0, "since=2020-01-02T10:00:00+01:00": 1, "status=Dead": 0, "status=&since=": 1} {
		a := s.admin("GET", "/v1/events?"+query, "")
		if items, ok := a.field("items").([]any); !ok || len(items) != want {
			t.Errorf("%s: %s", query, a.Raw)
		}
	}
	s.admin("GET", "/v1/events?since=2020-01-02T10:00:00", "").refused(400, surehook.InvalidRequest, "since")
	hook := "/v1/webhooks/" + s.hook(`{"url":"http://127.0.0.1:9/","event_types":["b"],"limits":{"waits_ms":["1m",5]}}`)
	if a := s.admin("GET", hook, ""); !strings.Contains(string(a.Raw), `"waits_ms":[60000,5]`) {
		t.Errorf("%s", a.Raw)
	}
	if a := s.admin("POST", hook+"/replay", `{"since":"2020-01-02 10:00 UTC"}`); a.Status != 202 {
		t.Errorf("%s", a.Raw)
	}
}

func FuzzRequestDecoder(f *testing.F) {
	s := open(f)
	f.Add("2020-01-02 10:00+00", `{"since":"2020-01-02","ids":[[],null,""]}`)
	f.Add("%", "\xef\xbb\xbf"+`{"limits":{"waits_ms":["1d"]}}`)
	f.Fuzz(func(t *testing.T, value, body string) {
		s := *s
		s.t = t
		value = url.QueryEscape(value)
		for _, a := range []answer{s.admin("GET", "/v1/webhooks/x/stats?since="+value+"&step_s="+value, ""),
			s.admin("POST", "/v1/webhooks/x/replay", body), s.admin("PATCH", "/v1/webhooks/x", body)} {
			if a.Status/100 != 4 {
				t.Errorf("%d %s", a.Status, a.Raw)
			}
		}
	})
}
