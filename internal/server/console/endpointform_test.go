package console_test

import (
	"fmt"
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestBlankFormFieldsDoNotWidenAnEndpoint(t *testing.T) {
	b, url := lite(t).signIn(adminKey), receivertest.New(t, nil).URL
	for field, value := range map[string]string{"tenant_id": " ", "partner_id": "\u200b", "other_types": ", ,", "subjects": ","} {
		b.sees(b.post("/console/endpoints", "url", url, field, value), 400, "contains only")
	}
}

func TestEditingKeepsSubjectsThatContainSeparators(t *testing.T) {
	s, url := lite(t), receivertest.New(t, nil).URL+"/in"
	hook := s.hook(`{"url":"` + url + `","subjects":["a, b"]}`)
	s.signIn(adminKey).editEndpoint("/console/endpoints/"+hook).submit("description", "edited")
	if w := s.rest("GET", "/v1/webhooks/"+hook, ""); fmt.Sprintf("%q", w["subjects"]) != `["a, b"]` || w["description"] != "edited" {
		t.Errorf("%v", w)
	}
}
