package auth

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // for existing receivers; HMAC does not rely on collision resistance
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"strconv"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

var (
	presets = map[string]surehook.SecondarySignature{
		"github":  {Header: "X-Hub-Signature-256", Algorithm: "sha256", Encoding: "hex", Prefix: "sha256="},
		"stripe":  {Header: "Stripe-Signature", Algorithm: "sha256", Encoding: "hex"},
		"shopify": {Header: "X-Shopify-Hmac-Sha256", Algorithm: "sha256", Encoding: "base64"},
	}
	algorithms = map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}
	encodings  = map[string]func([]byte) string{"hex": hex.EncodeToString, "base64": base64.StdEncoding.EncodeToString}
)

// NormalizeSignature fills in the defaults and validates everything but the secret.
func NormalizeSignature(s *surehook.SecondarySignature) error {
	const path, hmacOnly = "secondary_signature.", "can only be set with the format hmac"
	preset, isPreset := presets[s.Format]
	s.Header = cmp.Or(s.Header, preset.Header)
	switch {
	case !isPreset && s.Format != "hmac":
		return surehook.Invalid(path+"format", "must be github, stripe, shopify or hmac")
	case len(s.Header) > 100 || !egress.ValidHeader(s.Header, ""):
		return surehook.Invalid(path+"header", "must be a header name of 1 to 100 letters, digits and hyphens")
	case isPreset && s.Algorithm != "":
		return surehook.Invalid(path+"algorithm", hmacOnly)
	case isPreset && s.Encoding != "":
		return surehook.Invalid(path+"encoding", hmacOnly)
	case isPreset && s.Prefix != "":
		return surehook.Invalid(path+"prefix", hmacOnly)
	case isPreset:
		return nil
	}
	s.Algorithm, s.Encoding = cmp.Or(s.Algorithm, "sha256"), cmp.Or(s.Encoding, "hex")
	switch {
	case algorithms[s.Algorithm] == nil:
		return surehook.Invalid(path+"algorithm", "must be sha256, sha1 or sha512")
	case encodings[s.Encoding] == nil:
		return surehook.Invalid(path+"encoding", "must be hex or base64")
	case strings.HasPrefix(s.Prefix, " "):
		return surehook.Invalid(path+"prefix", "must not start with a space")
	}
	return checkText(path+"prefix", s.Prefix, 64)
}

// sign returns the two parts of a secondary signature's header value.
func sign(s *surehook.SecondarySignature, at time.Time, body []byte) (prefix, digest string) {
	format, isPreset := presets[s.Format]
	if !isPreset {
		format = *s
	}
	mac := hmac.New(algorithms[format.Algorithm], []byte(s.Secret))
	if s.Format == "stripe" {
		timestamp := strconv.FormatInt(at.Unix(), 10)
		mac.Write([]byte(timestamp + "."))
		format.Prefix = "t=" + timestamp + ",v1="
	}
	mac.Write(body)
	return format.Prefix, encodings[format.Encoding](mac.Sum(nil))
}
