package engine_test

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/signing"
)

func TestACustomProfileSignsLikeStandardWebhooks(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, surehook.ProfileDefinition{Limits: &surehook.ProfileLimits{WaitsMS: []int64{1}},
			Headers:    map[string]string{"webhook-id": "{delivery_id}", "webhook-timestamp": "{timestamp}"},
			Signatures: []surehook.ProfileSignature{{Header: "webhook-signature", Content: "{delivery_id}.{timestamp}.{body}", Value: "v1,{signature}", Encoding: "base64", Key: "base64"}}})
		x.receiver.Use(func(n int, _ receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: []int{200, 500}[n%2]}
		})
		id := x.deliver("e").Get("webhook-id")
		key, err := signing.ParseSecret(acmeSecret)
		x.check(err)
		for _, r := range x.receiver.Wait(t, 2) { // both attempts sign the same ID
			x.check(signing.Verify([]signing.Key{key}, r.Get("webhook-signature"), id, r.Get("webhook-timestamp"), r.Body, time.Now(), time.Hour))
		}
		ev, attempts := x.attemptsOf("e")
		if shown := x.engine.SentRequest(t.Context(), &attempts[0], ev).Headers; !slices.Contains(shown, surehook.Header{Name: "webhook-id", Value: id}) {
			t.Errorf("history shows %v, want the ID %s", shown, id)
		}
	})
}

func TestASecretMustDecodeForItsProfile(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		x := newProfileTest(t, dsn, acmeProfile())
		d := surehook.ProfileDefinition{SecretPrefix: "acme_", Signatures: []surehook.ProfileSignature{{Header: "A", Key: "base64"}, {Header: "B", Key: "hex"}, {Header: "C"}}}
		x.refused(x.put("keys", d, nil), surehook.InvalidRequest, "secret_prefix: must be whsec_ or empty")
		d.SecretPrefix = "whsec_"
		x.check(x.put("keys", d, nil))
		create := func(secret string) error {
			_, _, err := x.engine.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: x.receiver.URL, Profile: "keys", Secret: secret}, engine.Actor{})
			return err
		}
		x.check(create(""))
		for _, secret := range []string{"a password", "whsec_", "0011\n"} {
			x.refused(create(secret), surehook.InvalidRequest, "secret: must be standard base64")
		}
		x.refused(x.patch(engine.Patch{Profile: new("keys")}), surehook.InvalidRequest, "must be an even number of hex digits")

		same := acmeProfile() // spelling out the default does not change a format that is in use
		same.Signatures[0].Key = "text"
		x.check(x.put("acme", same, nil))
	})
}
