package console_test

import (
	"testing"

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
