package receiverauth

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func signedRequest(t *testing.T, s surehook.SecondarySignature) receivertest.Request {
	h, receiver := start(t, engine.Options{}), receivertest.New(t, nil)
	id := h.create(receiver.URL, surehook.Credentials{SecondarySignature: &s})
	check(t, h.update(id, engine.Patch{Transform: new(`{"text": event.type}`)}))
	h.deliver(1, surehook.DecisionComplete)
	return receiver.Requests()[0]
}

func digest(algorithm func() hash.Hash, key string, body []byte) []byte {
	mac := hmac.New(algorithm, []byte(key))
	mac.Write(body)
	return mac.Sum(nil)
}

func TestVendorLibrariesVerifySecondarySignatures(t *testing.T) {
	testkit.Needs(t, "the network")
	program := filepath.Join(t.TempDir(), "verifiers")
	testkit.DependOnSources(t)
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "testdata/verifiers", "-buildvcs=false", "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for format, header := range map[string]string{"github": "X-Hub-Signature-256", "stripe": "Stripe-Signature"} {
		r := signedRequest(t, surehook.SecondarySignature{Format: format, Secret: "whsec_right"})
		for secret, valid := range map[string]bool{"whsec_right": true, "whsec_wrong": false} {
			cmd := exec.CommandContext(t.Context(), program, format, secret, r.Get(header))
			cmd.Stdin = bytes.NewReader(r.Body)
			equal(t, format+" accepts "+secret, cmd.Run() == nil, valid)
		}
	}
}

func TestShopifyAndPlainSignatures(t *testing.T) {
	r := signedRequest(t, surehook.SecondarySignature{Format: "shopify", Secret: "key"})
	equal(t, "shopify", r.Get("X-Shopify-Hmac-Sha256"), base64.StdEncoding.EncodeToString(digest(sha256.New, "key", r.Body)))
	for name, algorithm := range map[string]func() hash.Hash{"": sha256.New, "sha1": sha1.New, "sha512": sha512.New} {
		r = signedRequest(t, surehook.SecondarySignature{Format: "hmac", Header: "X-Digest", Secret: "key", Algorithm: name, Prefix: "v="})
		equal(t, "hmac "+name, r.Get("X-Digest"), fmt.Sprintf("v=%x", digest(algorithm, "key", r.Body)))
	}
}

func TestRotationToASuppliedSecret(t *testing.T) {
	h, receiver, key := start(t, engine.Options{}), receivertest.New(t, nil), rand.Text()
	id, secret := h.create(receiver.URL, surehook.Credentials{}), "whsec_"+base64.StdEncoding.EncodeToString([]byte(key))
	_, _, err := h.RotateSecretTo(t.Context(), id, secret, time.Hour, engine.Actor{})
	check(t, err)
	for _, bad := range []string{"short", secret} {
		_, _, err = h.RotateSecretTo(t.Context(), id, bad, time.Hour, engine.Actor{})
		refused(t, err, "secret")
	}
	h.deliver(1, surehook.DecisionComplete)
	r := receiver.Requests()[0]
	signatures, signed := strings.Fields(r.Get("webhook-signature")), fmt.Appendf(nil, "%s.%s.%s", r.ID(), r.Get("webhook-timestamp"), r.Body)
	equal(t, "signatures", len(signatures), 2)
	equal(t, "signature", signatures[0], "v1,"+base64.StdEncoding.EncodeToString(digest(sha256.New, key, signed)))
}
