package console_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestPastedOAuthSettingsAreCleaned(t *testing.T) {
	s := lite(t)
	tokens := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Body: `{"access_token":"token-1"}`}
	})
	page := "/console/endpoints/" + s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)
	b := s.signIn(adminKey)
	b.sees(b.post(page+"/authentication", "setting", "oauth2", "token_url", tokens.URL, "client_id", " cid\u00a0", "client_secret", "\u200bsecret ",
		"scopes", "a, b,c d"), http.StatusOK, "Changes saved")
	b.sees(b.post(page+"/test"), http.StatusOK, "Test succeeded")

	sent := tokens.Requests()[0]
	if id, secret, _ := (&http.Request{Header: http.Header{"Authorization": {sent.Get("Authorization")}}}).BasicAuth(); id != "cid" || secret != "secret" {
		t.Errorf("the client is %q with the secret %q", id, secret)
	}
	if form, _ := url.ParseQuery(string(sent.Body)); form.Get("scope") != "a b c d" {
		t.Errorf("the token request is %s", sent.Body)
	}
}
