package console_test

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
)

// editedObject is a form that edits an object, and one of its fields.
type editedObject struct {
	api, page, field string
	change           string   // a method and a body that set the field to "true"
	button           []string // the name and value of the button that saves
}

// editedObjects creates an object for each edit form.
func (s *site) editedObjects() map[string]editedObject {
	id := s.hook(`{"url":"` + unusedURL + `","description":"Two\nlines","headers":{"X-A":"b"},"metadata":{"a":"b"},"event_types":["a.b","c"],
		"filter":"event.type != 'x'","batch":{},"limits":{"attempts":3},
		"secondary_signature":{"format":"hmac","header":"X-Digest","prefix":"v=","secret":"planted"},
		"oauth2":{"token_url":"` + unusedURL + `","client_id":"old","client_secret":"planted"}}`)
	s.rest("PUT", "/v1/tenants/acme", `{"name":"Old","metadata":{"a":"b"},"contact_emails":["a@example.com","b@example.com"],"quota":{"bytes_per_day":1500}}`)
	s.rest("PUT", "/v1/partners/north", `{"name":"Old"}`)
	s.rest("PUT", "/v1/event-types/a.b", `{"description":"\nTwo\nlines\n","schema":{"type":"object"},"validate":true}`)
	api, page := "/v1/webhooks/"+id, "/console/endpoints/"+id
	return map[string]editedObject{
		"endpoint":       {api: api, page: page + "/edit", field: "description", change: `PATCH {"description":"true"}`},
		"filter":         {api: api, page: page + "/expressions", field: "filter", change: `PATCH {"filter":"true"}`, button: []string{"save", "yes"}},
		"authentication": {api: api, page: page + "/authentication", field: "client_id", change: `PATCH {"oauth2":{"token_url":"` + unusedURL + `","client_id":"true"}}`},
		"signature":      {api: api, page: page + "/authentication", field: "prefix", change: `PATCH {"secondary_signature":{"format":"hmac","prefix":"true"}}`},
		"tenant":         {api: "/v1/tenants/acme", page: "/console/tenants/acme", field: "name", change: `PUT {"name":"true"}`},
		"partner":        {api: "/v1/partners/north", page: "/console/partners?edit=north", field: "name", change: `PUT {"name":"true"}`},
		"event type":     {api: "/v1/event-types/a.b", page: "/console/event-types/a.b", field: "description", change: `PUT {"description":"true"}`},
	}
}

func (o editedObject) changeThroughAPI(s *site) {
	method, body, _ := strings.Cut(o.change, " ")
	s.rest(method, o.api, body)
}

func (s *site) wantUnchanged(what, path string, before map[string]any) {
	s.t.Helper()
	if after := s.rest("GET", path, ""); !reflect.DeepEqual(after, before) {
		s.t.Errorf("%s: %s should be unchanged:\n got %v\nwant %v", what, path, after, before)
	}
}

func TestAnUnchangedFormWritesNothing(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for name, o := range s.editedObjects() {
		form := b.formIn(b.get(o.page), o.field)
		for _, when := range []string{"fresh", "stale"} {
			if when == "stale" {
				o.changeThroughAPI(s)
			}
			before, audit := s.rest("GET", o.api, ""), s.rest("GET", "/v1/audit-log", "")
			b.sees(form.submit(o.button...), http.StatusOK, "Changes saved")
			s.wantUnchanged(when+" "+name, o.api, before)
			s.wantUnchanged(when+" "+name, "/v1/audit-log", audit)
		}
	}
}

func TestAConflictingEditIsReportedAndCanBeSavedAgain(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for name, o := range s.editedObjects() {
		form := b.formIn(b.get(o.page), o.field)
		o.changeThroughAPI(s)
		before := s.rest("GET", o.api, "")
		b.sees(form.submit(append(o.button, o.field, "true")...), http.StatusOK, "Changes saved") // both made the same change

		const typed = "17==17"
		refused := form.submit(append(o.button, o.field, typed)...)
		b.sees(refused, http.StatusConflict, "Somebody else changed this to “true”")
		s.wantUnchanged(name, o.api, before)
		b.sees(b.formIn(refused, o.field).submit(o.button...), http.StatusOK, "Changes saved")
		if got := fmt.Sprint(s.rest("GET", o.api, "")); strings.Count(got, typed) != strings.Count(fmt.Sprint(before), typed)+1 {
			t.Errorf("%s: the kept input should be saved, but the object is %s", name, got)
		}
	}
}

func TestAPreviewDoesNotHideAConflict(t *testing.T) {
	s := lite(t)
	b, o := s.signIn(adminKey), s.editedObjects()["filter"]
	form := b.formIn(b.get(o.page), o.field)
	o.changeThroughAPI(s)
	previewed := b.formIn(form.submit("filter", "false"), o.field)
	b.sees(previewed.submit(o.button...), http.StatusConflict, "Somebody else")
}

func TestEachConflictOfAnEndpointIsBesideItsField(t *testing.T) {
	s := lite(t)
	b, id := s.signIn(adminKey), s.hook(`{"url":"`+unusedURL+`"}`)
	form := b.editEndpoint("/console/endpoints/" + id)
	s.rest("PATCH", "/v1/webhooks/"+id, `{"url":"`+unusedURL+`/theirs","event_types":["o.a"],"method":"PUT","batch":{"max_events":7},"limits":{"attempts":3}}`)
	refused := form.submit("url", unusedURL+"/mine", "other_types", "o.b", "http_method", "PATCH", "batch_max_events", "8", "attempts", "4")
	b.sees(refused, http.StatusConflict, "Nothing was saved", "/theirs”", "“o.a”", "“PUT”", "“7”", "“3”", `class="more" open`)
	b.sees(b.formIn(refused, "url").submit(), http.StatusOK, "Changes saved", "/mine", "o.b", "PATCH", "Up to 8")
}

func TestEditingADescriptionKeepsItsLineBreaks(t *testing.T) {
	s := lite(t)
	id := s.hook(`{"url":"` + unusedURL + `","description":"Two\nlines"}`)
	form := s.signIn(adminKey).editEndpoint("/console/endpoints/" + id)
	form.submit("description", form.values.Get("description")+" now")
	s.hasSettings(id, "description", "Two\nlines now")
}
