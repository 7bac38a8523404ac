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

// Placeholders of SecondarySignature.Content.
const (
	timestampPlaceholder = "{timestamp}"
	bodyPlaceholder      = "{body}"
)

var (
	withoutPlaceholders = strings.NewReplacer(timestampPlaceholder, "", bodyPlaceholder, "")

	presets = map[string]surehook.SecondarySignature{
		"github":  {Header: "X-Hub-Signature-256", Algorithm: "sha256", Encoding: "hex", Prefix: "sha256="},
		"stripe":  {Header: "Stripe-Signature", Algorithm: "sha256", Encoding: "hex", Content: "{timestamp}.{body}"},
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
	case isPreset && s.TimestampHeader != "":
		return surehook.Invalid(path+"timestamp_header", hmacOnly)
	case isPreset && s.Content != "":
		return surehook.Invalid(path+"content", hmacOnly)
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
	if s.TimestampHeader != "" {
		s.Content = cmp.Or(s.Content, timestampPlaceholder+":"+bodyPlaceholder)
	}
	return cmp.Or(checkText(path+"prefix", s.Prefix, 64), checkTimestampHeader(s), checkContent(s.Content))
}

func checkTimestampHeader(s *surehook.SecondarySignature) error {
	const path = "secondary_signature.timestamp_header"
	switch name := s.TimestampHeader; {
	case name == "":
		return nil
	case len(name) > 100 || !egress.ValidHeader(name, ""):
		return surehook.Invalid(path, "must be a header name of 1 to 100 letters, digits and hyphens")
	case strings.EqualFold(name, s.Header):
		return surehook.Invalid(path, "must differ from the signature's header")
	}
	return nil
}

func checkContent(content string) error {
	const path = "secondary_signature.content"
	switch {
	case content == "":
		return nil
	case strings.Count(content, bodyPlaceholder) != 1:
		return surehook.Invalid(path, "must contain {body} exactly once")
	case strings.ContainsAny(withoutPlaceholders.Replace(content), "{}"):
		return surehook.Invalid(path, "can have braces only in {timestamp} and {body}")
	}
	return checkText(path, content, 200)
}

func unixTime(at time.Time) string { return strconv.FormatInt(at.Unix(), 10) }

// sign returns the two parts of a secondary signature's header value.
func sign(s *surehook.SecondarySignature, at time.Time, body []byte) (prefix, digest string) {
	format, isPreset := presets[s.Format]
	if !isPreset {
		format = *s
	}
	mac := hmac.New(algorithms[format.Algorithm], []byte(s.Secret))
	timestamp := unixTime(at)
	if s.Format == "stripe" {
		format.Prefix = "t=" + timestamp + ",v1="
	}
	before, after, _ := strings.Cut(strings.ReplaceAll(format.Content, timestampPlaceholder, timestamp), bodyPlaceholder)
	mac.Write([]byte(before))
	mac.Write(body)
	mac.Write([]byte(after))
	return format.Prefix, encodings[format.Encoding](mac.Sum(nil))
}
