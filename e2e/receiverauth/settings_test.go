package receiverauth

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestSecretsAreEncryptedKeptAndDeleted(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		h, url := start(t, engine.Options{Store: enginetest.Open(t, dsn)}), receivertest.New(t, issueToken).URL
		c := oauth(url)
		c.TLS, c.SecondarySignature = certificate(t, "a", time.Hour, ""), &surehook.SecondarySignature{Format: "github", Secret: "planted"}
		declare := func() *surehook.Endpoint {
			ep, err := h.Declare(t.Context(), "whk_1", engine.Webhook{Platform: true, URL: url, Credentials: c}, engine.Actor{})
			check(t, err)
			if text, _ := json.Marshal(ep); regexp.MustCompile("planted|PRIVATE").Match(text) {
				t.Fatalf("clear text in %s", text)
			}
			return ep
		}
		ep := declare()
		equal(t, "version after the same declaration", declare().Version, 1)
		h.test(ep.ID, surehook.OK)
		moved := *ep.Credentials.OAuth2
		check(t, h.update(ep.ID, engine.Patch{OAuth2: &moved}))
		moved.TokenURL += "other"
		for _, moved.ClientSecret = range []string{moved.ClientSecret, ""} {
			refused(t, h.update(ep.ID, engine.Patch{OAuth2: &moved}), "oauth2.client_secret")
		}
		c.OAuth2 = nil
		for _, c.BasicAuth = range []*surehook.BasicAuth{{Username: "u", Password: "planted"}, {Username: "planted"}} {
			equal(t, "oauth2", declare().Credentials.OAuth2, nil)
		}
		check(t, h.DeleteWebhook(t.Context(), ep.ID, engine.Actor{}))
		deleted, err := engineparts.Of(h).Store.Tombstone(t.Context(), ep.Key)
		check(t, err)
		equal(t, "credentials of a deleted endpoint", deleted.Credentials, surehook.Credentials{})
	})
}

func TestBasicAuthIsSentAndMasked(t *testing.T) {
	h := start(t, engine.Options{})
	receiver := receivertest.New(t, func(_ int, r receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Header: []string{"Echo: " + r.Get("Authorization") + " " + r.Get("X-Hub-Signature-256")}}
	})
	for i, basic := range []surehook.BasicAuth{{Username: "user", Password: "pä:ss"}, {Username: "api-key"}} {
		id := h.create(receiver.URL, surehook.Credentials{BasicAuth: &basic, SecondarySignature: &surehook.SecondarySignature{Format: "github", Secret: "s"}})
		try := h.test(id, surehook.OK)
		equal(t, "header", receiver.Requests()[2*i].Get("Authorization"), "Basic "+base64.StdEncoding.EncodeToString([]byte(basic.Username+":"+basic.Password)))
		equal(t, "redacted", bytes.Contains(try.Attempt.ResponseRecord, []byte("Basic [hidden] sha256=[hidden]")), true)
		for _, name := range []string{"Authorization", "X-Hub-Signature-256"} {
			equal(t, name+" is masked", slices.Contains(engine.SentRequest(try.Attempt, try.Event).Headers, surehook.Header{Name: name, Value: "[hidden]"}), true)
		}
		check(t, h.update(id, engine.Patch{BasicAuth: &surehook.BasicAuth{}}))
		h.test(id, surehook.OK)
		equal(t, "header after removal", receiver.Requests()[2*i+1].Get("Authorization"), "")
	}
}

func TestInvalidSettingsNameTheirField(t *testing.T) {
	h, url := start(t, engine.Options{}), receivertest.New(t, nil).URL
	id, a, b := h.create(url, oauth(url)), certificate(t, "a", time.Hour, ""), certificate(t, "b", -time.Hour, "")
	signature := func(format, header, algorithm string) engine.Patch {
		return engine.Patch{SecondarySignature: &surehook.SecondarySignature{Format: format, Header: header, Algorithm: algorithm, Secret: "s"}}
	}
	for path, patches := range map[string][]engine.Patch{
		"oauth2":                        {{Headers: &map[string]string{"AUTHORIZATION": "x"}}},
		"oauth2.token_url":              {{OAuth2: oauth("token").OAuth2}},
		"oauth2.client_id":              {{OAuth2: &surehook.OAuth2{TokenURL: url}}},
		"oauth2.scopes[0]":              {{OAuth2: &surehook.OAuth2{TokenURL: url, ClientID: "c", Scopes: []string{"a b"}}}},
		"basic_auth":                    {{BasicAuth: &surehook.BasicAuth{Username: "u", Password: "p"}}},
		"basic_auth.username":           {{BasicAuth: &surehook.BasicAuth{Username: "u:", Password: "p"}}},
		"basic_auth.password":           {{BasicAuth: &surehook.BasicAuth{Password: "p\n"}}, {BasicAuth: &surehook.BasicAuth{Password: strings.Repeat("p", 8193)}}},
		"tls.certificate":               {{TLS: b}, {TLS: &surehook.ClientTLS{PrivateKey: a.PrivateKey}}, {TLS: &surehook.ClientTLS{Certificate: a.Certificate + a.PrivateKey}}},
		"tls.private_key":               {{TLS: &surehook.ClientTLS{Certificate: a.Certificate, PrivateKey: b.PrivateKey}}},
		"tls.ca":                        {{TLS: &surehook.ClientTLS{CA: "text"}}, {TLS: &surehook.ClientTLS{CA: a.Certificate + b.Certificate[:100]}}},
		"secondary_signature.format":    {signature("other", "", "")},
		"secondary_signature.header":    {signature("hmac", "", ""), signature("hmac", "Webhook-Signature", ""), signature("github", "authorization", "")},
		"secondary_signature.algorithm": {signature("hmac", "X", "md5"), signature("github", "", "sha1")},
		"success_statuses":              {{SuccessStatuses: &[]int{401}}},
		"success_statuses[1]":           {{SuccessStatuses: &[]int{302, 600}}},
	} {
		for _, p := range patches {
			refused(t, h.update(id, p), path)
		}
	}
	_, _, err := h.CreateWebhook(t.Context(), engine.Webhook{Platform: true, Pull: true, Credentials: oauth(url)}, engine.Actor{})
	refused(t, err, "oauth2")
}

func TestExtraSuccessStatuses(t *testing.T) {
	elsewhere := receivertest.New(t, nil)
	for _, status := range []int{302, 410, 429, 503} {
		h := start(t, engine.Options{})
		id := h.create(answering(t, receivertest.Answer{Status: status, Header: []string{"Location: " + elsewhere.URL, "Retry-After: 60"}}).URL, surehook.Credentials{})
		check(t, h.update(id, engine.Patch{SuccessStatuses: &[]int{status}}))
		a := h.test(id, surehook.OK).Attempt
		equal(t, "status", a.HTTPStatus, status)
		equal(t, "result", a.Status, surehook.AttemptSucceeded)
		h.deliver(20, surehook.DecisionComplete)
		check(t, h.Stop(t.Context()))
		ep, err := h.Store().Endpoint(t.Context(), id)
		check(t, err)
		equal(t, "healthy", ep.Enabled && ep.Health.ConsecutiveFailures == 0, true)
	}
	equal(t, "redirects followed", len(elsewhere.Requests()), 0)
}
