package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestReadOnlyKeysSeeNoTokenInAPath(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		prefix := receivertest.New(t, nil).URL + "/services/"
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+prefix+`Xk29fLq0Zr7TbV4mWc81NdYe"}`)
		s.admin("PATCH", hook, `{"url":"`+prefix+`[hidden]"}`).refused(400, surehook.InvalidRequest, "url")
		s.admin("PATCH", hook, `{"headers":{"A":"[hidden]"}}`).refused(400, surehook.InvalidRequest, "headers.A")
		for key, want := range map[string]string{adminKey: "Xk29fLq0Zr7TbV4mWc81NdYe", s.key("", "read"): "[hidden]"} {
			if got := s.do(key, "GET", hook, "").field("url"); got != prefix+want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

func TestResponsesRecordedWithACredentialAreRedactedWhenRead(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: 401, Body: "bad key s3cr3t-key"}
		})
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`"}`)
		s.admin("POST", hook+"/test", "")
		s.admin("PATCH", hook, `{"headers":{"X-Key":"s3cr3t-key"}}`)
		if a := s.do(s.key("", "read"), "GET", hook+"/attempts", ""); !strings.Contains(string(a.Raw), "bad key [hidden]") {
			t.Errorf("%s", a.Raw)
		}
	})
}

func TestEndpointHeadersReplaceDefaultsAndHoldLongTokens(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r, token := receivertest.New(t, nil), strings.Repeat("t", 8<<10)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`"}`)
		s.admin("POST", hook+"/test", "")
		s.admin("PATCH", hook, `{"headers":{"Authorization":"x`+token+`"}}`).refused(400, surehook.InvalidRequest, "headers")
		s.admin("PATCH", hook, `{"headers":{"Authorization":"`+token+`","user-agent":"Acme/1","ACCEPT":"text/plain","Content-Type":"application/vnd.acme+json"}}`)
		s.admin("POST", hook+"/test", "")
		got := r.Wait(t, 2)
		if got[0].Get("Accept") != "*/*" || len(got[1].Header) != len(got[0].Header)+1 {
			t.Errorf("defaults: %q; %d headers with replacements", got[0].Header, len(got[1].Header))
		}
		for name, want := range map[string]string{"Authorization": token, "User-Agent": "Acme/1", "Accept": "text/plain", "Content-Type": "application/vnd.acme+json"} {
			if got[1].Get(name) != want {
				t.Errorf("%s: %.40q", name, got[1].Get(name))
			}
		}
	})
}

func TestRotationSaysWhenTheOldSecretStopsSigning(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
		for body, overlap := range map[string]time.Duration{`{}`: 24 * time.Hour, `{"overlap_hours":0}`: 0, `{"overlap_hours":3}`: 3 * time.Hour} {
			a := s.admin("POST", hook+"/rotate-secret", body)
			expires, err := time.Parse(time.RFC3339, fmt.Sprint(a.field("previous_secret_expires_at")))
			if err != nil || time.Until(expires).Round(time.Hour) != overlap {
				t.Errorf("%s: %s, %v", body, expires, err)
			}
		}
	})
}
