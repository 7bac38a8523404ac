package svix_test

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func secretOfLength(n int) string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", n)))
}

// signsWith checks that a delivery has exactly one valid signature for each key.
func (s shop) signsWith(keys ...string) {
	s.Helper()
	r := s.deliver()
	signatures := strings.Fields(r.Get("svix-signature"))
	if len(signatures) != len(keys) || r.Get("webhook-signature") != r.Get("svix-signature") {
		s.Fatalf("want %d signatures: %v", len(keys), r.Header)
	}
	content := []byte(r.Get("svix-id") + "." + r.Get("svix-timestamp") + "." + string(r.Body))
	for _, key := range keys {
		kind, text, _ := strings.Cut(key, "_")
		raw, _ := base64.StdEncoding.DecodeString(text)
		mac := hmac.New(sha256.New, raw)
		mac.Write(content)
		version, sum := "v1,", mac.Sum(nil)
		if kind == "whsk" {
			version, sum = "v1a,", ed25519.Sign(raw, content)
		}
		if !slices.Contains(signatures, version+base64.StdEncoding.EncodeToString(sum)) {
			s.Errorf("%s did not sign", key)
		}
	}
}

func TestTenOldSecretsKeepSigning(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		const secret, rotate = mainEndpoint + "/secret", mainEndpoint + "/secret/rotate"
		public, private, _ := ed25519.GenerateKey(nil)
		keys := []string{s.call(200, "GET", secret, "").Get("key").Str, "whsk_" + base64.StdEncoding.EncodeToString(private)}
		s.call(204, "POST", rotate, `{"key":"`+keys[1]+`"}`, "User-Agent", "svix-libs/1.45.0/python")
		s.has(s.call(200, "GET", secret, ""), "key", `"whpk_`+base64.StdEncoding.EncodeToString(public)+`"`)
		for n := 67; n <= 75; n++ {
			keys = append(keys, s.call(200, "POST", rotate, `{"key":"`+secretOfLength(n)+`"}`, "User-Agent", "svix-libs/2.9.0/python").Get("key").Str)
		}
		s.has(s.call(400, "POST", rotate, `{}`), "code", `"limit_reached"`)
		s.call(422, "POST", rotate, `{"gracePeriodSeconds":604801}`)
		s.signsWith(keys...)
		s.call(204, "POST", rotate, `{"key":null,"gracePeriodSeconds":0}`)
		keys[10] = s.call(200, "GET", secret, "").Get("key").Str
		s.signsWith(keys...)
		s.signsWith(s.call(200, "POST", "/v1/webhooks/"+s.endpointID+"/rotate-secret", `{"overlap_hours":0}`).Get("secret").Str)
	})
}

func TestOnlySvixSecretsAreReadBack(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		secret, native := mainEndpoint+"/secret", "/v1/webhooks/"+s.endpointID
		s.as(s.call(200, "POST", "auth/app-portal-access/shop", `{"readOnly":true}`).Get("token").Str).call(403, "GET", secret, "")
		s.call(200, "PATCH", native, `{"profile":"standard"}`)
		s.call(403, "GET", secret, "")
		s.call(422, "POST", secret+"/rotate", `{}`)
		s.call(200, "POST", native+"/rotate-secret", `{}`)
		s.call(200, "PATCH", native, `{"profile":"svix"}`)
		s.call(403, "GET", secret, "")
		s.call(204, "POST", secret+"/rotate", `{}`)
		s.call(200, "GET", secret, "")
		s.has(s.call(200, "GET", native+"/history", ""), `items.#(action=="webhook.read_secret")#|#`, "1")
	})
}

func TestEndpointURLsPassTheGuard(t *testing.T) {
	s, url := newSite(t, "", func(c *config.Config) { c.AllowNetworks = nil }), receivertest.New(t, nil).URL
	s.call(201, "POST", "app", `{"name":"Shop","uid":"shop"}`)
	for _, start := range []string{"http://", "https://", "https://user:hunter2@", "https://user:hunter2%@"} {
		if got := s.call(422, "POST", shopEndpoints, `{"url":"`+strings.Replace(url, "http://", start, 1)+`"}`); strings.Contains(got.Raw, "hunter2") {
			t.Error(got)
		}
	}
}
