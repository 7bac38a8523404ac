package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// openForm is a form with the values that a browser would submit.
type openForm struct {
	b      *browser
	action string
	values url.Values
}

// formIn returns the form of a page that has a visible field with the given name.
func (b *browser) formIn(page answer, field string) openForm {
	b.s.t.Helper()
	root, err := html.Parse(strings.NewReader(page.Body))
	if err != nil {
		b.s.t.Fatal(err)
	}
	for form := range root.Descendants() {
		if form.Type != html.ElementNode || form.Data != "form" {
			continue
		}
		f, found := openForm{b, attributes(form)["action"], url.Values{}}, false
		for n := range form.Descendants() {
			a := attributes(n)
			if value, ok := submittedValue(n); ok && a["name"] != "" {
				f.values.Add(a["name"], value)
				found = found || a["name"] == field && a["type"] != "hidden"
			}
		}
		if found {
			return f
		}
	}
	b.s.t.Fatalf("%s (%d) has no form with the field %s", page.URL, page.Status, field)
	return openForm{}
}

func attributes(n *html.Node) map[string]string {
	all := map[string]string{}
	for _, a := range n.Attr {
		all[a.Key] = a.Val
	}
	return all
}

func submittedValue(n *html.Node) (value string, ok bool) {
	a := attributes(n)
	switch n.Data {
	case "input":
		if a["type"] == "" {
			return strings.ReplaceAll(a["value"], "\n", ""), true
		}
		_, checked := a["checked"]
		return a["value"], checked || a["type"] != "checkbox" && a["type"] != "radio"
	case "textarea":
		if n.FirstChild != nil {
			value = strings.ReplaceAll(n.FirstChild.Data, "\n", "\r\n")
		}
		return value, true
	case "select":
		chosen := n.FirstChild
		for option := range n.ChildNodes() {
			if _, selected := attributes(option)["selected"]; selected {
				chosen = option
			}
		}
		if value, ok = attributes(chosen)["value"]; !ok {
			value = chosen.FirstChild.Data
		}
		return value, true
	}
	return "", false
}

// submit sends the form with the given names and values in place of its own.
func (f openForm) submit(pairs ...string) answer {
	f.b.s.t.Helper()
	values := f.values.Clone()
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Set(pairs[i], pairs[i+1])
	}
	return f.b.do("POST", f.action, values)
}

// editEndpoint opens the edit form of the endpoint whose page is given.
func (b *browser) editEndpoint(page string) openForm {
	b.s.t.Helper()
	return b.formIn(b.get(page+"/edit"), "description")
}

// wantOnlyChange checks that an object of the API differs from before in one member alone.
func (s *site) wantOnlyChange(path string, before map[string]any, member string, value any) {
	s.t.Helper()
	after := s.rest("GET", path, "")
	before[member], before["updated_at"] = value, after["updated_at"]
	if !reflect.DeepEqual(after, before) {
		s.t.Errorf("only %s should change:\n got %v\nwant %v", member, after, before)
	}
}

func TestAStaleEventTypeFormSavesOnlyItsChanges(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		b := s.signIn(adminKey)
		const api, page = "/v1/event-types/a.b", "/console/event-types/a.b"
		for name, submit := range map[string]func(openForm) answer{
			"at once": func(f openForm) answer { return f.submit("description", "Edited") },
			"after an error": func(f openForm) answer {
				refused := f.submit("description", "a\x00")
				b.sees(refused, http.StatusBadRequest, `class="wrong"`)
				return b.formIn(refused, "schema").submit("description", "Edited")
			},
			"without the other fields": func(openForm) answer { return b.post(page, "description", "Edited") },
		} {
			t.Log(name)
			s.rest("PUT", api, `{"description":"Old","schema":{"title":"`+strings.Repeat("long ", 100)+`"},"example":null,"validate":false,"requires":""}`)
			form := b.formIn(b.get(page), "schema")
			s.rest("PUT", api, `{"schema":{"type":"object"},"example":{},"validate":true,"requires":"mail:read","feature_flags":["beta"]}`)
			before := s.rest("GET", api, "")
			b.sees(submit(form), http.StatusOK, "Changes saved")
			s.wantOnlyChange(api, before, "description", "Edited")
		}
	})
}

func TestEmptyingAnEventTypesFieldsRemovesTheirSettings(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.rest("PUT", "/v1/event-types/a.b", `{"description":"Old","schema":{"type":"object"},"example":{},"validate":true,"requires":"mail:read"}`)
		b := s.signIn(adminKey)
		form := b.formIn(b.get("/console/event-types/a.b"), "schema")
		form.values["validate"] = form.values["validate"][1:] // clear the checkbox
		refused := form.submit("description", "", "schema", "", "requires", "", "example", "{")
		b.sees(b.formIn(refused, "schema").submit("example", ""), http.StatusOK, "Changes saved")
		got := s.rest("GET", "/v1/event-types/a.b", "")
		if got["description"] != nil || got["schema"] != nil || got["example"] != nil || got["validate"] == true || got["requires"] != nil {
			t.Errorf("want no settings, got %v", got)
		}
	})
}

func TestAStaleEndpointFormSavesOnlyItsChanges(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for _, name := range []string{"o.a", "o.b"} {
			s.rest("PUT", "/v1/event-types/"+name, `{}`)
		}
		for base, b := range map[string]*browser{"/console": s.signIn(adminKey), "/portal": s.portal("acme", "read", "webhooks:manage")} {
			for _, opened := range []string{`["*"]`, `["o.a","o.b"]`, `["o.*","o.b","unlisted"]`, `["*","surehook:endpoint.deleted"]`} {
				for _, refusedFirst := range []bool{false, true} {
					t.Log(base, opened, refusedFirst)
					id := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme","event_types":` + opened + `}`)
					api := "/v1/webhooks/" + id
					form := b.editEndpoint(base + "/endpoints/" + id)
					s.rest("PATCH", api, `{"url":"`+unusedURL+`/fixed","event_types":["o.a"],"subjects":["only:1"],"envelope":"thin","ordering":"sequence","limits":{"attempts":3}}`)
					s.rest("PATCH", api, `{"enabled":true}`)
					if refusedFirst {
						form = b.formIn(form.submit("description", "Edited", "timeout", "soon"), "description")
						s.rest("PATCH", api, `{"subjects":["only:2"]}`)
					}
					before := s.rest("GET", api, "")
					b.sees(form.submit("description", "Edited", "timeout", ""), http.StatusOK, "Changes saved")
					s.wantOnlyChange(api, before, "description", "Edited")
				}
			}
		}
	})
}

func TestAStaleEndpointFormAppliesItsChangesToTheCurrentSettings(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		id := s.hook(`{"url":"` + unusedURL + `","subjects":["a"],"description":"Two\nlines"}`)
		b := s.signIn(adminKey)
		form := b.editEndpoint("/console/endpoints/" + id)
		s.rest("PATCH", "/v1/webhooks/"+id, `{"limits":{"attempts":3},"description":"Newer"}`)
		refused := form.submit("subjects", "", "types", "surehook:endpoint.deleted", "rate", "fast")
		b.sees(b.formIn(refused, "description").submit("rate", "5"), http.StatusOK, "Changes saved")
		w := s.rest("GET", "/v1/webhooks/"+id, "")
		const want = "Newer [* surehook:endpoint.deleted] map[attempts:3 rate_per_second:5]"
		if got := fmt.Sprintf("%v %v %v", w["description"], w["event_types"], w["limits"]); got != want || w["subjects"] != nil {
			t.Errorf("want %s and no subjects, got %s and %v", want, got, w["subjects"])
		}
	})
}

func TestAStaleEndpointFormKeepsANewDestination(t *testing.T) {
	s, _ := awsSite(t)
	id := s.destinationHook("eventbridge", busURL, `,"event_bus":"orders"`)
	b, api := s.signIn(adminKey), "/v1/webhooks/"+id
	form := b.editEndpoint("/console/endpoints/" + id)
	s.rest("PATCH", api, `{"destination":{"type":"eventbridge","event_bus":"private","access_key_id":"AKIASECOND","secret_access_key":"second"}}`)
	before := s.rest("GET", api, "")
	b.sees(form.submit("description", "Edited"), http.StatusOK, "Changes saved")
	s.wantOnlyChange(api, before, "description", "Edited")
}

func TestOmittedFormFieldsKeepAnEndpointsRestrictions(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		id := s.hook(`{"url":"` + unusedURL + `","event_types":["o.a"],"subjects":["only:1"],"filter":"false"}`)
		b, api, page := s.signIn(adminKey), "/v1/webhooks/"+id, "/console/endpoints/"+id
		before := s.rest("GET", api, "")
		form := b.editEndpoint(page)
		form.values.Del("subjects")
		b.sees(form.submit(), http.StatusOK, "Changes saved")
		b.sees(b.post(page+"/expressions", "old_filter", "false", "save", "yes"), http.StatusOK, "Changes saved")
		b.sees(b.post(page, "description", "Edited"), http.StatusOK, "Changes saved")
		s.wantOnlyChange(api, before, "description", "Edited")
	})
}
