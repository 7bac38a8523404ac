package receiverauth

import (
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// refusing responds with status to the given tokens.
func refusing(status int, tokens ...string) receivertest.Script {
	return func(_ int, r receivertest.Request) (a receivertest.Answer) {
		for _, token := range tokens {
			if r.Get("Authorization") == "Bearer "+token {
				a.Status = status
			}
		}
		return a
	}
}

func TestA403DiscardsTheToken(t *testing.T) {
	h, tokens, receiver := start(t, engine.Options{}), receivertest.New(t, issueToken), receivertest.New(t, nil)
	id := h.create(receiver.URL, oauth(tokens.URL))
	check(t, h.update(id, engine.Patch{Limits: &surehook.Limits{Attempts: 1}}))
	h.deliver(1, surehook.DecisionComplete)
	receiver.Use(refusing(403, "token-1"))
	h.deliver(1, surehook.DecisionFail)
	equal(t, "requests", len(receiver.Requests()), 2)
	h.deliver(1, surehook.DecisionComplete)
	equal(t, "fetches", len(tokens.Requests()), 2)
}

func TestA403ThatCountsAsSuccessKeepsTheToken(t *testing.T) {
	h, tokens, receiver := start(t, engine.Options{}), receivertest.New(t, issueToken), answering(t, receivertest.Answer{Status: 403})
	id := h.create(receiver.URL, oauth(tokens.URL))
	check(t, h.update(id, engine.Patch{SuccessStatuses: &[]int{403}}))
	h.deliver(1, surehook.DecisionComplete)
	h.test(id, surehook.OK)
	equal(t, "fetches", len(tokens.Requests()), 1)
	equal(t, "requests", len(receiver.Requests()), 2)
}

func TestATestDoesNotFailBecauseOfACachedToken(t *testing.T) {
	for _, status := range []int{401, 403} {
		h, tokens, receiver := start(t, engine.Options{}), receivertest.New(t, issueToken), receivertest.New(t, nil)
		id := h.create(receiver.URL, oauth(tokens.URL))
		receiver.Use(refusing(status, "token-1", "token-2", "token-3", "token-4"))
		for len(tokens.Requests()) < 4 { // rejected tokens start the pause between renewals
			h.test(id, surehook.Status4xx)
		}
		h.test(id, surehook.OK)
	}
}

func TestResourceIsSentInTheForm(t *testing.T) {
	h, tokens, receiver := start(t, engine.Options{}), receivertest.New(t, issueToken), receivertest.New(t, nil)
	c := oauth(tokens.URL)
	c.OAuth2.Resource = "https://api.example.com/?a=b&c"
	id := h.create(receiver.URL, c)
	h.test(id, surehook.OK)
	form, err := url.ParseQuery(string(tokens.Requests()[0].Body))
	check(t, err)
	equal(t, "resource", form.Get("resource"), c.OAuth2.Resource)
	for _, bad := range []string{"a\nb", strings.Repeat("a", 1025)} {
		c.OAuth2.Resource = bad
		refused(t, h.update(id, engine.Patch{OAuth2: c.OAuth2}), "oauth2.resource")
	}
}

func TestBasicWithoutEncodingIsTriedAndRemembered(t *testing.T) {
	for _, client := range [][2]string{{"client", "a+b/c=defg"}, {"app@example.com", "secret"}} {
		tokens := receivertest.New(t, func(n int, r receivertest.Request) receivertest.Answer {
			if r.Get("Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte(client[0]+":"+client[1])) {
				return receivertest.Answer{Status: 401}
			}
			return issueToken(n, r)
		})
		h, receiver := start(t, engine.Options{}), receivertest.New(t, refusing(401, "token-3"))
		h.test(h.create(receiver.URL, surehook.Credentials{OAuth2: &surehook.OAuth2{TokenURL: tokens.URL, ClientID: client[0], ClientSecret: client[1]}}), surehook.OK)
		equal(t, "token requests", len(tokens.Requests()), 4)
	}
}

func TestLifetimesThatAreNotIntegers(t *testing.T) {
	h, receiver := start(t, engine.Options{}), receivertest.New(t, nil)
	for _, lifetime := range []string{`3599.0`, `3599.9`, `3.6e3`, `"3599.5"`, `"3599"`, `1e30`, `null`} {
		tokens := answering(t, receivertest.Answer{Body: `{"access_token":"token<1>","expires_in":` + lifetime + `}`})
		id := h.create(receiver.URL, oauth(tokens.URL))
		h.test(id, surehook.OK)
		h.test(id, surehook.OK)
		equal(t, "fetches with "+lifetime, len(tokens.Requests()), 1)
	}
}

func TestTheTLSVersionCanBeLimited(t *testing.T) {
	address, ca := serveTLS(t, false, func(w http.ResponseWriter, r *http.Request) {
		if r.TLS.Version != tls.VersionTLS12 {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	h := start(t, engine.Options{})
	id := h.create(address, surehook.Credentials{TLS: &surehook.ClientTLS{CA: ca}})
	h.test(id, surehook.Status4xx)
	check(t, h.update(id, engine.Patch{TLS: &surehook.ClientTLS{CA: ca, MaxVersion: "1.2"}}))
	h.test(id, surehook.OK)
	check(t, h.update(id, engine.Patch{TLS: &surehook.ClientTLS{CA: ca, MaxVersion: "1.3"}}))
	h.test(id, surehook.Status4xx)
	refused(t, h.update(id, engine.Patch{TLS: &surehook.ClientTLS{MaxVersion: "1.1"}}), "tls.max_version")
}

func TestIndentedPEMIsAccepted(t *testing.T) {
	address, ca := serveTLS(t, false, func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.PeerCertificates) == 0 {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	h := start(t, engine.Options{})
	for _, indent := range []string{"    ", "\t", "\u00a0\u00a0"} {
		c := certificate(t, "a", time.Hour, ca+ca)
		for _, text := range []*string{&c.Certificate, &c.PrivateKey, &c.CA} {
			*text = indent + strings.ReplaceAll(*text, "\n", "\r\n"+indent)
		}
		h.test(h.create(address, surehook.Credentials{TLS: c}), surehook.OK)
	}
}
