// Package hmacsig defines the configurable HMAC signatures that Surehook sends, for custom
// profiles and as an endpoint's secondary signature, and accepts from inbound webhooks.
package hmacsig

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
	"github.com/surehook/surehook/internal/core/secret/credential"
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
		"stripe":  {Header: "Stripe-Signature", Algorithm: "sha256", Encoding: "hex", Prefix: "t={timestamp},v1=", Content: "{timestamp}.{body}"},
		"shopify": {Header: "X-Shopify-Hmac-Sha256", Algorithm: "sha256", Encoding: "base64"},
	}
	algorithms = map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}
	encodings  = map[string]func([]byte) string{"hex": hex.EncodeToString, "base64": base64.StdEncoding.EncodeToString}
)

// Normalize fills in the defaults and validates everything but the secret. Errors name
// the fields with the prefix path.
func Normalize(s *surehook.SecondarySignature, path string) error {
	const hmacOnly = "can only be set with the format hmac"
	preset, isPreset := presets[s.Format]
	s.Header = cmp.Or(s.Header, preset.Header)
	switch {
	case !isPreset && s.Format != "hmac":
		return surehook.Invalid(path+"format", "must be github, stripe, shopify or hmac")
	case !ValidHeader(s.Header):
		return surehook.Invalid(path+"header", HeaderRule)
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
	if err := CheckHash(path, s.Algorithm, s.Encoding); err != nil {
		return err
	}
	if strings.HasPrefix(s.Prefix, " ") {
		return surehook.Invalid(path+"prefix", "must not start with a space")
	}
	if s.TimestampHeader != "" {
		s.Content = cmp.Or(s.Content, timestampPlaceholder+":"+bodyPlaceholder)
	}
	return cmp.Or(credential.CheckText(path+"prefix", s.Prefix, 64), checkTimestampHeader(s, path+"timestamp_header"), checkContent(s.Content, path+"content"))
}

// CheckHash validates the arguments of Digest. Errors name the fields with the prefix path.
func CheckHash(path, algorithm, encoding string) error {
	switch {
	case algorithms[algorithm] == nil:
		return surehook.Invalid(path+"algorithm", "must be sha256, sha1 or sha512")
	case encodings[encoding] == nil:
		return surehook.Invalid(path+"encoding", "must be hex or base64")
	}
	return nil
}

func checkTimestampHeader(s *surehook.SecondarySignature, path string) error {
	switch name := s.TimestampHeader; {
	case name == "":
		return nil
	case !ValidHeader(name):
		return surehook.Invalid(path, HeaderRule)
	case strings.EqualFold(name, s.Header):
		return surehook.Invalid(path, "must differ from the signature's header")
	}
	return nil
}

func checkContent(content, path string) error {
	switch {
	case content == "":
		return nil
	case strings.Count(content, bodyPlaceholder) != 1:
		return surehook.Invalid(path, "must contain {body} exactly once")
	case strings.ContainsAny(withoutPlaceholders.Replace(content), "{}"):
		return surehook.Invalid(path, "can have braces only in {timestamp} and {body}")
	}
	return credential.CheckText(path, content, 200)
}

// HeaderRule describes ValidHeader in error messages.
const HeaderRule = "must be a header name of 1 to 100 letters, digits and hyphens"

// ValidHeader reports whether a setting can name this header.
func ValidHeader(name string) bool { return len(name) <= 100 && egress.ValidHeader(name, "") }

// Timestamp returns a time as it is signed.
func Timestamp(at time.Time) string { return strconv.FormatInt(at.Unix(), 10) }

// Format returns a secondary signature's preset, or else its own settings. Only a preset's
// Prefix can have {timestamp}.
func Format(s *surehook.SecondarySignature) (format surehook.SecondarySignature, isPreset bool) {
	if format, isPreset = presets[s.Format]; isPreset {
		return format, true
	}
	return *s, false
}

// Sign returns the two parts of a secondary signature's header value.
func Sign(s *surehook.SecondarySignature, at time.Time, body []byte) (prefix, digest string) {
	format, isPreset := Format(s)
	timestamp := Timestamp(at)
	if isPreset {
		format.Prefix = strings.ReplaceAll(format.Prefix, timestampPlaceholder, timestamp)
	}
	before, after, _ := strings.Cut(strings.ReplaceAll(format.Content, timestampPlaceholder, timestamp), bodyPlaceholder)
	return format.Prefix, Digest(format.Algorithm, format.Encoding, []byte(s.Secret), before, body, after)
}

// Digest returns the encoded HMAC of a body between two texts.
func Digest(algorithm, encoding string, key []byte, before string, body []byte, after string) string {
	mac := hmac.New(algorithms[algorithm], key)
	mac.Write([]byte(before))
	mac.Write(body)
	mac.Write([]byte(after))
	return encodings[encoding](mac.Sum(nil))
}
