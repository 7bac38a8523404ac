package signing

import (
	"crypto/sha256"
	"strings"
	"time"
)

// VerifyV2a is Verify for the v2a signatures of Standard Webhooks: Ed25519 over the
// SHA-256 of "{endpointID}.{id}.{ts}.{body}". The sender assigns endpointID, which has no
// dot. Take it from your configuration, never from the request.
func VerifyV2a(keys []PublicKey, endpointID, header, id, ts string, body []byte, now time.Time, tolerance time.Duration) error {
	switch {
	case len(keys) == 0:
		return ErrNoKey
	case len(keys) > MaxKeys:
		return ErrTooManyKeys
	case header == "" || id == "" || ts == "":
		return ErrMissingHeader
	case strings.Contains(endpointID+id, "."):
		return ErrMalformedID
	}
	if _, err := checkTime(ts, now, tolerance); err != nil {
		return err
	}
	hash := sha256.New()
	hash.Write([]byte(endpointID + "." + id + "." + ts + "."))
	hash.Write(body)
	digest := hash.Sum(nil)
	err := ErrNoKnownVersion
	for n := 0; header != "" && n < maxSignatures; n++ {
		var entry string
		entry, header, _ = strings.Cut(header, " ")
		signature, ok := strings.CutPrefix(entry, "v2a,")
		if !ok {
			continue
		}
		err = ErrNoMatch
		for _, key := range keys {
			if !key.IsZero() && key.signed(digest, signature) {
				return nil
			}
		}
	}
	return err
}
