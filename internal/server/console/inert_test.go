package console_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// Every free-text field gets its own name followed by hidden characters. No page may
// contain them, and each field must appear somewhere with its characters made visible.
func TestHiddenCharactersAreVisibleInEveryField(t *testing.T) {
	const bidi, control = "\u202e\u2066\u200b", "\x1b\x7f\u0085"
	var planted []string
	plant := func(field, hidden string) string {
		planted = append(planted, field+"‹U+202E›‹U+2066›‹U+200B›")
		quoted, err := json.Marshal(field + hidden)
		if err != nil {
			t.Fatal(err)
		}
		return string(quoted)
	}
	s := lite(t)
	failing := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: 500, Body: "response" + bidi + control, Header: []string{"X-Trace: header" + bidi}}
	})
	plant("response", "")
	plant("header", "")
	s.rest("PUT", "/v1/partners/north", `{"name":`+plant("partner", bidi+control)+`}`)
	s.rest("PUT", "/v1/tenants/acme", `{"name":`+plant("tenant", bidi+control)+`}`)
	s.rest("PUT", "/v1/event-types/a", `{"description":`+plant("type", bidi+control)+`,"example":[`+plant("example", bidi)+`],"schema":{"title":`+plant("schema", bidi)+`}}`)
	key := s.rest("POST", "/v1/keys", `{"platform":true,"name":`+plant("key", bidi+control)+`,"permissions":["admin","read","webhooks:manage"]}`)["key"].(string)
	subject := plant("subject", bidi+control)
	hook := s.hook(`{"tenant_id":"acme","url":"` + failing.URL + `","limits":{"attempts":1},"description":` + plant("description", bidi+control) +
		`,"subjects":[` + subject + `],"metadata":{` + plant("name", bidi) + `:` + plant("value", bidi+control) + `},"filter":"event.id != 'filter` + bidi + `'"}`)
	plant("filter", "")
	s.rest("PUT", "/v1/sessions/agent?tenant_id=acme", "")
	s.hook(`{"tenant_id":"acme","target":"pull","session_id":"agent","urgency":` + plant("urgency", bidi) + `}`)
	s.rest("POST", "/sentinels", `{"tenant_id":"acme","match":[{"subject":`+plant("watched", bidi)+`}],"until":{"kind":"never"},"label":`+plant("label", bidi)+
		`,"group":`+plant("group", bidi)+`,"target":{"kind":"session","sessionId":"agent"}}`)
	s.publish(`{"type":"a","tenant_id":"acme","subjects":[` + subject + `],"data":` + plant("data", bidi) + `}`)
	s.until("the delivery failed", func() bool { return s.rest("GET", "/v1/overview", "")["dead_letters"] == 1.0 })

	operator := s.signIn(key)
	operator.get("/console/endpoints/" + hook)
	operator.post("/console/endpoints/" + hook + "/pause") // the history and the audit log name the key
	var all strings.Builder
	check := func(path, body string) {
		if strings.ContainsAny(body, bidi+control) {
			t.Errorf("%s contains a hidden character", path)
		}
		all.WriteString(strings.ReplaceAll(body, "&#43;", "+"))
	}
	for base, b := range map[string]*browser{"/console": operator, "/portal": s.portal("acme", "read", "webhooks:manage")} {
		for path, body := range b.crawl(base) {
			if !strings.Contains(path, "/data") { // a download has the stored bytes
				check(path, body)
			}
		}
		for _, path := range []string{"/endpoints/" + hook + "/history", "/endpoints?search=" + url.QueryEscape(bidi+control), "/events/" + url.PathEscape(bidi)} {
			check(base+path, b.get(base+path).Body)
		}
	}
	for _, want := range planted {
		if !strings.Contains(all.String(), want) {
			t.Errorf("no page shows %s", want)
		}
	}
}

// A refused form is submitted again, so its values must not be replaced by pictures.
func TestRefusedFormKeepsHiddenCharacters(t *testing.T) {
	const text = "a\u202eb"
	b := lite(t).signIn(adminKey)
	for _, form := range [][]string{
		{"/console/endpoints", "description", text},
		{"/console/tenants", "name", text},
		{"/console/keys", "name", text},
		{"/console/event-types", "description", text},
	} {
		b.get(form[0])
		b.sees(b.post(form[0], form[1:]...), http.StatusBadRequest, `value="`+text+`"`)
	}
}
