package receiver

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/surehook/surehook/signing"
)

// Svix's names for the headers of Standard Webhooks.
const (
	svixID        = "Svix-Id"
	svixTimestamp = "Svix-Timestamp"
	svixSignature = "Svix-Signature"
)

var standardHeaders = []string{signing.HeaderID, signing.HeaderTimestamp, signing.HeaderSignature, svixID, svixTimestamp, svixSignature}

// standardValues takes all three values from the same family of headers.
func standardValues(h http.Header) (id, timestamp, signature string) {
	if h.Get(signing.HeaderSignature) == "" && h.Get(svixSignature) != "" {
		return h.Get(svixID), h.Get(svixTimestamp), h.Get(svixSignature)
	}
	return h.Get(signing.HeaderID), h.Get(signing.HeaderTimestamp), h.Get(signing.HeaderSignature)
}

// StandardV2a is Standard Webhooks with v2a signatures, which Surehook does not send.
// The sender provides the endpoint ID and the whpk_ public keys. Give the newest key first.
func StandardV2a(endpointID string, publicKeys ...string) Scheme {
	if endpointID == "" || strings.Contains(endpointID, ".") {
		return Scheme{err: errors.New("receiver: the endpoint ID must not be empty or contain a dot")}
	}
	keys := make([]signing.PublicKey, len(publicKeys))
	for i, text := range publicKeys {
		var err error
		if keys[i], err = signing.ParsePublicKey(text); err != nil {
			return Scheme{err: fmt.Errorf("receiver: key %d: %w", i+1, err)}
		}
	}
	s := Scheme{name: "standard", headers: standardHeaders, err: counted(len(keys))}
	s.challenge = func(challenge string) string {
		return "v2a," + challengeProof(fmt.Appendf(nil, "%s.%s", keys[0].Bytes(), endpointID), challenge)
	}
	s.verify = func(r request) (Message, error) {
		id, ts, signature := standardValues(r.header)
		return Message{ID: id, Time: unix(ts)}, signing.VerifyV2a(keys, endpointID, signature, id, ts, r.body, r.now, r.tolerance)
	}
	return s
}

// AnswerChallenge responds to the endpoint verification of Standard Webhooks, a request
// with a webhook-challenge header, and reports whether it did. Such a request is not a
// delivery and needs no signature. The response proves knowledge of the first secret.
// Handle and Middleware do not call it.
func (rc *Receiver) AnswerChallenge(w http.ResponseWriter, r *http.Request) bool {
	challenge := r.Header.Get("Webhook-Challenge")
	if challenge == "" || rc.scheme.challenge == nil {
		return false
	}
	w.Header().Set("Webhook-Challenge-Response", rc.scheme.challenge(challenge))
	w.WriteHeader(http.StatusOK)
	return true
}

// secretChallenge returns nil if no key is a shared secret.
func secretChallenge(keys []signing.Key) func(string) string {
	for _, key := range keys {
		if secret, ok := key.(signing.Secret); ok {
			return func(challenge string) string { return "v1," + challengeProof(secret.Bytes(), challenge) }
		}
	}
	return nil
}

// challengeProof signs with a derived key, so a response is never a valid signature of a message.
func challengeProof(key []byte, challenge string) string {
	for _, text := range []string{"wev-v1", challenge} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	return base64.StdEncoding.EncodeToString(key)
}
