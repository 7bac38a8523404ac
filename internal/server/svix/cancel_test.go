package svix_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestACanceledMessageIsSentOnlyByAResend(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		m := newMailer(newSite(t, dsn))
		hook := m.call(200, "GET", "app/a/endpoint/e", "").Get("id").Str
		m.call(200, "PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		m.publish(`"eventId":"wrong"`)
		m.has(m.call(200, "POST", "/v1/deliveries/cancel", `{"webhook_id":"`+hook+`"}`), "canceled", "1")
		m.call(200, "PATCH", "/v1/webhooks/"+hook, `{"paused":false}`)
		for _, task := range []string{"recover", "replay-missing", "bulk-replay"} {
			m.runTask("endpoint/e/"+task, "")
		}
		m.has(m.call(200, "GET", "app/a/endpoint/e/msg?status=4", ""), "data.#.statusText", `["canceled"]`)
		m.has(m.call(200, "GET", "app/a/msg/wrong/endpoint", ""), "data.#.status", "[4]")
		m.has(m.call(200, "GET", "app/a/endpoint/e/stats", ""), "canceled", "1", "fail", "0", "success", "0")

		m.call(202, "POST", "app/a/msg/wrong/endpoint/e/resend", "")
		m.await("app/a/endpoint/e/msg", "data.#.status", "[0]")
	})
}
