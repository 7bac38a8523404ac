package receiverauth

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func issueToken(n int, _ receivertest.Request) receivertest.Answer {
	return receivertest.Answer{Body: fmt.Sprintf(`{"access_token":"token-%d"}`, n), Delay: 10 * time.Millisecond}
}

func TestTokenIsSharedUntilRejectedOrReconfigured(t *testing.T) {
	h, tokens, receiver := start(t, engine.Options{}), receivertest.New(t, issueToken), receivertest.New(t, nil)
	id := h.create(receiver.URL, oauth(tokens.URL))
	h.deliver(20, surehook.DecisionComplete)
	check(t, h.update(id, engine.Patch{Description: new("edited"), OAuth2: oauth(tokens.URL).OAuth2}))
	h.test(id, surehook.OK)
	equal(t, "fetches", len(tokens.Requests()), 1)
	equal(t, "token request", string(tokens.Requests()[0].Body), "audience=api&grant_type=client_credentials&scope=a+b")

	receiver.Use(func(_ int, r receivertest.Request) (a receivertest.Answer) {
		if r.Get("Authorization") == "Bearer token-1" {
			a.Status = 401
		}
		return a
	})
	h.deliver(20, surehook.DecisionComplete)
	equal(t, "fetches after a 401", len(tokens.Requests()), 2)

	check(t, h.update(id, engine.Patch{OAuth2: &surehook.OAuth2{TokenURL: tokens.URL, ClientID: "other"}}))
	h.deliver(1, surehook.DecisionComplete)
	equal(t, "kept secret", tokens.Wait(t, 3)[2].Get("Authorization"), "Basic "+base64.StdEncoding.EncodeToString([]byte("other:planted-secret")))
}

func TestClientAuthenticationStyleIsRememberedAndRequestIsResentOnce(t *testing.T) {
	h, receiver := start(t, engine.Options{}), answering(t, receivertest.Answer{Status: 401})
	tokens := receivertest.New(t, func(n int, r receivertest.Request) receivertest.Answer {
		if !bytes.Contains(r.Body, []byte("client_secret=planted-secret")) {
			return receivertest.Answer{Status: 401}
		}
		return issueToken(n, r)
	})
	h.test(h.create(receiver.URL, oauth(tokens.URL)), surehook.Status4xx)
	equal(t, "token requests", len(tokens.Requests()), 3)
	equal(t, "requests", len(receiver.Requests()), 2)
}

func TestTokenFailuresAreRetriedAndExplained(t *testing.T) {
	receiver := receivertest.New(t, nil)
	for reason, answer := range map[string]receivertest.Answer{
		"responded with 410":           {Status: 410},
		"invalid_client: bad [hidden]": {Status: 400, Body: `{"error":"invalid_client","error_description":"bad planted-secret"}`},
		"redirects are not followed":   {Status: 307, Header: []string{"Location: " + receiver.URL}},
		"no valid access_token":        {Body: `{"access_token":"a\r\nb"}`},
		"malformed":                    {Body: "<html>"},
		"larger than":                  {Endless: true},
		"timed out":                    {Hang: true},
	} {
		t.Run(reason, func(t *testing.T) {
			h := start(t, engine.Options{})
			id := h.create(receiver.URL, oauth(answering(t, answer).URL))
			if answer.Hang {
				check(t, h.update(id, engine.Patch{Limits: &surehook.Limits{Timeout: 100 * time.Millisecond}}))
			}
			a := h.test(id, surehook.TokenFailed).Attempt
			if !strings.Contains(a.Error, reason) || a.HTTPStatus != 0 {
				t.Errorf("status %d, message %q", a.HTTPStatus, a.Error)
			}
			h.deliver(1, surehook.DecisionRetry)
		})
	}
	equal(t, "requests", len(receiver.Requests()), 0)
}

func TestTokenURLIsGuarded(t *testing.T) {
	h, server := start(t, engine.Options{}), receivertest.New(t, nil)
	w := engine.Webhook{URL: server.URL, Credentials: oauth(strings.Replace(server.URL, "http://127.0.0.1", "https://blocked.example.com", 1))}
	_, _, err := h.CreateWebhook(t.Context(), enginetest.Scoped(w), engine.Actor{})
	refused(t, err, "oauth2.token_url")
	refused(t, h.update(h.create(server.URL, surehook.Credentials{}), engine.Patch{OAuth2: w.Credentials.OAuth2}), "oauth2.token_url")
	_, err = h.Declare(t.Context(), "whk_declared", enginetest.Scoped(w), engine.Actor{}) // does not resolve names
	check(t, err)
	if message := h.test("whk_declared", surehook.TokenFailed).Attempt.Error; !strings.Contains(message, "loopback") {
		t.Error(message)
	}
}

func TestLargeTokenFromPrivateServerIsSentAndRedacted(t *testing.T) {
	h, token := start(t, engine.Options{}), strings.Repeat("eyJhbGciOi", 4000)
	for _, http2 := range []bool{false, true} {
		url, ca := serveTLS(t, http2, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/token" {
				_, _ = fmt.Fprintf(w, `{"access_token":%q,"expires_in":"5"}`, token)
			} else if r.Header.Get("Authorization") == "Bearer "+token {
				_, _ = io.WriteString(w, "got "+token)
			}
		})
		c := oauth(url + "/token")
		c.TLS = &surehook.ClientTLS{CA: ca}
		equal(t, "response", string(h.test(h.create(url, c), surehook.OK).Attempt.Response), "got [hidden]")
	}
}
