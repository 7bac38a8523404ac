package api_test

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

var orderRequest = `"request_transform":` + strconv.Quote(`{"path": ["orders", event.data.id], "query": {"type": event.type}, "headers": {"X-Region": event.data.region}}`)

const orderEvent = `{"type":"order.paid","data":{"id":"a/7","region":"north"}}`

func TestATransformedRequestIsSentAndShown(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		id := s.hook(`{"url":"` + r.URL + `?key=hunter2","method":"DELETE",` + orderRequest + `}`)
		s.admin("POST", "/v1/webhooks/"+id+"/test", orderEvent).succeeded()
		got := r.Wait(t, 1)[0]
		if !strings.HasPrefix(got.Line, "DELETE /") || !strings.Contains(got.Line, "/orders/a%2F7?key=hunter2&type=order.paid ") || got.Get("X-Region") != "north" {
			t.Errorf("sent %s to the region %q", got.Line, got.Get("X-Region"))
		}

		attempt, reader := s.latestAttempt(id), s.key("", "read")
		preview := `{"webhook_id":"` + id + `","event":` + orderEvent + `}`
		for _, c := range [][4]string{{"GET", attempt, "", "http_request"}, {"POST", "/v1/preview", preview, "request"}} {
			shown := gjson.GetBytes(s.admin(c[0], c[1], c[2]).Raw, c[3])
			if !strings.HasSuffix(shown.Get("url").Str, "/orders/a%2F7?[hidden]&type=order.paid") || shown.Get(`headers.#(name=="X-Region").value`).Str != "north" {
				t.Errorf("a manager sees %s", shown)
			}
			if a := s.do(reader, c[0], c[1], c[2]); a.Status != 200 || strings.Contains(string(a.Raw), "orders") || strings.Contains(string(a.Raw), "X-Region") {
				t.Errorf("a reader sees %s", a.Raw)
			}
		}
		if a := s.do(reader, "GET", "/v1/webhooks/"+id, ""); gjson.GetBytes(a.Raw, "request_transform").Str != "[hidden]" {
			t.Errorf("a reader sees %s", a.Raw)
		}

		if got := gjson.GetBytes(s.admin("GET", "/v1/webhooks/"+id, "").Raw, "{method,http_method}").Raw; got != `{"http_method":"DELETE"}` {
			t.Errorf("the method is reported as %s", got)
		}

		s.admin("PATCH", "/v1/webhooks/"+id, `{"request_transform":"{'path': ['other']}"}`).succeeded()
		shown := gjson.GetBytes(s.admin("GET", attempt, "").Raw, "http_request")
		if shown.Get("computed_unavailable").Str != "changed" || strings.Contains(shown.Get("url").Str, "other") || shown.Get("body").Str == "" {
			t.Errorf("after an edit: %s", shown)
		}
	})
}

func TestAFailedRequestTransformSendsNothing(t *testing.T) {
	s := open(t)
	r := receivertest.New(t, nil)
	id := s.hook(`{"url":"` + r.URL + `",` + orderRequest + `}`)
	const event, cause = `{"type":"a","data":{"id":"..","region":"north"}}`, "path[1] is or contains a dot segment"
	tested := gjson.ParseBytes(s.admin("POST", "/v1/webhooks/"+id+"/test", event).Raw)
	if tested.Get("error").Str != "transform_failed" || !strings.Contains(tested.Get("message").Str, cause) || len(r.Requests()) > 0 {
		t.Errorf("%s", tested)
	}
	previewed := gjson.ParseBytes(s.admin("POST", "/v1/preview", `{`+orderRequest+`,"event":`+event+`}`).Raw)
	if !strings.Contains(previewed.Get("request_transform_error").Str, cause) {
		t.Errorf("%s", previewed)
	}
}

func TestARequestTransformNeedsOneFreeRequestPerEvent(t *testing.T) {
	s := open(t)
	url := `"url":"` + receivertest.New(t, nil).URL + `"`
	for _, settings := range []string{`"target":"pull"`, url + `,"batch":{}`, url + `,"profile":"pylota"`, url + `,"profile":"sentinel"`, url + `,"profile":"purple-wolf"`,
		strings.TrimSuffix(url, `"`) + `/bucket","destination":{"type":"s3","region":"us-east-1","access_key_id":"AKIAIOSFODNN7EXAMPLE","secret_access_key":"not-a-real-secret"}`} {
		s.admin("POST", "/v1/webhooks", `{"platform":true,`+settings+`,`+orderRequest+`}`).refused(400, surehook.InvalidRequest, "request_transform")
	}
	hook := "/v1/webhooks/" + s.hook(`{`+url+`,`+orderRequest+`}`)
	for _, patch := range []string{`"batch":{}`, `"profile":"pylota"`, `"request_transform":"1"`, `"request_transform":"{'host': 'a'}"`} {
		s.admin("PATCH", hook, `{`+patch+`}`).refused(400, surehook.InvalidRequest, "request_transform")
	}
	s.admin("PATCH", hook, `{"request_transform":null,"batch":{}}`).succeeded()
}

func TestACompressedErrorIsShownAsTextWithoutCredentials(t *testing.T) {
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		w.WriteHeader(http.StatusBadRequest)
		z := gzip.NewWriter(w)
		_, _ = io.WriteString(z, "refused "+r.Header.Get("Authorization"))
		_ = z.Close()
	}))
	t.Cleanup(receiver.Close)
	s := open(t)
	id := s.hook(`{"url":"` + receiver.URL + `","basic_auth":{"username":"u","password":"hunter2"}}`)
	s.admin("POST", "/v1/webhooks/"+id+"/test", "")
	if got := gjson.GetBytes(s.admin("GET", s.latestAttempt(id), "").Raw, "http_response"); got.Get("body").Str != "refused Basic [hidden]" {
		t.Errorf("%s", got)
	}
}
