package api_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestLikelyMistakesGetTheRightSpelling(t *testing.T) {
	s := open(t)
	for _, tc := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"/v1/events", `{"type":"a.b","data":1,"tenant":"a"}`, http.StatusBadRequest, "did you mean tenant_id?"},
		{"/v1/events", `{"type":"a.b","data":1,"endpoint_ids":["a"]}`, http.StatusBadRequest, "did you mean webhook_ids?"},
		{"/v1/events", `{"type":"a.b","data":1,"frobnicate":1}`, http.StatusBadRequest, `is not a known field"`},
		{"/v1/webhooks", `{"platform":true,"url":"http://127.0.0.1:9/in","eventTypes":["a.b"]}`, http.StatusBadRequest, "did you mean event_types?"},
		{"/v1/webhooks", `{"platform":true,"url":"http://127.0.0.1:9/in","limits":{"timeout":1}}`, http.StatusBadRequest, "did you mean timeout_ms?"},
		{"/v1/endpoints", `{}`, http.StatusNotFound, "did you mean /v1/webhooks?"},
		{"/v1/endpoints/whk_1/test", `{}`, http.StatusNotFound, "did you mean /v1/webhooks/{id}/test?"},
		{"/v1/event", `{}`, http.StatusNotFound, "did you mean /v1/events?"},
		{"/v1/frobnicate", `{}`, http.StatusNotFound, "unknown path; see /docs"},
	} {
		a := s.admin("POST", tc.path, tc.body)
		if a.Status != tc.status || !strings.Contains(string(a.Raw), tc.want) {
			t.Errorf("%s %s: got %d %s, want %d with %q", tc.path, tc.body, a.Status, a.Raw, tc.status, tc.want)
		}
	}
}
