package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func eventWithHeaders(id, headers string) string {
	return `{"id":"` + id + `","type":"a.b","data":1,"headers":` + headers + `}`
}

func TestPublishedHeadersAreDelivered(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		s.hook(`{"url":"` + r.URL + `","headers":{"X-Own":"endpoint"}}`)
		s.publish(eventWithHeaders("one", `{"X-Shop":"one","x-own":"event"}`))
		if s.admin("POST", "/v1/events", eventWithHeaders("one", `{"X-Shop":"other"}`)).field("duplicate") != true {
			t.Error("a repeat with other headers is not a duplicate")
		}
		batch := s.admin("POST", "/v1/events/batch", `{"events":[`+eventWithHeaders("bad", `{"Cookie":"a"}`)+`,`+eventWithHeaders("two", `{"X-Shop":"two"}`)+`]}`)
		if gjson.GetBytes(batch.Raw, "results.0.error.code").Str != "invalid_request" {
			t.Errorf("the batch returns %s", batch.Raw)
		}
		for _, got := range r.Wait(t, 2) {
			if got.Get("X-Shop") != got.ID() || got.Get("X-Own") != "endpoint" {
				t.Errorf("received %q", got.Header)
			}
		}
		if got := s.admin("GET", "/v1/events/one", "").Raw; gjson.GetBytes(got, "headers.X-Shop").Str != "one" {
			t.Errorf("the event is %s", got)
		}
	})
}

func TestInvalidEventHeadersAreRefused(t *testing.T) {
	s := open(t)
	var many []string
	for i := range 40 {
		many = append(many, fmt.Sprintf(`"X-%d":""`, i))
	}
	for headers, path := range map[string]string{
		`["A: private"]`:                    "headers",
		`{"A: private":1}`:                  "headers",
		`{` + strings.Join(many, ",") + `}`: "headers",
		`{"A":null}`:                        "headers.A",
		`{"A":"private","A":"b"}`:           "headers.A",
		`{"A":"private\r\nB: c"}`:           "headers.A",
		`{"webhook-id":"private"}`:          "headers.webhook-id",
	} {
		a := s.admin("POST", "/v1/events", eventWithHeaders("e", headers))
		a.refused(400, surehook.InvalidRequest, path)
		if strings.Contains(string(a.Raw), "private") {
			t.Errorf("the error has a value: %s", a.Raw)
		}
	}
}
