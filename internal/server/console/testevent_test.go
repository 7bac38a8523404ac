package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestATestWithoutDataUsesTheTypesExample(t *testing.T) {
	s, r := lite(t), receivertest.New(t, nil)
	s.rest("PUT", "/v1/event-types/order.paid", `{"example":{"order":"A"}}`)
	s.rest("PUT", "/v1/event-types/order.lost", `{}`)
	hook := s.hook(`{"url":"` + r.URL + `","transform":"event.data"}`)
	for request, want := range map[string]string{
		`{"type":"order.paid"}`:           `{"order":"A"}`,
		`{"type":"order.paid","data":[]}`: `[]`,
		`{"type":"order.lost"}`:           `{"message":"hello"}`,
		`{"type":"unknown"}`:              `{"message":"hello"}`,
		`{}`:                              `{"message":"hello"}`,
	} {
		s.rest("POST", "/v1/webhooks/"+hook+"/test", request)
		if sent := r.Requests(); string(sent[len(sent)-1].Body) != want {
			t.Errorf("%s sent %s, want %s", request, sent[len(sent)-1].Body, want)
		}
	}
	s.signIn(adminKey).post("/console/endpoints/"+hook+"/test", "type", "order.paid")
	if sent := r.Requests(); len(sent) != 6 || string(sent[5].Body) != `{"order":"A"}` {
		t.Errorf("the console sent %s", sent[len(sent)-1].Body)
	}
}

func TestATestOfATypeWithoutAnExampleMatchesItsSchema(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		s.rest("PUT", "/v1/event-types/order.paid", `{"schema":{"required":["order"],"properties":{"order":{"type":"string","pattern":"^A-[0-9]{2}$"}}}}`)
		s.rest("PUT", "/v1/event-types/order.sent", `{"schema":{"type":"object"},"examples":{"b":{"n":2},"a":{"n":1}}}`)
		s.rest("PUT", "/v1/event-types/order.odd", `{"schema":{"type":"integer","not":{"const":1}}}`)
		hook := s.hook(`{"url":"` + r.URL + `","transform":"event.data"}`)
		for name, want := range map[string]string{"order.paid": `{"order":"A-11"}`, "order.sent": `{"n":1}`} {
			s.rest("POST", "/v1/webhooks/"+hook+"/test", `{"type":"`+name+`"}`)
			if sent := r.Requests(); string(sent[len(sent)-1].Body) != want {
				t.Errorf("%s was sent as %s, want %s", name, sent[len(sent)-1].Body, want)
			}
		}
		refused := s.ask("POST", "/v1/webhooks/"+hook+"/test", `{"type":"order.odd"}`)
		if refused.Code != http.StatusBadRequest || !strings.Contains(refused.Body.String(), "cannot be generated") {
			t.Errorf("an invalid generated example: %d %s", refused.Code, refused.Body)
		}
		s.rest("POST", "/v1/webhooks/"+hook+"/test", `{"type":"order.odd","data":2}`)
		b := s.signIn(adminKey)
		b.sees(b.get("/console/endpoints/"+hook+"/test?type=order.paid"), http.StatusOK, "A-11")
	})
}

func TestTheTestFormStartsWithTheTestType(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/order.paid", `{"example":{"order":"A"}}`)
	hook := s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	p := b.get("/portal/endpoints/" + hook + "/test")
	b.sees(p, http.StatusOK, "hello", "webhook-test: true")
	b.lacks(p, " selected")
	b.sees(b.get("/portal/event-types/order.paid"), http.StatusOK, "webhook-test: true")
}
