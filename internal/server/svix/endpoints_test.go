package svix_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEndpointValidationAndUpdates(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		for _, bad := range []string{`"uid":"ep_x"`, `"uid":""`, `"filterTypes":[]`, `"filterTypes":["unknown"]`, `"filterTypes":["*"]`,
			`"channels":[]`, `"channels":["a*"]`, `"channels":[` + strings.Repeat(`"a",`, 10) + `"b"]`, `"rateLimit":0`, `"secret":""`,
			`"secret":"` + secretOfLength(23) + `"`, `"secret":"` + secretOfLength(76) + `"`, `"headers":{"Svix-Id":"a"}`,
			`"headers":{"user-agent":"a"}`, `"url":"nowhere"`, `"url":"` + s.receiver.URL + `#fragment"`} {
			field, _, _ := strings.Cut(bad, ":")
			s.has(s.call(422, "POST", shopEndpoints, s.withURL(bad)), "detail.0.loc.1", field)
		}
		s.call(201, "POST", "event-type", `{"name":"odd..name","description":"d"}`)
		read := s.call(200, "PATCH", mainEndpoint, `{"eventTypes":["odd..name"],"channels":["a"],"throttleRate":3,"disabled":true}`)
		s.has(read, "filterTypes", `["odd..name"]`, "rateLimit", "3", "version", "1")
		s.has(s.call(200, "PUT", mainEndpoint, strings.Replace(read.Raw, `"rateLimit":3`, `"rateLimit":4`, 1)), "throttleRate", "4")
		s.has(s.call(200, "PATCH", mainEndpoint, `{"channels":null}`), "channels", "null", "disabled", "true")
		s.has(s.call(200, "PUT", mainEndpoint, s.withURL(`"uid":"main"`)), "eventTypes", "null", "rateLimit", "null", "disabled", "false")
		s.call(201, "POST", "app", `{"name":"n","uid":"other"}`)
		s.call(404, "GET", "app/other/endpoint/"+s.endpointID, "")
		s.call(201, "POST", "app/other/endpoint", s.withURL(`"uid":"main"`))
		s.call(204, "DELETE", mainEndpoint, "")
		s.call(201, "PUT", mainEndpoint, s.withURL(`"uid":"main","headers":{"X-A":"1","X-B":"2","X-C":"3","Authorization":"t"}`))
		s.call(204, "PATCH", mainEndpoint+"/headers", `{"headers":{"x-a":"","x-b":null},"deleteHeaders":["x-c"]}`)
		s.call(200, "PUT", mainEndpoint, s.withURL(`"uid":"main"`))
		s.has(s.call(200, "GET", mainEndpoint+"/headers", ""), "headers", `{"x-a":""}`, "sensitive", `["Authorization"]`)
		s.call(422, "PUT", mainEndpoint+"/headers", `{}`)
		s.call(204, "PUT", mainEndpoint+"/headers", `{"headers":{"X-D":"4"}}`)
		if r := s.deliver(); r.Get("X-D") != "4" || r.Get("Authorization") != "" || string(r.Body) != `{"b": 1.0,  "a":2}` {
			s.Errorf("%v %s", r.Header, r.Body)
		}
	})
}

func TestHeadersFromTheRESTAPIStayWithTheirServer(t *testing.T) {
	s := newSite(t, "")
	s.call(201, "POST", "app", `{"name":"n","uid":"shop"}`)
	id := s.call(201, "POST", "/v1/webhooks", `{"tenant_id":"shop","url":"http://127.0.0.1:9/in","headers":{"X-Token":"t"}}`).Get("id").Str
	s.call(422, "PATCH", shopEndpoints+"/"+id, `{"url":"http://127.0.0.1:10/in"}`)
}

func TestURLCredentialsStayWithTheirServer(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		check := func(url, want string) {
			s.Helper()
			read := s.call(200, "PATCH", mainEndpoint, `{"url":"`+url+`"}`).Raw
			s.call(200, "PUT", mainEndpoint, read)
			if got := s.deliver().Get("Authorization"); got != want || strings.Contains(read, "@") {
				s.Errorf("Authorization %q, want %q; endpoint %s", got, want, read)
			}
		}
		const basic = "Basic YTpiQA=="
		withUser := strings.Replace(s.receiver.URL, "//", "//a:b%40@", 1)
		check(withUser, basic)
		check(s.receiver.URL+"/moved", basic)
		check(strings.Replace(s.receiver.URL, "//", "//@", 1), "")
		check(withUser, basic)
		s.receiver = receivertest.New(s.T, nil)
		check(s.receiver.URL, "")
	})
}

func TestPutKeepsNativeSettings(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		before := s.call(201, "POST", "/v1/webhooks", s.withURL(`"tenant_id":"`+s.appID+`","event_types":["order.*"],"subjects":["a:*"],"filter":"true",
			"limits":{"rate_per_second":0.5,"attempts":2},"basic_auth":{"username":"a","password":"b"}`))
		id := "/" + before.Get("id").Str
		read := s.call(200, "GET", shopEndpoints+id, "").Raw
		s.call(200, "PUT", shopEndpoints+id, strings.Replace(read, s.receiver.URL, s.receiver.URL+"/moved", 1))
		const kept = "[event_types,subjects,filter,limits,basic_auth,profile,envelope,enabled]"
		s.has(s.call(200, "GET", "/v1/webhooks"+id, ""), kept, before.Get(kept).Raw)
	})
}

func TestOperationalWebhookEndpoints(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		const path = "operational-webhook/endpoint"
		ops, seen := receivertest.New(s.T, nil), 0
		expect := func(types ...string) (data gjson.Result) { // of the first type
			s.Helper()
			got := map[string]gjson.Result{}
			for _, r := range ops.Wait(s.T, seen+len(types))[seen:] {
				got[gjson.GetBytes(r.Body, "type").Str] = gjson.GetBytes(r.Body, "data")
			}
			for _, name := range types {
				s.has(got[name], "appId", `"`+s.appID+`"`, "appUid", `"shop"`)
			}
			seen += len(types)
			return got[types[0]]
		}
		s.call(422, "POST", path, s.withURL(`"filterTypes":["order.paid"]`))
		id := s.call(201, "POST", path, `{"uid":"ops","url":"`+ops.URL+`"}`).Get("id").Str
		s.call(400, "PATCH", "/v1/webhooks/"+id, `{"event_types":["*"]}`)
		s.call(200, "GET", path+"/ops/secret", "")
		s.has(s.call(200, "GET", path, ""), "data.#.filterTypes", "[null]")
		s.as(s.call(200, "POST", "auth/app-portal-access/shop", "{}").Get("token").Str).call(403, "GET", path, "")

		s.call(200, "PATCH", "/v1/webhooks/"+s.endpointID, `{"limits":{"waits_ms":[1,1,1,1]}}`)
		s.has(expect("endpoint.updated"), "endpointUid", `"main"`)
		s.receiver.Use(func(n int, _ receivertest.Request) receivertest.Answer {
			if n == 5 {
				return receivertest.Answer{}
			}
			return receivertest.Answer{Status: 410} // an ordinary failure
		})
		msg := s.call(202, "POST", "app/shop/msg", `{"eventType":"a","eventId":"first","payload":{}}`)
		s.has(expect("message.attempt.recovered", "message.attempt.failing"), "msgId", msg.Get("id").Raw, "msgEventId", `"first"`)
		s.deliver()
		s.has(expect("message.attempt.exhausted", "message.attempt.failing"), "lastAttempt.responseStatusCode", "410", "msgEventId", "null")
		s.call(200, "PATCH", "/v1/webhooks/"+s.endpointID, `{"profile":"standard"}`)
		s.deliver()
		if data := expect("endpoint.disabled", "endpoint.updated", "message.attempt.exhausted"); data.Get("failSince").Time().IsZero() {
			s.Error(data)
		}
		s.call(200, "PATCH", path+"/ops", `{"eventTypes":["endpoint.created","endpoint.deleted","endpoint.enabled"]}`)
		s.call(200, "PATCH", mainEndpoint, `{"disabled":false}`)
		s.call(201, "POST", shopEndpoints, s.withURL(`"uid":null`))
		s.call(204, "DELETE", "app/shop", "")
		expect("endpoint.enabled", "endpoint.created", "endpoint.deleted", "endpoint.deleted")
	})
}

func TestEndpointSettingsThatSvixAllows(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		types := `"order.paid"`
		for i := range 1999 {
			types += fmt.Sprintf(`,"type.%d"`, i)
		}
		s.call(204, "DELETE", mainEndpoint, "")
		id := "ep_" + strings.Repeat("1", 27)
		s.has(s.call(201, "POST", shopEndpoints, `{"uid":"main","url":"`+strings.Replace(s.receiver.URL, "//", "//a:b@", 1)+`","filterTypes":[`+types+`],
			"headers":{"Webhook-Secret":"s","AUTHORIZATION":"Bearer t"},"surehookImport":{"id":"`+id+`"}}`), "filterTypes.#", "2000")
		if r := s.deliver(); r.Get("Webhook-Secret") != "s" || r.Get("Authorization") != "Bearer t" {
			s.Errorf("got %v", r.Header)
		}
		s.call(204, "PATCH", mainEndpoint+"/headers", `{"headers":{"authorization":null}}`)
		if got := s.deliver().Get("Authorization"); got != "Basic YTpi" {
			s.Errorf("without the header, Authorization is %q", got)
		}
		for _, name := range []string{"Webhook-Id", "webhook-timestamp", "WEBHOOK-SIGNATURE", "webhook-test"} {
			s.call(422, "PATCH", mainEndpoint+"/headers", `{"headers":{"`+name+`":"x"}}`)
		}
		s.has(s.call(400, "PATCH", "/v1/webhooks/"+id, `{"profile":"standard","event_types":["*"]}`), "errors.0.path", `"headers.Webhook-Secret"`)
		s.call(400, "POST", "/v1/webhooks", s.withURL(`"headers":{"Webhook-Secret":"s"}`))
	})
}
