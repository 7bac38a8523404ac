package svix_test

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// mailer is a site with the application "a" and its endpoint "e", whose receiver
// rejects bodies that contain "reject".
type mailer struct {
	site
	receiver *receivertest.Receiver
}

func newMailer(s site) mailer {
	m := mailer{s, receivertest.New(s.T, func(_ int, r receivertest.Request) receivertest.Answer {
		if strings.Contains(string(r.Body), "reject") {
			return receivertest.Answer{Status: 400, Body: "no"}
		}
		return receivertest.Answer{Status: 200, Body: "yes"}
	})}
	s.call(201, "POST", "app", `{"name":"A","uid":"a"}`)
	m.addEndpoint(`"uid":"e"`)
	return m
}

func (m mailer) addEndpoint(fields string) string {
	return m.call(201, "POST", "app/a/endpoint", `{"url":"`+m.receiver.URL+`",`+fields+`}`).Get("id").Str
}

// messageWith returns a valid body. Later fields replace earlier ones.
func messageWith(fields string) string { return `{"eventType":"t","payload":{},` + fields + `}` }

func (m mailer) publish(fields string) gjson.Result {
	m.Helper()
	return m.call(202, "POST", "app/a/msg", messageWith(fields))
}

// await polls a route until the JSON at a gjson path is as expected.
func (m mailer) await(route, path, want string) (got gjson.Result) {
	m.Helper()
	testkit.Eventually(time.Minute, func() bool {
		got = m.call(200, "GET", route, "")
		return got.Get(path).Raw == want
	})
	m.has(got, path, want)
	return got
}

func (m mailer) runTask(route, fields string) {
	m.Helper()
	task := m.call(202, "POST", "app/a/"+route, `{"since":"`+time.Now().Add(-time.Hour).Format(time.RFC3339)+`"`+fields+`}`)
	m.await("background-task/"+task.Get("id").Str, "status", `"finished"`)
}

func TestPayloadsArriveByteForByte(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		sent := 0
		check := func(body, want, contentType string) {
			id := m.call(202, "POST", "app/a/msg", body).Get("id").Str
			m.call(202, "POST", "app/a/msg/"+id+"/endpoint/e/resend", "") // sends the stored copy
			sent += 2
			for _, got := range m.receiver.Wait(m, sent)[sent-2:] {
				if string(got.Body) != want || got.Get("svix-id") != id || got.Get("content-type") != contentType {
					m.Errorf("got %v %.80s, want %.80s", got.Header, got.Body, want)
				}
			}
			if native := m.call(200, "GET", "/v1/events/"+id, ""); !gjson.Valid(native.Raw) || native.Get("cloudevent").Exists() {
				m.Errorf("/v1 shows %.200s", native.Raw)
			}
		}
		for name, payload := range map[string]string{
			".a..b":                  "{ \"b\" : 1.0,\n\"a\":\"<\\u00e9>\" }",
			"webhook.test":           `{"$cloudevent":{"source":"x"},"data":1}`,
			strings.Repeat("x", 256): `{"text":"` + strings.Repeat("x", 2<<20-500) + `"}`,
		} {
			check(`{"eventType":"`+name+`","payloadRetentionPeriod":90,"payload":`+payload+`}`, payload, "application/json")
			m.has(m.call(200, "GET", "app/a/msg?event_types="+name, ""), "data.#.eventType", `["`+name+`"]`)
		}
		for _, raw := range []string{"<a>\n\"é\"</a>", ""} {
			check(messageWith(`"transformationsParams":{"rawPayload":`+strconv.Quote(raw)+`,"headers":{"content-type":"text/xml"}}`), raw, "text/xml")
		}
	})
}

func TestInvalidMessagesChangeNothing(t *testing.T) {
	m := newMailer(newSite(t, ""))
	for field, value := range map[string]string{
		"eventType": `"a b"`, "payload": `[]`, "eventId": `"msg_1"`, "channels": `[]`, "deliverAt": `"2100-01-01T00:00:00Z"`,
		"payloadRetentionPeriod": `4`, "payloadRetentionHours": `0`, "transformationsParams": `{"headers":{"x":"y"}}`,
	} {
		m.has(m.call(422, "POST", "app/new/msg", messageWith(`"application":{"name":"N","uid":"new"},"`+field+`":`+value)), "detail.0.loc.1", `"`+field+`"`)
	}
	m.call(422, "POST", "app/a/msg", `{"eventType":"t","payload":{"a":}}`)
	m.call(404, "POST", "app/new/msg", messageWith(`"deliverAt":null`))
	m.call(202, "POST", "app/new/msg", messageWith(`"application":{"name":"N","uid":"new"}`))
	for _, query := range []string{"status=9", "status_code_class=250", "before=today", "iterator=x", "event_types=a+b"} {
		m.call(422, "GET", "app/a/attempt/endpoint/e?"+query, "")
	}
	m.has(m.call(200, "GET", "app/a/msg", ""), "data", "[]", "iterator", "null", "done", "true")
}

func TestConcurrentRepeatsCreateOneMessage(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		nodes := []site{m.site}
		if strings.Contains(dsn, "postgres") {
			nodes = append(nodes, newSite(t, dsn))
		}
		responses, statuses := make([]string, 12), make([]int, 12)
		var wg sync.WaitGroup
		for i := range responses {
			node := nodes[i%len(nodes)]
			wg.Go(func() {
				responses[i] = node.call(202, "POST", "app/a/msg", messageWith(fmt.Sprintf(`"eventId":"n%d","payload":{"n": %[1]d}`, i)), "Idempotency-Key", "k").Raw
				statuses[i], _, _ = node.send("POST", "app/a/msg", messageWith(`"eventId":"same"`), "Idempotency-Key", strconv.Itoa(i))
			})
		}
		wg.Wait()
		m.has(m.call(202, "POST", "app/a/msg", messageWith(`"eventId":"free"`), "Idempotency-Key", strconv.Itoa(slices.Index(statuses, 409))), "eventId", `"free"`)
		responses = slices.Compact(slices.Insert(responses, 0, m.call(202, "POST", "app/a/msg", "{", "Idempotency-Key", "k").Raw))
		if slices.Sort(statuses); len(responses) != 1 || statuses[0] != 202 || statuses[1] != 409 || statuses[11] != 409 {
			t.Errorf("responses to one key: %v\nstatuses for one eventId: %v", responses, statuses)
		}
		m.await("app/a/endpoint/e/msg", "data.#.status", "[0,0,0]")
		m.has(m.call(202, "POST", "app/b/msg", messageWith(`"eventId":"same","application":{"name":"B","uid":"b"}`), "Idempotency-Key", "k"), "eventId", `"same"`)
	})
}

func TestMessagesAndAttemptsAreFilteredAndPaged(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		m.call(200, "PATCH", "/v1/webhooks/"+m.call(200, "GET", "app/a/endpoint/e", "").Get("id").Str, `{"limits":{"attempts":1}}`)
		for i, fields := range []string{`"channels":["c"]`, `"tags":["2"]`, `"eventType":"u"`, `"eventType":"v"`, `"payload":{"reject":1}`} {
			m.publish(fmt.Sprintf(`"eventId":"%d",%s`, i, fields))
			last := m.await("app/a/attempt/endpoint/e", "data.#", strconv.Itoa(i+1)).Get("data.0.timestamp").Time()
			testkit.WaitFor(m, time.Minute, "a new millisecond", func() bool { return time.Since(last) > 2*time.Millisecond })
		}
		for route, field := range map[string]string{"msg": "eventId", "endpoint/e/msg": "eventId", "attempt/endpoint/e": "msg.eventId"} {
			page := func(query, want string, done bool) gjson.Result {
				got := m.call(200, "GET", "app/a/"+route+"?with_msg=true&limit=2&"+query, "")
				if ids := fmt.Sprint(got.Get("data.#." + field).Array()); ids != want || got.Get("done").Bool() != done {
					m.Errorf("%s?%s: %s, done %v; want %s", route, query, ids, got.Get("done"), want)
				}
				return got
			}
			second := page("iterator="+page("", "[4 3]", false).Get("iterator").Str, "[2 1]", false)
			third := page("iterator="+second.Get("iterator").Str, "[0]", true)
			page("iterator="+third.Get("prevIterator").Str, "[2 1]", false)
			page("iterator="+second.Get("prevIterator").Str, "[4 3]", true)
			at := url.QueryEscape(second.Get("data.1.timestamp").Str)
			page("after="+at, "[3 2]", false)
			page("before="+at, "[0]", true)
			page("channel=c", "[0]", true)
			page("tag=2", "[1]", true)
			page("event_types=u,x&event_types[]=v", "[3 2]", true)
			if route != "msg" {
				page("status=2", "[4]", true)
				page("status_code_class=400", "[4]", true)
			}
		}
		m.has(m.call(200, "GET", "app/a/attempt/msg/4?with_content=false&with_msg=true&endpoint_id=e", ""), "data.0.response", `"{}"`, "data.0.msg.payload", "{}")
		m.has(m.call(200, "GET", "app/a/endpoint/e/stats", ""), "success", "4", "fail", "1")
	})
}

func TestResendingMakesOneManualAttempt(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		m.call(200, "PATCH", "/v1/webhooks/"+m.call(200, "GET", "app/a/endpoint/e", "").Get("id").Str, `{"limits":{"waits_ms":[3600000],"attempts":2}}`)
		m.addEndpoint(`"uid":"filtered","channels":["other"]`)
		m.publish(`"eventId":"bad","payload":{"reject":1}`)
		m.publish(`"eventId":"good","tags":["x"]`)
		m.await("app/a/endpoint/e/msg", "data.#.status", "[0,3]")

		m.call(202, "POST", "app/a/msg/bad/endpoint/filtered/resend", "")
		m.runTask("endpoint/e/recover", "")
		m.await("app/a/msg/bad/attempt", "data.#.triggerType", "[1,1,0]")
		first := m.call(200, "GET", "app/a/msg/bad/endpoint?limit=1", "")
		m.has(first, "data.0.uid", `"e"`, "data.0.statusText", `"sending"`, "done", "false")
		m.has(m.call(200, "GET", "app/a/msg/bad/endpoint?iterator="+first.Get("iterator").Str, ""), "data.#.status", "[2]")

		m.runTask("endpoint/e/bulk-replay", `,"tag":"x","status":0`)
		m.await("app/a/msg/good/endpoint/e/attempt", "data.#.triggerType", "[1,0]")

		m.addEndpoint(`"uid":"late"`)
		m.call(200, "POST", "app/a/endpoint/filtered/send-example", `{"eventType":"svix.ping"}`)
		m.runTask("endpoint/late/replay-missing", "")
		m.await("app/a/endpoint/late/msg", "data.#.status", "[0,2]")
		m.await("app/a/endpoint/filtered/msg", "data.#.eventType", `["svix.ping","t"]`)
		m.has(m.call(200, "GET", "background-task?status=finished&order=ascending&limit=2", ""), "data.#.task", `["endpoint.recover","endpoint.bulk-replay"]`)
		m.call(422, "POST", "app/a/endpoint/e/recover", `{"since":"2020-01-01T00:00:00Z"}`)
	})
}

func TestOnlyAResendIgnoresTheFilterExpression(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		m.call(200, "PATCH", "/v1/webhooks/"+m.call(200, "GET", "app/a/endpoint/e", "").Get("id").Str, `{"filter":"false"}`)
		m.publish(`"eventId":"m"`)
		m.runTask("endpoint/e/replay-missing", "")
		m.has(m.call(200, "GET", "app/a/endpoint/e/msg", ""), "data", "[]")
		m.call(202, "POST", "app/a/msg/m/endpoint/e/resend", "")
		m.await("app/a/msg/m/attempt", "data.#.status", "[0]")
	})
}

func TestMessagesAreScopedAndExpunged(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		m.call(201, "POST", "/v1/webhooks", `{"platform":true,"url":"`+m.receiver.URL+`"}`)
		id := m.publish(`"eventId":"m"`).Get("id").Str
		m.await("/v1/events/"+id+"/attempts", "items.#", "2")
		m.await("app/a/msg/m/endpoint", "data.#", "1")
		attempt := "app/a/msg/m/attempt/" + m.await("app/a/attempt/msg/m", "data.#.response", `["yes"]`).Get("data.0.id").Str
		m.call(202, "POST", "app/b/msg", messageWith(`"eventId":"m","application":{"name":"B","uid":"b"}`))
		m.call(404, "GET", "app/b/msg/"+id, "")
		m.call(404, "GET", strings.Replace(attempt, "/a/", "/b/", 1), "")
		m.has(m.call(200, "POST", "app/a/msg/precheck/active", `{"eventType":"t"}`), "active", "true")
		m.has(m.call(200, "POST", "app/b/msg/precheck/active", `{"eventType":"t"}`), "active", "false")

		user := m.asAppToken("a", "{}")
		user.call(404, "GET", "app/b/msg", "")
		m.call(200, "PUT", "/v1/event-types/t", `{"requires":"secrets:read"}`)
		m.has(user.call(200, "GET", attempt, ""), "response", `""`)
		for _, route := range []string{"msg", "msg/expunge-all-contents", "msg/m/endpoint/e/resend"} {
			user.call(403, "POST", "app/a/"+route, "")
		}
		user.call(403, "DELETE", attempt+"/content", "")

		m.call(204, "DELETE", attempt+"/content", "")
		m.has(m.call(200, "GET", attempt, ""), "response", `"EXPUNGED"`)
		m.call(204, "DELETE", "app/a/msg/m/content", "")
		m.has(m.call(400, "POST", "app/a/msg/m/endpoint/e/resend", ""), "code", `"missing_payload"`)
		m.publish(`"eventId":"n"`)
		m.runTask("msg/expunge-all-contents", "")
		m.has(m.call(200, "GET", "app/a/msg", ""), "data.#.payload.expired", "[true,true]")
		m.has(m.call(200, "GET", "app/b/msg/m", ""), "payload", "{}")
	})
}

func TestImportedMessagesGoOnlyToTheirEndpoints(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		id := "msg_" + strings.Repeat("1", 27)
		fields := `"surehookImport":{"id":"` + id + `","createdAt":"2020-01-01T00:00:00Z","endpoints":["` + m.addEndpoint(`"uid":"f"`) + `"]}`
		m.has(m.publish(fields), "timestamp", `"2020-01-01T00:00:00Z"`)
		m.call(409, "POST", "app/a/msg", messageWith(fields))
		m.has(m.await("app/a/msg/"+id+"/endpoint", "data.#.status", "[0]"), "data.0.uid", `"f"`)
	})
}

func TestDeliverAtSchedulesAMessage(t *testing.T) {
	m := newMailer(newSite(t, ""))
	at := `"` + time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + `"`
	m.has(m.call(202, "POST", "app/a/msg", messageWith(`"eventId":"later","deliverAt":`+at)), "deliverAt", at)
	m.has(m.call(200, "GET", "app/a/msg/later", ""), "deliverAt", at)
}
