package svix_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestFieldsThatNarrowAreAppliedOrRefused(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const endpoint = `{"uid":"e","url":"http://127.0.0.1:9001/in","channels":["eu"],`
		s.call(201, "POST", "app", `{"name":"a","uid":"a"}`)
		s.call(201, "POST", "app/a/endpoint", endpoint+`"channelsQuery":null,"expiry":null}`)
		s.call(201, "POST", "event-type", `{"name":"new","description":"","featureFlagsQuery":null}`)
		s.call(201, "POST", "event-type", `{"name":"old","description":"","archived":true}`)
		refused := func(field, body string, requests ...string) {
			t.Helper()
			for _, request := range requests {
				method, path, _ := strings.Cut(request, " ")
				s.has(s.call(422, method, path, body), "detail.0.loc.1", `"`+field+`"`)
			}
		}
		for field, value := range map[string]string{"channelsQuery": `"not(\"internal\")"`, "expiry": `"2100-01-01T00:00:00Z"`} {
			refused(field, endpoint+`"`+field+`":`+value+`}`, "POST app/a/endpoint", "PUT app/a/endpoint/e", "PATCH app/a/endpoint/e")
		}
		refused("featureFlagsQuery", `{"name":"beta","description":"","featureFlagsQuery":"all(\"a\",\"b\")"}`, "POST event-type", "PUT event-type/new", "PATCH event-type/new")
		refused("spec", `{"spec":{"openapi":"3.1.0","webhooks":{"a":{"post":{"x-svix-feature-flags-query":"all(\"a\")"}}}}}`, "POST event-type/import/openapi")
		refused("tag", "", "GET app/a/msg?tag="+url.QueryEscape(`not("eu")`))
		refused("archive_status", "", "GET event-type?archive_status=some")
		for status, want := range map[string]string{"active": `["new"]`, "archived": `["old"]`, "all": `["new","old"]`} {
			s.has(s.call(200, "GET", "event-type?include_archived=false&archive_status="+status, ""), "data.#.name", want)
		}
	})
}
