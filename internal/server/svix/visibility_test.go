package svix_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const marker = "MARKER-7f3a"

// echoing is the application "shop" with an endpoint that redirects, and repeats the marker
// in its body and its Location header. The delivery of the event "e1" has failed.
type echoing struct {
	site
	app, endpoint, attempt string
}

func newEchoing(s site, endpointFields string) echoing {
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "/users/"+marker)
		w.WriteHeader(http.StatusSeeOther)
		_, _ = w.Write([]byte(marker))
	}))
	s.Cleanup(receiver.Close)
	e := echoing{site: s}
	e.app = s.call(201, "POST", "app", `{"name":"Shop","uid":"shop"}`).Get("id").Str
	s.call(200, "PATCH", "/v1/tenants/shop", `{"partner_id":"a"}`)
	e.endpoint = s.call(201, "POST", "/v1/webhooks", `{"url":"`+receiver.URL+`","tenant_id":"shop","limits":{"attempts":1}`+endpointFields+`}`).Get("id").Str
	s.call(202, "POST", "/v1/events", `{"id":"e1","type":"mail.received","tenant_id":"shop","data":{"text":"`+marker+`"}}`)
	testkit.WaitFor(s.T, time.Minute, "a dead letter", func() bool { return s.call(200, "GET", "/v1/dead-letters", "").Get("items.0").Exists() })
	e.attempt = s.call(200, "GET", "/v1/events/e1/attempts", "").Get("items.0.id").Str
	return e
}

func (e echoing) responsePaths() []string {
	return []string{
		"/v1/events/e1/attempts", "/v1/events/e1/attempts/" + e.attempt, "/v1/webhooks/" + e.endpoint + "/attempts",
		"app/shop/attempt/msg/e1",
	}
}

func (e echoing) dataPaths() []string {
	return []string{"/v1/events/e1", "/v1/dead-letters?data=true", "app/shop/msg", "app/shop/msg/e1", "app/shop/endpoint/" + e.endpoint + "/msg"}
}

func (e echoing) portalPaths() []string {
	return []string{"/portal/events/e1", "/portal/events/e1/data", "/portal/endpoints/" + e.endpoint}
}

// shows checks whether the marker is in the response of every path.
func (s site) shows(want bool, paths []string, headers ...string) {
	s.Helper()
	for _, path := range paths {
		status, _, body := s.send("GET", path, "", headers...)
		if status >= http.StatusInternalServerError {
			s.Errorf("GET %s: status %d", path, status)
		}
		if strings.Contains(body.Raw, marker) != want {
			s.Errorf("GET %s: status %d, shows the marker: %t", path, status, !want)
		}
	}
}

func TestErasureRemovesEveryResponse(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		e := newEchoing(s, "")
		repeats := func() (bodies string) {
			test := s.call(200, "POST", "/v1/webhooks/"+e.endpoint+"/test", `{"data":{"n":1}}`, "Idempotency-Key", "test")
			example := s.call(200, "POST", "app/shop/endpoint/"+e.endpoint+"/send-example",
				`{"eventType":"a.b","payload":{"text":"`+marker+`"}}`, "Idempotency-Key", "example")
			return test.Get("response").Str + " " + test.Get("message").Str + " " + example.Get("payload").Raw
		}
		for range 2 {
			if bodies := repeats(); strings.Count(bodies, marker) != 3 {
				s.Errorf("before the erasure: %s", bodies)
			}
		}
		s.shows(true, append(e.responsePaths(), e.dataPaths()...))
		testkit.WaitFor(s.T, time.Minute, "the example's attempt", func() bool { return s.call(200, "GET", "/v1/dead-letters", "").Get("items.1").Exists() })

		task := s.call(202, "POST", "app/shop/msg/expunge-all-contents", `{}`).Get("id").Str
		testkit.WaitFor(s.T, time.Minute, "the task", func() bool { return s.call(200, "GET", "background-task/"+task, "").Get("status").Str == "finished" })
		s.shows(false, append(e.responsePaths(), e.dataPaths()...))
		if bodies := repeats(); strings.Contains(bodies, marker) {
			s.Errorf("after the erasure: %s", bodies)
		}
	})
}

func TestNewPartnerDoesNotSeeEarlierEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		e := newEchoing(s, "")
		paths := append(e.responsePaths(), e.dataPaths()...)
		s.asKey(`"partner_id":"a","permissions":["read"]`).shows(true, paths)
		s.call(200, "PATCH", "/v1/tenants/shop", `{"partner_id":"b"}`)
		s.asKey(`"partner_id":"b","permissions":["read"]`).shows(false, paths)
		s.asKey(`"tenant_id":"shop","permissions":["read"]`).shows(true, paths)
	})
}

func TestNewPartnerCannotReplayEarlierEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		e := newEchoing(s, "")
		s.call(200, "PATCH", "/v1/tenants/shop", `{"partner_id":"b"}`)
		b := s.asKey(`"partner_id":"b","permissions":["read","webhooks:manage"]`)
		replay := "/v1/webhooks/" + e.endpoint + "/replay"
		since := `"since":"` + time.Now().Add(-time.Hour).UTC().Format(time.RFC3339) + `"`
		b.call(400, "POST", replay, `{"ids":["e1"]}`)
		b.call(400, "POST", "/v1/dead-letters/replay", `{"ids":[`+s.call(200, "GET", "/v1/dead-letters", "").Get("items.0.id").Raw+`]}`)
		_, _, bulk := b.send("POST", "/v1/dead-letters/bulk-replay", `{"webhook_id":"`+e.endpoint+`"}`)
		b.has(bulk, "queued", "0", "skipped.0.reason", `"other_partner"`)
		b.has(b.call(202, "POST", replay, `{`+since+`}`), "queued", "0")
		job := "/v1/replays/" + b.call(202, "POST", replay, `{`+since+`,"background":true}`).Get("replay.id").Str
		testkit.WaitFor(s.T, time.Minute, "the replay", func() bool { return b.call(200, "GET", job, "").Get("state").Str != "running" })
		b.has(b.call(200, "GET", job, ""), "scanned", "0", "total", "0", "queued", "0")
		s.has(s.call(202, "POST", replay, `{`+since+`}`), "queued", "1")
	})
}

func TestRequiredPermissionCoversEveryRoute(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		e := newEchoing(s, "")
		token := s.asAppToken("shop", `{}`)
		cookie := token.openPortal()
		s.as("").shows(true, e.portalPaths(), "Cookie", cookie)
		s.call(200, "PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)

		s.as("").shows(false, e.portalPaths(), "Cookie", cookie)
		token.shows(false, append(e.responsePaths(), e.dataPaths()...))
		s.asKey(`"tenant_id":"shop","permissions":["read"]`).shows(false, append(e.responsePaths(), e.dataPaths()...))
		s.asKey(`"tenant_id":"shop","permissions":["read","mail:read"]`).shows(true, append(e.responsePaths(), e.dataPaths()...))

		test := s.call(200, "POST", "/v1/webhooks/"+e.endpoint+"/test", `{"type":"mail.received","data":"`+marker+`"}`).Get("event_id").Str
		s.as("").shows(false, []string{"/portal/events/" + test, "/portal/events/" + test + "/data"}, "Cookie", cookie)

		if refusal := token.call(403, "POST", shopEndpoints, `{"url":"http://127.0.0.1:1/"}`).Raw; !strings.Contains(refusal, "mail.received") {
			s.Errorf("the refusal does not name the type: %s", refusal)
		}
	})
}

func TestRedirectDoesNotShowAHiddenTransform(t *testing.T) {
	e := newEchoing(newSite(t, ""), `,"transform":"{'k': 1}"`)
	e.asKey(`"permissions":["read"]`).shows(false, e.responsePaths())
	e.asKey(`"permissions":["read","webhooks:manage"]`).shows(true, e.responsePaths())
}

func TestPasswordOfAURLStaysWithItsOrigin(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		other := receivertest.New(s.T, nil)
		native := "/v1/webhooks/" + s.endpointID
		for _, profile := range []string{"svix", "standard"} {
			s.call(200, "PATCH", native, `{"profile":"svix"}`)
			s.call(200, "PATCH", mainEndpoint, `{"url":"`+strings.Replace(s.receiver.URL, "//", "//u:secret@", 1)+`"}`)
			s.has(s.call(200, "PATCH", native, `{"profile":"`+profile+`","url":"`+s.receiver.URL+`/new-path"}`), "basic_auth.username", `"u"`)
			s.call(400, "PATCH", native, `{"url":"`+other.URL+`","basic_auth":{"username":"u"}}`)
			s.has(s.call(200, "PATCH", native, `{"url":"`+other.URL+`"}`), "basic_auth", "")
		}
	})
}
