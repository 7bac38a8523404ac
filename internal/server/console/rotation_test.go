package console_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const oldSecretWarning = "The secondary signature still uses the old secret"

var offerField = regexp.MustCompile(`name="offer" value="([^"]+)"`)

func repeatedSecret(letter string) string { return "whsec_" + strings.Repeat(letter, 32) }

func sharingEndpoint(s *site, url, fields, secret, secondary string) string {
	return s.hook(`{"tenant_id":"acme","url":"` + url + `",` + fields + `"secret":"` + secret + `",
		"secondary_signature":{"format":"hmac","header":"X-Digest","prefix":"v0=","secret":"` + secondary + `"}}`)
}

func TestRotationWarnsOnlyOfASharedSecret(t *testing.T) {
	s := lite(t)
	a, b := repeatedSecret("A"), repeatedSecret("B")
	for _, c := range []struct {
		name, fields, secret, secondary string
		rotations                       []string
		warns                           bool
	}{
		{"the same secret", "", a, a, []string{`{}`}, true},
		{"without its prefix", "", a, strings.TrimPrefix(a, "whsec_"), []string{`{}`}, true},
		{"a text secret", `"profile":"purple-wolf",`, "any text", "any text", []string{`{}`}, true},
		{"the previous secret", "", a, a, []string{`{"overlap_hours":1}`, `{}`}, true},
		{"a retired secret", `"profile":"svix",`, a, a, []string{`{"overlap_hours":1}`, `{}`}, true},
		{"another secret", "", a, b, []string{`{}`}, false},
		{"the new secret", "", a, b, []string{`{"secret":"` + b + `"}`}, false},
		{"an unchanged secret", "", a, a, []string{`{"overlap_hours":0,"secret":"` + a + `"}`}, false},
	} {
		id := sharingEndpoint(s, "http://127.0.0.1:9/", c.fields, c.secret, c.secondary)
		var got map[string]any
		for _, body := range c.rotations {
			got = s.rest("POST", "/v1/webhooks/"+id+"/rotate-secret", body)
		}
		if (got["warning"] != nil) != c.warns || (got["secondary_uses_old_secret"] == true) != c.warns {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestApplyWarnsOfASharedSecretThatItRotates(t *testing.T) {
	s := lite(t)
	apply := func(secret, secondary string) string {
		return fmt.Sprint(s.rest("POST", "/v1/webhooks/apply", `{"endpoints":[{"uid":"shop","platform":true,"url":"`+unusedURL+`","secret":"`+repeatedSecret(secret)+`",
			"secondary_signature":{"format":"github","secret":"`+repeatedSecret(secondary)+`"}}]}`))
	}
	for i, c := range []struct {
		secret, secondary string
		warns             bool
	}{{"A", "A", false}, {"B", "B", false}, {"C", "B", true}} {
		if got := apply(c.secret, c.secondary); strings.Contains(got, "still uses the old signing secret") != c.warns {
			t.Errorf("step %d: %s", i+1, got)
		}
	}
}

func TestThePortalOffersTheNewSecretToTheSecondarySignature(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		first := repeatedSecret("A")
		page := "/portal/endpoints/" + sharingEndpoint(s, r.URL, "", first, first)
		b := s.portal("acme", "read", "webhooks:manage")
		rotate := func(secret string) string {
			t.Helper()
			p := b.post(page+"/rotate", "overlap_hours", "1", "new_secret", secret)
			b.sees(p, 200, oldSecretWarning)
			b.omits(first, repeatedSecret("C"))
			return offerField.FindStringSubmatch(p.Body)[1]
		}
		sent := 0
		signsWith := func(secret string) {
			t.Helper()
			s.publish(`{"tenant_id":"acme","type":"a.b","data":1}`)
			sent++
			got := r.Wait(t, sent)[sent-1]
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write(got.Body)
			if got.Get("X-Digest") != "v0="+hex.EncodeToString(mac.Sum(nil)) {
				t.Errorf("request %d is not signed with %s", sent, secret)
			}
		}
		stale := rotate("")
		offer := rotate(repeatedSecret("C"))
		for _, refused := range []string{stale, "", "nonsense"} {
			b.sees(b.post(page+"/replace-secondary", "offer", refused), 409, "has changed since the rotation")
		}
		signsWith(first)
		b.sees(b.post(page+"/replace-secondary", "offer", offer), 200, "now uses the new signing secret")
		signsWith(repeatedSecret("C"))
	})
}

func TestAPortalWithoutAuthenticationWarnsButMakesNoOffer(t *testing.T) {
	s := lite(t)
	page := "/endpoints/" + sharingEndpoint(s, "http://127.0.0.1:9/", "", repeatedSecret("A"), repeatedSecret("A"))
	b := s.browser()
	home := strings.TrimSuffix(b.follow(s.portalLink(`"disabled_features":["authentication"]`)).URL.Path, "/endpoints")
	b.sees(b.post(strings.TrimSuffix(home, "/")+page+"/rotate", "overlap_hours", "0"), 200, oldSecretWarning, "cannot be changed in this portal")
	b.omits(`name="offer"`)
}

func TestTheRotationFormFollowsTheProfile(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	for name, want := range map[string]string{
		"standard":    `max="168" step="any" value="24"`,
		"sentinel":    `step="any" value="0.16"`,
		"purple-wolf": "the old secret stops working at once",
	} {
		id := s.hook(`{"url":"http://127.0.0.1:9/","profile":"` + name + `"}`)
		b.sees(b.get("/console/endpoints/"+id+"?tab=settings"), 200, want)
	}
}

func TestAnEndedOverlapIsNeitherShownNorRevoked(t *testing.T) {
	s := lite(t)
	id := s.hook(`{"url":"` + unusedURL + `"}`)
	b, api, page := s.signIn(adminKey), "/v1/webhooks/"+id, "/console/endpoints/"+id
	s.rest("POST", api+"/rotate-secret", `{"overlap_hours":0.000001}`)
	s.until("the overlap has ended", func() bool { return s.rest("GET", api, "")["previous_secret_until"] == nil })
	b.lacks(b.get(page+"?tab=settings"), "Revoke previous secret", "signed with both")

	b.sees(b.post(page+"/revoke-previous", "sure", "yes"), 200, "no longer signs")
	b.sees(b.get(page+"?tab=history"), 200, "Its overlap had already ended")
	before := s.rest("GET", api, "")
	b.post(page+"/revoke-previous", "sure", "yes")
	s.wantUnchanged("after a second revocation", api, before)
	b.lacks(b.get(page+"/history"), "revoked")
}

func TestAnInvalidSecretIsExplainedWithoutProfiles(t *testing.T) {
	s := lite(t)
	id := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	refused := b.post("/portal/endpoints/"+id+"/rotate", "overlap_hours", "1", "new_secret", "short")
	b.sees(refused, 400, "must be whsec_ followed by")
	b.lacks(refused, "custom profile", "signing:")
}
