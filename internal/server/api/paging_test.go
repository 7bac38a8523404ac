package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestFullLastPageHasNoNext(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		var hook string
		for _, id := range []string{"a", "b", "c"} {
			hook = s.hook(`{"target":"pull","event_types":["a"]}`)
			s.key(id, "read")
			for _, kind := range []string{"tenants", "partners", "sessions"} {
				s.admin("PUT", "/v1/"+kind+"/"+id, `{}`)
			}
			s.admin("POST", "/sentinels", `{"subject":"x:y","until":"never","sessionId":"`+id+`"}`)
		}
		s.publish(`{"type":"a","data":1}`)
		event := s.publish(`{"type":"a","data":1}`)
		s.admin("POST", "/v1/events/batch", `{"events":[`+strings.Repeat(`{"type":"b","data":1},`, 997)+`{"type":"b","data":1}]}`)
		read := func(path string, limit int, cursor string) (int, string) {
			var p struct {
				Items, Sentinels []any
				Next             string
			}
			s.admin("GET", fmt.Sprintf("%slimit=%d&cursor=%s", path, limit, cursor), "").into(&p)
			return len(p.Items) + len(p.Sentinels), p.Next
		}
		for _, path := range []string{"/v1/webhooks?", "/v1/keys?", "/v1/tenants?", "/v1/partners?", "/v1/sessions?", "/sentinels?", "/v1/audit-log?",
			"/v1/events?", "/v1/events?type=a&", "/v1/events/" + event + "/deliveries?", "/v1/deliveries?webhook_id=" + hook + "&"} {
			total, _ := read(path, 1000, "")
			if n, next := read(path, total, ""); total < 2 || n != total || next != "" {
				t.Errorf("%s: %d of %d rows, next %q", path, n, total, next)
			}
			first, next := read(path, total-1, "")
			if n, after := read(path, 1, next); first != total-1 || n != 1 || after != "" {
				t.Errorf("%s: %d and %d of %d rows, next %q", path, first, n, total, after)
			}
		}
		s.publish(`{"type":"b","data":1}`)
		if n, next := read("/v1/events?", 1000, ""); n != 1000 || next == "" {
			t.Errorf("largest page: %d rows, next %q", n, next)
		}
	})
}
