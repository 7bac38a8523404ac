package console_test

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/signing"
)

func digest(algorithm func() hash.Hash, secret, content string) []byte {
	mac := hmac.New(algorithm, []byte(secret))
	mac.Write([]byte(content))
	return mac.Sum(nil)
}

// sendCopy runs the curl command of an endpoint's latest attempt, with its masked parts filled in.
func (s *site) sendCopy(t *testing.T, id, secret, masked string) {
	t.Helper()
	testkit.Program(t, "curl")
	testkit.Program(t, "openssl")
	b := s.signIn(adminKey)
	b.lacks(b.get("/console"+s.latestAttempt(id)), secret)
	command := strings.ReplaceAll(b.codeBlock("curl"), "?[hidden]", "?"+masked)
	runIn(t, t.TempDir(), command, "env", "no_proxy=*", "WEBHOOK_SECRET="+secret, "sh")
}

func TestCopyAsCurlSignsLikeACustomProfile(t *testing.T) {
	t.Parallel()
	s := lite(t)
	const literal = `'$(exit 1)' \c %s !!`
	s.rest("PUT", "/v1/profiles/all", `{"envelope":"payload","body_timestamp":{"field":"at","value":"{timestamp_rfc3339}"},
		"headers":{"User-Agent":"","X-Token":"Token {secret}","X-Time":"{timestamp_ms}","X-Url":"{url}","X-Id":"{id}","X-Attempt":"{attempt_id}"},
		"signatures":[{"header":"X-One","content":"{method}{url}\n{body}{timestamp_ms}\n","algorithm":"sha512","encoding":"base64"},
		{"header":"X-Two","content":"{id}{type}{tenant}{endpoint}{attempt_id}{retry}`+strings.ReplaceAll(literal, `\`, `\\`)+`{body}","value":"t={timestamp} '{signature}'","algorithm":"sha1"}]}`)
	r := receivertest.New(t, nil)
	url := r.URL + "/in?key=a-token"
	const secret = "whsec_AAAA $HOME 'x'"
	id := s.hook(`{"tenant_id":"acme","uid":"shop","profile":"all","method":"PUT","url":"` + url + `","secret":"` + secret + `"}`)
	s.publish(`{"tenant_id":"acme","type":"a.b","data":{"at":0,"n":"{timestamp}"}}`)
	r.Wait(t, 1)
	s.sendCopy(t, id, secret, "key=a-token")

	requests := r.Wait(t, 2)
	for i, got := range requests {
		ms, err := strconv.ParseInt(got.Get("X-Time"), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		at := time.UnixMilli(ms).UTC()
		body := `{"at":"` + at.Format(time.RFC3339) + `","n":"{timestamp}"}`
		for name, want := range map[string]string{
			"User-Agent": "", "X-Token": "Token " + secret, "X-Url": url, "X-Id": requests[0].Get("X-Id"),
			"X-One": base64.StdEncoding.EncodeToString(digest(sha512.New, secret, "PUT"+url+"\n"+body+got.Get("X-Time")+"\n")),
			"X-Two": fmt.Sprintf("t=%d '%s'", at.Unix(), hex.EncodeToString(digest(sha1.New, secret, got.Get("X-Id")+"a.bacmeshop"+got.Get("X-Attempt")+literal+body))),
		} {
			if got.Get(name) != want {
				t.Errorf("request %d: %s is %q, want %q", i, name, got.Get(name), want)
			}
		}
		if string(got.Body) != body {
			t.Errorf("request %d has the body %s, want %s", i, got.Body, body)
		}
	}
}

func TestCopyAsCurlFollowsTheProfileOfTheAttempt(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.rest("PUT", "/v1/profiles/acme", `{`+acmeFormat+`}`)
	r := receivertest.New(t, nil)
	secret := repeatedSecret("A")
	id := s.hook(`{"profile":"svix","url":"` + r.URL + `","secret":"` + secret + `","batch":{"max_events":2,"max_wait_ms":5000}}`)
	s.many(2, `{"type":"a.b","data":1}`)
	batch := r.Wait(t, 1)[0]
	s.latestAttempt(id)
	s.rest("PATCH", "/v1/webhooks/"+id, `{"profile":"acme","batch":null}`)
	s.sendCopy(t, id, secret, "")

	got := r.Wait(t, 2)[1]
	key, err := signing.ParseSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	for _, prefix := range []string{"webhook-", "svix-"} {
		if err := signing.Verify([]signing.Key{key}, got.Get(prefix+"signature"), got.Get(prefix+"id"), got.Get(prefix+"timestamp"), got.Body, time.Now(), time.Hour); err != nil {
			t.Errorf("%ssignature: %v", prefix, err)
		}
		if slices.Contains([]string{"", batch.ID()}, got.Get(prefix+"id")) {
			t.Errorf("a part of a batch has the ID %q", got.Get(prefix+"id"))
		}
	}
}

func TestCopyAsCurlDecodesTheKeyAndSignsThePath(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.rest("PUT", "/v1/profiles/keys", `{"headers":{"X-Id":"{delivery_id}"},"signatures":[
		{"header":"X-Hex","content":"{path}{delivery_id}{body}","key":"hex"},{"header":"X-Base64","content":"{path}{delivery_id}{body}","key":"base64"}]}`)
	r := receivertest.New(t, nil)
	const secret = "whsec_414243"
	id := s.hook(`{"profile":"keys","url":"` + r.URL + `/in?key=a-token","secret":"` + secret + `"}`)
	s.publish(`{"type":"a.b","data":1}`)
	first := r.Wait(t, 1)[0]
	s.sendCopy(t, id, secret, "key=a-token")
	for i, got := range r.Wait(t, 2) {
		for name, key := range map[string]string{"X-Hex": "ABC", "X-Base64": "\xe3\x5e\x36\xe3"} {
			if want := hex.EncodeToString(digest(sha256.New, key, "/in?key=a-token"+first.Get("X-Id")+string(got.Body))); got.Get(name) != want {
				t.Errorf("request %d: %s is %q, want %q", i, name, got.Get(name), want)
			}
		}
	}
}
